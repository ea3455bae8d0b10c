package v1

import (
	_ "embed"
	"encoding/json"
	"net/http"
	"path"
	"strings"
	"sync"

	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/message/payload"
	"galgo/internal/metadata/schema"
	"galgo/internal/observe/logging"
	"galgo/internal/protocol/httpapi"
)

//go:embed openapi.json
var document []byte

// api is what the routes of a node share.
type api struct {
	readers  *fetch.Readers
	lags     *groups.LagMeter
	warnings *logging.Recent
	schemas  *payload.Schemas
	// The notifier metadata wakes the message feeds, and the notifier anything wakes the change feeds.
	metadata, anything notifier
}

const (
	userPath    = "/v1/users/{user}"
	streamPath  = "/v1/streams/{stream}"
	topicPath   = streamPath + "/topics/{topic}"
	groupPath   = topicPath + "/groups/{group}"
	messagePath = topicPath + "/partitions/{partition}/messages/{offset}"
)

// Routes returns the routes of /v1.
func Routes(b *broker.Broker, lags *groups.LagMeter, warnings *logging.Recent, schemas *payload.Schemas) []httpapi.Route {
	a := &api{readers: b.NewReaders(), lags: lags, warnings: warnings, schemas: schemas}
	a.metadata.readState = func() state { return state{metadata: b.AppliedOp()} }
	a.anything.readState = func() state { return state{b.AppliedOp(), b.Activity(), a.clusterState(b.NewRequestConn(0, ""))} }
	const read, poll, change = broker.KindRead, broker.KindPoll, broker.KindChange
	open := a.route("GET /v1/openapi.json", read, func(r *request) error { return r.Bytes(http.StatusOK, jsonType, document) })
	open.Open = true
	routes := httpapi.WithNeeds(needs, []httpapi.Route{
		uncounted(open),
		a.route("GET /v1/me", read, getMe),
		a.route("GET /v1/overview", read, getOverview),
		a.route("GET /v1/cluster", read, getCluster),
		a.route("POST /v1/cluster/step-down", change, stepDown),
		a.route("GET /v1/config", read, getConfig),
		uncounted(a.route("GET /v1/changes", read, followChanges)),

		a.route("GET /v1/streams", read, listStreams),
		a.route("POST /v1/streams", change, createStream),
		a.route("GET "+streamPath, read, getStream),
		a.route("DELETE "+streamPath, change, operate(schema.OperationDeleteStream)),
		a.route("POST "+streamPath+"/purge", change, operate(schema.OperationPurgeStream)),

		a.route("GET /v1/topics", read, listTopics),
		a.route("GET "+streamPath+"/topics", read, listTopics),
		a.route("POST "+streamPath+"/topics", change, createTopic),
		a.route("GET "+topicPath, read, getTopic),
		a.route("DELETE "+topicPath, change, operate(schema.OperationDeleteTopic)),
		a.route("POST "+topicPath+"/options", change, setTopicOptions),
		a.route("POST "+topicPath+"/partitions", change, addPartitions),
		a.route("POST "+topicPath+"/purge", change, operate(schema.OperationPurgeTopic)),

		a.route("GET /v1/groups", read, listGroups),
		a.route("GET "+topicPath+"/groups", read, listGroups),
		a.route("POST "+topicPath+"/groups", change, createGroup),
		a.route("GET "+groupPath, read, getGroup),
		a.route("DELETE "+groupPath, change, deleteGroup),
		a.route("POST "+groupPath+"/seek", broker.KindOffset, seekGroup),

		a.route("GET /v1/consumer-groups/{group}", read, getWholeGroup),
		a.route("POST /v1/consumer-groups/{group}/seek", broker.KindOffset, seekWholeGroup),

		a.route("GET /v1/rights", read, getRights),
		a.route("GET /v1/roles", read, getRoles),
		a.route("GET /v1/users", read, listUsers),
		a.route("POST /v1/users", change, createUser),
		a.route("GET "+userPath, read, getUser),
		a.route("PATCH "+userPath, change, updateUser),
		a.route("DELETE "+userPath, change, deleteUser),
		a.route("PUT "+userPath+"/grants", change, setGrants),
		a.route("PATCH "+userPath+"/grants", change, alterGrants),
		a.route("PUT "+userPath+"/password", change, setPassword),
		a.route("GET "+userPath+"/tokens", read, getTokens),
		a.route("POST "+userPath+"/tokens", change, createToken),
		a.route("DELETE "+userPath+"/tokens/{token}", change, deleteToken),
		a.route("DELETE /v1/transactions/{number}", change, abortTransaction),

		a.route("POST "+topicPath+"/payloads", broker.KindSend, schedulePayloads),
		a.route("POST "+topicPath+"/messages", broker.KindSend, sendMessages),
		a.route("GET "+topicPath+"/messages", poll, readMessages),
		uncounted(a.route("GET "+topicPath+"/events", poll, followMessages)),
		a.route("GET "+messagePath, poll, getMessage),
		a.route("GET "+messagePath+"/payload", poll, getPayload),

		a.route("POST "+adminapi.QueuePath+"/receive", poll, receive),
		a.route("POST "+adminapi.QueuePath+"/acknowledge", broker.KindOffset, acknowledge),
		a.route("GET "+adminapi.QueuePath+"/dead-letters", poll, readDeadLetters),
		a.route("GET "+adminapi.QueuePath+"/jobs", poll, readJobs),
		a.route("GET "+adminapi.QueuePath+"/jobs/{partition}/{offset}", poll, getJob),
	})
	return withFullNames(append(routes, a.adminRoutes()...))
}

func (a *api) route(pattern string, kind broker.Kind, serve func(*request) error) httpapi.Route {
	return httpapi.Route{Pattern: pattern, Kind: kind, Serve: func(plain *httpapi.Request) error {
		r := &request{Request: plain, api: a}
		r.readQuery(parameters()[pattern])
		r.readPath()
		if r.paramErr != nil {
			return r.paramErr
		}
		return serve(r)
	}}
}

func uncounted(r httpapi.Route) httpapi.Route {
	r.Uncounted = true
	return r
}

// parameter is a query parameter as openapi.json describes it.
type parameter struct {
	Name, In string
	Schema   struct {
		MaxItems int
		Enum     []string
	}
}

// parameters returns the query parameters of each route, by pattern.
var parameters = sync.OnceValue(func() map[string][]parameter {
	var d struct {
		Components struct{ Parameters map[string]parameter }
		Paths      map[string]map[string]struct{ Parameters []map[string]string }
	}
	if err := json.Unmarshal(document, &d); err != nil {
		panic("v1: openapi.json: " + err.Error())
	}
	all := map[string][]parameter{}
	for at, operations := range d.Paths {
		for method, operation := range operations {
			pattern := strings.ToUpper(method) + " " + at
			for _, reference := range operation.Parameters {
				if p := d.Components.Parameters[path.Base(reference["$ref"])]; p.In == "query" {
					all[pattern] = append(all[pattern], p)
				}
			}
		}
	}
	return all
})
