// Package registry is the REST API of Confluent's Schema Registry. It only translates: broker/schemas decides what a request
// means, and package httpapi has the connections, the logins and the limits.
package registry

import (
	"cmp"
	"net/http"
	"strings"

	"galgo/internal/broker"
	"galgo/internal/broker/schemas"
	"galgo/internal/metadata/subjects"
	"galgo/internal/protocol/httpapi"
)

// handler returns the body of its response: a list, a schemaText, a *schemaBody, a value for encoding/json, or nil for none.
type handler func(*request) (any, error)

var reads = map[string]handler{
	"GET /schemas":                   listSchemas,
	"GET /schemas/types":             listTypes,
	"GET /schemas/ids/{id}":          getByID,
	"GET /schemas/ids/{id}/schema":   onlyText(getByID),
	"GET /schemas/ids/{id}/subjects": listSubjectsOfID,
	"GET /schemas/ids/{id}/versions": listVersionsOfID,
	"GET /schemas/guids/{guid}":      getByGUID,
	"GET /schemas/guids/{guid}/ids":  listIDsOfGUID,

	"GET /subjects":                                             listSubjects,
	"POST /subjects/{subject}":                                  lookUp,
	"GET /subjects/{subject}/versions":                          listVersions,
	"GET /subjects/{subject}/versions/{version}":                getVersion,
	"GET /subjects/{subject}/versions/{version}/schema":         onlyText(getVersion),
	"GET /subjects/{subject}/versions/{version}/referencedby":   listReferrers,
	"POST /compatibility/subjects/{subject}/versions":           checkCompatibility,
	"POST /compatibility/subjects/{subject}/versions/{version}": checkCompatibility,

	"GET /config":           getConfig,
	"GET /config/{subject}": getConfig,
	"GET /mode":             getMode,
	"GET /mode/{subject}":   getMode,
	"GET /galgo-revision":   getRevision,
	"GET /galgo-additions":  getAdditions,
	"GET /contexts":         listContexts,

	"GET /v1/metadata/id":      getClusterID,
	"GET /v1/metadata/version": getServerVersion,
}

var changes = map[string]handler{
	"POST /subjects/{subject}/versions":             register,
	"DELETE /subjects/{subject}":                    deleteVersions,
	"DELETE /subjects/{subject}/versions/{version}": deleteVersions,

	"PUT /config":              putConfig,
	"PUT /config/{subject}":    putConfig,
	"DELETE /config":           deleteConfig,
	"DELETE /config/{subject}": deleteConfig,
	"PUT /mode":                putMode,
	"PUT /mode/{subject}":      putMode,
	"DELETE /mode":             deleteMode,
	"DELETE /mode/{subject}":   deleteMode,
}

// missingFeatures has the paths of what galgo does not do.
var missingFeatures = map[string][]string{
	"associations":           {"/associations", "/associations/", "/associations:batchGet", "/associations:batchMutate"},
	"exporters":              {"/exporters", "/exporters/"},
	"encryption keys (DEKs)": {"/dek-registry", "/dek-registry/"},
	"catalog":                {"/catalog", "/catalog/"},
	"metadata of schemas":    {"/subjects/{subject}/metadata"},
	"deployments":            {"/v1/metadata/deployment"},
	"tags":                   {"/subjects/{subject}/versions/{version}/tags"},
}

// New returns the server at address, which shares its logins with that for http.address.
func New(main *httpapi.Server, address string) *httpapi.Server {
	s := main.Sibling(httpapi.Dialect{
		Address: address, AnonymousUser: main.Config.Schemas.AnonymousUser, TrimsSlashes: true,
		RouteAdvice: "this is the schema registry, with routes such as GET /subjects", ErrorBody: errorBodyOf,
	})
	inEachContext := func(pattern string, kind broker.Kind, serve func(*httpapi.Request) error) {
		s.Handle(httpapi.Route{Pattern: pattern, Kind: kind, Serve: serve},
			httpapi.Route{Pattern: strings.Replace(pattern, "/", "/contexts/{context}/", 1), Kind: kind, Serve: serve})
	}
	for pattern, h := range reads {
		inEachContext(pattern, broker.KindRead, serving(h.asRead))
	}
	for pattern, h := range changes {
		inEachContext(pattern, broker.KindChange, serving(h.asChange))
	}
	for feature, paths := range missingFeatures {
		for _, path := range paths {
			inEachContext(path, broker.KindRead, func(*httpapi.Request) error {
				return asHTTP(subjects.Errorf(subjects.NotPermitted, "galgo's schema registry has no %s; turn that feature off in the client", feature))
			})
		}
	}
	// Serializers ask which subject is associated with their topic. If none is, they name it after the topic.
	inEachContext("GET /associations/", broker.KindRead, constant("[]"))
	s.Handle(httpapi.Route{Pattern: "DELETE /contexts/{context}", Kind: broker.KindChange, Serve: serving(handler(deleteContext).asChange)},
		httpapi.Route{Pattern: "GET /{$}", Open: true, Uncounted: true, Serve: constant("{}")})
	return s
}

func constant(body string) func(*httpapi.Request) error {
	return func(r *httpapi.Request) error { return r.Bytes(http.StatusOK, mediaTypeFor(r), []byte(body)) }
}

// request is one whose path, query and body have been read.
type request struct {
	http   *httpapi.Request
	caller *schemas.Caller
	target
	query
	body []byte // valid JSON, for POST and PUT
}

func serving(h handler) func(*httpapi.Request) error {
	return func(in *httpapi.Request) (err error) {
		r := &request{http: in}
		if err := cmp.Or(r.target.parse(in.Request), r.query.parse(in.URL.RawQuery)); err != nil {
			return asHTTP(err)
		}
		if in.Method == http.MethodPost || in.Method == http.MethodPut {
			if r.body, err = readBody(in); err != nil {
				return err
			}
		}
		r.caller = in.Conn.Schemas(in.Context(), &in.Who)
		result, err := h(r)
		if err != nil {
			return asHTTP(err)
		}
		return respond(in, result)
	}
}

// asRead checks the credentials again, because the read may have caught up with the deletion of a token.
func (h handler) asRead(r *request) (any, error) {
	result, err := h(r)
	return result, cmp.Or(r.http.Reauthenticate(), err)
}

// asChange does so first, because a refusal afterwards would say that nothing was done.
func (h handler) asChange(r *request) (any, error) {
	if err := r.http.CatchUp(); err != nil {
		return nil, err
	}
	if err := r.http.Reauthenticate(); err != nil {
		return nil, err
	}
	return h(r)
}

func getClusterID(r *request) (any, error) {
	members := r.http.Conn.Cluster()
	clusters := object{"kafka-cluster": cmp.Or(members.ID.String(), members.Name), "schema-registry-cluster": "schema-registry"}
	return object{"scope": object{"path": []string{}, "clusters": clusters}}, nil
}

func getServerVersion(r *request) (any, error) {
	return object{"version": r.http.Server.Broker.Version()}, nil
}
