package roletest

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/protocol/httpapi/iggyapi"
	"galgo/internal/protocol/httpapi/v1"
)

// route is a row of an HTTP API. One that names {group} or {queue} is tried with a granted one, and with another.
type route struct {
	pattern, variant string
	path             string // if the wildcards of the pattern need other values than those of fill
	query, body      string
	prepare          func(*User) (old, replacement string) // runs before each request, and supplies a part of it
	endsSessions     bool
	Traits
}

var (
	harmless    = Traits{Harmless: true}
	showsSecret = Traits{Shows: Secret}
)

func shows(text string) Traits { return Traits{Shows: text} }
func ends(text string) Traits  { return Traits{Ends: text} }

// namesIn returns the groups or the queues with which to try a request.
func namesIn(request string) []string {
	switch {
	case strings.Contains(request, "{group}"):
		return []string{"billing", "reports"}
	case strings.Contains(request, "{queue}"):
		return []string{"ship", "mail"}
	}
	return []string{""}
}

func (w *World) fill(text, name string, u *User) string {
	return strings.NewReplacer("{stream}", "shop", "{topic}", "orders", "{group}", name, "{queue}", name, "{partition}", "0", "{offset}", "0",
		"{user}", "other", "{token}", "key", "{number}", "1", "{node}", "n", "{mirror}", "m", "{me}", u.Name, "{password}", u.Password,
		"{subject}", subject, "{version}", fmt.Sprint(w.Schema.Version), "{id}", fmt.Sprint(w.Schema.ID), "{guid}", w.Schema.GUID,
	).Replace(text)
}

func (w *World) httpCalls(url string, routes []route) (calls []Call) {
	for _, r := range routes {
		method, path, _ := strings.Cut(r.pattern, " ")
		r.Harmless = r.Harmless || method == http.MethodGet && !strings.Contains(r.query, "auto_commit")
		if r.path != "" {
			path = r.path
		}
		if r.query != "" {
			path += "?" + r.query
		}
		for _, name := range namesIn(path + r.body) {
			traits := r.Traits
			traits.Shows = strings.NewReplacer("{group}", name, "{queue}", name).Replace(r.Shows)
			calls = append(calls, Call{Name: r.pattern, Variant: strings.TrimSpace(name + " " + r.variant), Traits: traits, Do: func(u *User) Result {
				line, body := method+" "+path, r.body
				if r.prepare != nil {
					old, replacement := r.prepare(u)
					line, body = strings.ReplaceAll(line, old, replacement), strings.ReplaceAll(body, old, replacement)
				}
				n := *u.HTTP
				n.URL = url
				result := request(&n, w.fill(line, name, u), w.fill(body, name, u), traits.Shows)
				if r.endsSessions {
					w.SignIn(u)
				}
				return result
			}})
		}
	}
	return calls
}

// request reads a stream of events until it has a text, because that has no end.
func request(n *apitest.Node, line, body, until string) Result {
	response := n.Open(line, body)
	defer response.Body.Close()
	var text []byte
	isStream, part := strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream"), make([]byte, 4096)
	for !isStream || !holds(string(text), until) {
		count, err := response.Body.Read(part)
		text = append(text, part[:count]...)
		if err != nil {
			break
		}
	}
	if response.StatusCode/100 == 2 || response.StatusCode == http.StatusForbidden {
		return Result{Refused: response.StatusCode == http.StatusForbidden, Response: string(text)}
	}
	return Result{Failure: fmt.Sprint(response.StatusCode, " ", string(text))}
}

func patternsOf(routes []httpapi.Route) (patterns []string) {
	for _, r := range routes {
		if !strings.Contains(r.Pattern, "/v1/topics/{topic}") { // This second path of a route has the same handler.
			patterns = append(patterns, r.Pattern)
		}
	}
	return patterns
}

func TestRolesInV1(t *testing.T) {
	t.Parallel()
	w := Start(t)
	served := patternsOf(v1.Routes(broker.New(broker.Options{Hasher: new(auth.Hasher)}, struct{ backend.Backend }{}), nil, nil, nil))
	routes := slices.Concat(v1Topics(), v1GroupsAndQueues(w), v1Users(), v1Schemas(), v1Cluster(w))
	w.Check("testdata/v1.txt", append(served, "GET /metrics"), w.httpCalls(w.Node.URL, routes))
}

const (
	v1Stream = "/v1/streams/{stream}"
	v1Topic  = v1Stream + "/topics/{topic}"
	v1Group  = v1Topic + "/groups/{group}"
	v1Queue  = v1Topic + "/queues/{queue}"
	v1User   = "/v1/users/{user}"
)

func v1Topics() []route {
	return []route{
		{pattern: "GET /v1/streams", Traits: shows("shop")},
		{pattern: "POST /v1/streams", body: `{"name":"new"}`},
		{pattern: "GET " + v1Stream},
		{pattern: "DELETE " + v1Stream},
		{pattern: "POST " + v1Stream + "/purge"},
		{pattern: "GET /v1/topics", Traits: shows("orders")},
		{pattern: "GET " + v1Stream + "/topics", Traits: shows("orders")},
		{pattern: "POST " + v1Stream + "/topics", variant: "shop.new", body: `{"name":"new"}`},
		{pattern: "GET " + v1Topic},
		{pattern: "DELETE " + v1Topic},
		{pattern: "POST " + v1Topic + "/options", body: `{"options":{"message_expiry":"1h"}}`},
		{pattern: "POST " + v1Topic + "/partitions", body: `{"count":1}`},
		{pattern: "POST " + v1Topic + "/purge"},
		{pattern: "POST " + v1Topic + "/payloads", query: "encode=false", body: "1"},
		{pattern: "POST " + v1Topic + "/messages", query: "encode=false", body: `{"messages":[{"json":1}]}`},
		{pattern: "GET " + v1Topic + "/messages", Traits: showsSecret},
		{pattern: "GET " + v1Topic + "/events", query: "from=start", Traits: showsSecret},
		{pattern: "GET " + v1Topic + "/partitions/{partition}/messages/{offset}", Traits: showsSecret},
		{pattern: "GET " + v1Topic + "/partitions/{partition}/messages/{offset}/payload", Traits: showsSecret},
	}
}

const delayedJob = `{"messages":[{"partition":0,"offset":1}]}`

func v1GroupsAndQueues(w *World) []route {
	const end, all = `{"to":"end"}`, `{"all":true}`
	wholeGroup := Traits{Hidden: "404"}
	routes := []route{
		{pattern: "GET /v1/groups", variant: "billing", Traits: shows("billing")},
		{pattern: "GET /v1/groups", variant: "reports", Traits: shows("reports")},
		{pattern: "GET " + v1Topic + "/groups", variant: "billing", Traits: shows("billing")},
		{pattern: "GET /v1/consumer-groups", variant: "billing", Traits: shows("billing")},
		{pattern: "POST " + v1Topic + "/groups", variant: "with a new name", body: `{"name":"new"}`},
		{pattern: "GET " + v1Group},
		{pattern: "DELETE " + v1Group},
		{pattern: "POST " + v1Group + "/seek", body: end},
		{pattern: "GET /v1/consumer-groups/{group}", Traits: wholeGroup},
		{pattern: "POST /v1/consumer-groups/{group}/seek", body: end, Traits: wholeGroup},

		{pattern: "GET /v1/queues", variant: "ship", Traits: shows("ship")},
		{pattern: "GET " + v1Topic + "/queues", variant: "mail", Traits: shows("mail")},
		{pattern: "POST " + v1Topic + "/queues", variant: "with a new name", body: `{"name":"new"}`},
		{pattern: "GET " + v1Queue},
		{pattern: "PATCH " + v1Queue, body: `{"paused":true}`},
		{pattern: "DELETE " + v1Queue, query: "force=true"},
		{pattern: "POST " + v1Queue + "/seek", query: "force=true", body: end},
		{pattern: "POST " + v1Queue + "/receive", query: "wait=20", Traits: Traits{Shows: Secret, AsMember: true}},
		{pattern: "GET " + v1Queue + "/dead-letters", Traits: showsSecret},
		{pattern: "POST " + v1Queue + "/dead-letters/retry", body: all},
		{pattern: "POST " + v1Queue + "/dead-letters/discard", body: all},
		{pattern: "POST " + v1Queue + "/dead-letters/redrive"},
		{pattern: "GET " + v1Queue + "/jobs", query: "state=delayed", Traits: showsSecret},
		{pattern: "GET " + v1Queue + "/jobs/{partition}/{offset}", Traits: showsSecret},
		{pattern: "POST " + v1Queue + "/jobs/cancel", body: delayedJob},
		{pattern: "POST " + v1Queue + "/jobs/run", body: delayedJob},
	}
	for _, name := range namesIn(v1Queue) {
		path := topicPath + "/queues/" + name
		routes = append(routes, route{
			pattern: "POST " + v1Queue + "/acknowledge", variant: name + " with a receipt", path: path + "/acknowledge",
			body: `{"acks":[{"receipt":"RECEIPT","action":"accept"}]}`, Traits: Traits{AsMember: true},
			prepare: func(*User) (string, string) {
				var got struct{ Messages []struct{ Receipt string } }
				w.must("POST "+path+"/receive?wait=20", "").Into(&got)
				return "RECEIPT", got.Messages[0].Receipt
			},
		})
	}
	return routes
}

// unusedName prepares the creation of something that the world does not remove.
func unusedName() func(*User) (string, string) {
	count := 0
	return func(*User) (string, string) {
		count++
		return "NAME", fmt.Sprint("made-", count)
	}
}

// ownToken prepares a request about a token of the caller, with its name or with its secret.
func (w *World) ownToken(u *User) (name, secret string) {
	var made struct{ Token string }
	u.HTTP.Do("DELETE /personal-access-tokens/own", "") // It may not exist.
	w.mustAs(u, "POST /personal-access-tokens", `{"name":"own","expiry":0}`).Into(&made)
	return "own", made.Token
}

func (w *World) withOwnToken(u *User) (string, string) {
	name, _ := w.ownToken(u)
	return "NAME", name
}

const (
	addedACL   = `{"acls":[{"principal":"User:other","resource":"topic","name":"logs","operation":"Read"}]}`
	removedACL = `{"acls":[{"principal":"User:other","resource":"topic","name":"logs","operation":"Write"}]}`
	rootsOwn   = "nobody else may act as root"
)

func v1Users() []route {
	const token = `{"name":"NAME","expires_in":"300d"}`
	return []route{
		{pattern: "GET /v1/me"},
		{pattern: "GET /v1/rights"},
		{pattern: "GET /v1/roles"},
		{pattern: "GET /v1/users", Traits: shows(`"other"`)},
		{pattern: "POST /v1/users", body: `{"name":"new","password":"password"}`},
		{pattern: "GET " + v1User},
		{pattern: "GET " + v1User, variant: "of the caller", path: "/v1/users/{me}"},
		{pattern: "PATCH " + v1User, body: `{"active":false}`},
		{pattern: "DELETE " + v1User},
		{pattern: "PUT " + v1User + "/grants", body: `{"grants":[{"rights":["read_servers"]}]}`},
		{pattern: "PATCH " + v1User + "/grants", body: `{"grant":[{"rights":["read_servers"]}]}`},
		{pattern: "PUT " + v1User + "/password", body: `{"password":"password"}`},
		{pattern: "GET " + v1User + "/tokens", Traits: shows("key")},
		{pattern: "POST " + v1User + "/tokens", body: token, prepare: unusedName()},
		{pattern: "POST " + v1User + "/tokens", variant: "of the caller", path: "/v1/users/{me}/tokens", body: token, prepare: unusedName(), Traits: harmless},
		{
			pattern: "POST " + v1User + "/tokens", variant: "of root", path: "/v1/users/" + auth.WellKnown + "/tokens", body: strings.Replace(token, "NAME", "root-NAME", 1),
			prepare: unusedName(), Traits: Traits{RootOnly: rootsOwn},
		},
		{pattern: "DELETE " + v1User + "/tokens/{token}"},
		{pattern: "POST " + v1User + "/roles", body: `{"role":"monitor"}`},
		{pattern: "POST " + v1User + "/roles/revoke", body: `{"role":"producer","topics":["logs"]}`},
		{pattern: "GET " + v1User + "/access", query: "operation=read&resource=topic&name=logs"},
		{pattern: "GET /v1/acls", Traits: shows("User:other")},
		{pattern: "POST /v1/acls", body: addedACL},
		{pattern: "POST /v1/acls/remove", body: removedACL},
		{pattern: "GET /v1/acls/enforcement"},
		{pattern: "PUT /v1/acls/enforcement", body: `{"enforced":true}`},
		{pattern: "GET /v1/audit"},
	}
}

const nextSchema = `{"schema":"\"long\""}`

func v1Schemas() []route {
	const at = "/v1/subjects/{subject}"
	return []route{
		{pattern: "GET /v1/subjects", Traits: shows(subject)},
		{pattern: "GET " + at + "/versions"},
		{pattern: "GET " + at + "/versions/{version}"},
		{pattern: "GET /v1/schemas/{id}"},
		{pattern: "POST " + at + "/versions", body: nextSchema},
		{pattern: "POST " + at + "/check", body: nextSchema, Traits: harmless},
		{pattern: "DELETE " + at},
		{pattern: "DELETE " + at + "/versions/{version}"},
		{pattern: "GET " + at + "/config"},
		{pattern: "PATCH " + at + "/config", body: `{"compatibility":"none"}`},
		{pattern: "GET " + v1Topic + "/schemas", Traits: shows(subject)},
	}
}

// What a single node without a store, a mirror or a restore says to the calls about those.
var (
	noStore   = ends("store.url")
	noMirror  = ends("no mirror")
	noSource  = ends("the source has no address")
	noBackup  = ends("no backup")
	noCluster = ends("single node")
	noRestore = ends("no restore")
)

const partialRestore = `{"stream":"shop","as_stream":"copy"}`

func v1Cluster(w *World) []route {
	transaction := func(*User) (string, string) {
		_, number := w.OpenTransaction()
		return "{number}", fmt.Sprint(number)
	}
	return []route{
		{pattern: "GET /v1/openapi.json"},
		{pattern: "GET /metrics"},
		{pattern: "GET /metrics", variant: "with the name of the topic", Traits: shows("orders")},
		{pattern: "GET /metrics", variant: "with the name of the group billing", Traits: shows("billing")},
		{pattern: "GET /v1/overview"},
		{pattern: "GET /v1/cluster"},
		{pattern: "GET /v1/config"},
		{pattern: "GET /v1/changes", Traits: shows("change")},
		{pattern: "GET /v1/clients"},
		{pattern: "POST /v1/cluster/step-down", body: `{"node":"n"}`, Traits: ends("no node")},
		{pattern: "GET /v1/transactions", prepare: transaction, Traits: shows("theirs")},
		{pattern: "DELETE /v1/transactions/{number}", prepare: transaction, Traits: Traits{Hidden: "belongs to another user"}},

		{pattern: "GET /v1/nodes", Traits: noCluster},
		{pattern: "GET /v1/cluster/moves", Traits: noCluster},
		{pattern: "POST /v1/cluster/upgrade"},
		{pattern: "POST /v1/cluster/balance", body: `{"paused":false}`, Traits: noCluster},
		{pattern: "PUT /v1/nodes/{node}/removal", body: "{}", Traits: noCluster},
		{pattern: "DELETE /v1/nodes/{node}/removal", Traits: noCluster},
		{pattern: "GET /v1/nodes/{node}/can-stop", Traits: noCluster},

		{pattern: "GET /v1/backups"},
		{pattern: "POST /v1/backups", Traits: noStore},
		{pattern: "PUT /v1/backups/{number}/pin", Traits: noBackup},
		{pattern: "DELETE /v1/backups/{number}/pin", Traits: noBackup},
		{pattern: "POST /v1/store/init", Traits: noStore},
		{pattern: "GET /v1/restore"},
		{pattern: "POST /v1/restore", body: partialRestore, Traits: noStore},
		{pattern: "DELETE /v1/restore", Traits: noRestore},
		{pattern: "POST /v1/restore/resume-retention", body: "{}"},

		{pattern: "GET /v1/mirrors"},
		{pattern: "POST /v1/mirrors", body: `{"name":"m","brokers":[]}`, Traits: noSource},
		{pattern: "PUT /v1/mirrors/{mirror}", body: `{"brokers":[]}`, Traits: noSource},
		{pattern: "GET /v1/mirrors/{mirror}", Traits: noMirror},
		{pattern: "DELETE /v1/mirrors/{mirror}", Traits: noMirror},
		{pattern: "POST /v1/mirrors/{mirror}/accept-loss", body: "{}", Traits: noMirror},
		{pattern: "POST /v1/mirrors/{mirror}/promote", body: "{}", Traits: noMirror},
		{pattern: "POST /v1/mirrors/{mirror}/verify", body: "{}", Traits: noMirror},
	}
}

func TestRolesInIggysHTTP(t *testing.T) {
	t.Parallel()
	w := Start(t)
	w.Check("testdata/iggy_http.txt", patternsOf(iggyapi.Routes()), w.httpCalls(w.Node.URL, slices.Concat(iggyAccountRoutes(w), iggyTopicRoutes())))
}

func iggyAccountRoutes(w *World) []route {
	const user, samePassword = "/users/{user}", `{"current_password":"{password}","new_password":"{password}"}`
	tokenSecret := func(u *User) (string, string) {
		_, secret := w.ownToken(u)
		return "SECRET", secret
	}
	connection := func(*User) (string, string) {
		var clients []struct {
			ID   uint32 `json:"client_id"`
			User uint32 `json:"user_id"`
		}
		w.must("GET /clients", "").Into(&clients)
		return "{client}", fmt.Sprint(clients[0].ID)
	}
	w.Node.Client() // This is the connection that a call asks about.
	return []route{
		{pattern: "GET /ping"},
		{pattern: "POST /users/login", body: `{"username":"{me}","password":"{password}"}`, Traits: harmless},
		{pattern: "POST /personal-access-tokens/login", body: `{"token":"SECRET"}`, prepare: tokenSecret, Traits: harmless},
		{pattern: "POST /users/refresh-token", body: `{"token":"SECRET"}`, prepare: func(u *User) (string, string) { return "SECRET", u.HTTP.Token }, endsSessions: true, Traits: harmless},
		{pattern: "DELETE /users/logout", endsSessions: true, Traits: harmless},
		{pattern: "GET /users", Traits: shows(`"other"`)},
		{pattern: "POST /users", body: `{"username":"new","password":"password","status":"active"}`},
		{pattern: "GET " + user},
		{pattern: "PUT " + user, body: `{"status":"inactive"}`},
		{pattern: "DELETE " + user},
		{pattern: "PUT " + user + "/password", body: `{"current_password":"password","new_password":"password"}`},
		{pattern: "PUT " + user + "/password", variant: "of the caller", path: "/users/me/password", body: samePassword, endsSessions: true, Traits: harmless},
		{pattern: "PUT " + user + "/permissions", body: `{"permissions":{"global":{"read_servers":true}}}`},
		{pattern: "GET /personal-access-tokens"},
		{pattern: "POST /personal-access-tokens", body: `{"name":"NAME","expiry":0}`, prepare: unusedName(), Traits: harmless},
		{pattern: "DELETE /personal-access-tokens/{token}", path: "/personal-access-tokens/NAME", prepare: w.withOwnToken, Traits: harmless},
		{pattern: "GET /stats"},
		{pattern: "GET /options/{scope}", path: "/options/topic"},
		{pattern: "POST /snapshot", body: `{"compression":"Stored","snapshot_types":["Test"]}`},
		{pattern: "GET /cluster/metadata"},
		{pattern: "GET /metadata/changes", query: "from=earliest", Traits: shows("orders")},
		{pattern: "GET /clients"},
		{pattern: "GET /clients/{client}", prepare: connection},
	}
}

func iggyTopicRoutes() []route {
	const (
		stream = "/streams/{stream}"
		topic  = stream + "/topics/{topic}"
	)
	return []route{
		{pattern: "GET /streams", Traits: shows("shop")},
		{pattern: "POST /streams", body: `{"name":"new"}`},
		{pattern: "GET " + stream, Traits: shows("orders")},
		{pattern: "PUT " + stream, variant: "that renames", body: `{"name":"new"}`},
		{pattern: "DELETE " + stream},
		{pattern: "DELETE " + stream + "/purge"},
		{pattern: "GET " + stream + "/topics", Traits: shows("orders")},
		{pattern: "POST " + stream + "/topics", variant: "shop.new", body: `{"name":"new","partitions_count":1}`},
		{pattern: "GET " + topic},
		{pattern: "PUT " + topic, variant: "that renames", body: `{"name":"new"}`},
		{pattern: "DELETE " + topic},
		{pattern: "DELETE " + topic + "/purge"},
		{pattern: "POST " + topic + "/partitions", body: `{"partitions_count":1}`},
		{pattern: "DELETE " + topic + "/partitions", query: "partitions_count=1"},
		{pattern: "DELETE " + topic + "/partitions/{partition}", query: "segments_count=1"},
		{pattern: "GET " + topic + "/consumer-groups", variant: "billing", Traits: shows("billing")},
		{pattern: "GET " + topic + "/consumer-groups", variant: "reports", Traits: shows("reports")},
		{pattern: "POST " + topic + "/consumer-groups", variant: "with a new name", body: `{"name":"new"}`},
		{pattern: "GET " + topic + "/consumer-groups/{group}"},
		{pattern: "DELETE " + topic + "/consumer-groups/{group}"},
		{pattern: "POST " + topic + "/messages", body: `{"partitioning":{"kind":"balanced","value":""},"messages":[{"payload":"YQ=="}]}`},
		{pattern: "GET " + topic + "/messages", Traits: showsSecret},
		{pattern: "GET " + topic + "/messages", variant: "that commits for export", query: "consumer_id=export&kind=next&auto_commit=true", Traits: showsSecret},
		{pattern: "GET " + topic + "/messages/deferred", Traits: showsSecret},
		{pattern: "POST " + topic + "/messages/deferred", variant: "that commits for export", query: "consumer_id=export&kind=next&auto_commit=true", Traits: showsSecret},
		{pattern: "GET " + topic + "/messages/flush/{partition}/{fsync}", path: topic + "/messages/flush/0/true"},
		{pattern: "GET " + topic + "/consumer-offsets", variant: "export", query: "consumer_id=export"},
		{pattern: "PUT " + topic + "/consumer-offsets", variant: "export", body: `{"consumer_id":"export","partition_id":0,"offset":3}`},
		{pattern: "PUT " + topic + "/consumer-offsets", variant: "of the shared consumer 1", body: `{"consumer_id":1,"partition_id":0,"offset":3}`},
		{pattern: "DELETE " + topic + "/consumer-offsets/{consumer}", variant: "export", path: topic + "/consumer-offsets/export"},
	}
}

// matchesIn returns the submatches of an expression in a source file. It reads the tables that their packages do not export.
func matchesIn(t *testing.T, file, expression string) [][]string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(expression).FindAllStringSubmatch(string(text), -1)
}

func TestRolesInTheRegistry(t *testing.T) {
	t.Parallel()
	w := Start(t)
	var served []string
	for _, m := range matchesIn(t, "../httpapi/registry/routes.go", `"((?:GET|POST|PUT|PATCH|DELETE) /[^" ]*)"`) {
		served = append(served, m[1])
	}
	const at, current = "/subjects/{subject}", `{"schema":"\"int\""}`
	globalConfig := func(*User) (string, string) {
		n := *w.Root.HTTP
		n.URL = "http://" + w.Node.Node.Node.Bound().Schemas
		n.Do("PUT /config", `{"compatibility":"BACKWARD"}`).Want(http.StatusOK)
		n.Do("PUT /mode", `{"mode":"READWRITE"}`).Want(http.StatusOK)
		return "{none}", ""
	}
	w.Check("testdata/registry.txt", served, w.httpCalls("http://"+w.Node.Node.Node.Bound().Schemas, []route{
		{pattern: "GET /{$}", path: "/"},
		{pattern: "GET /schemas", Traits: shows(subject)},
		{pattern: "GET /schemas/types"},
		{pattern: "GET /schemas/ids/{id}"},
		{pattern: "GET /schemas/ids/{id}/schema"},
		{pattern: "GET /schemas/ids/{id}/subjects", Traits: shows(subject)},
		{pattern: "GET /schemas/ids/{id}/versions", Traits: shows(subject)},
		{pattern: "GET /schemas/guids/{guid}"},
		{pattern: "GET /schemas/guids/{guid}/ids", Traits: shows(`"id"`)},
		{pattern: "GET /subjects", Traits: shows(subject)},
		{pattern: "POST " + at, body: current, Traits: harmless},
		{pattern: "GET " + at + "/versions"},
		{pattern: "GET " + at + "/versions/{version}"},
		{pattern: "GET " + at + "/versions/{version}/schema"},
		{pattern: "GET " + at + "/versions/{version}/referencedby"},
		{pattern: "POST /compatibility" + at + "/versions", body: nextSchema, Traits: harmless},
		{pattern: "POST /compatibility" + at + "/versions/{version}", body: nextSchema, Traits: harmless},
		{pattern: "GET /config"},
		{pattern: "GET /config/{subject}"},
		{pattern: "GET /mode"},
		{pattern: "GET /mode/{subject}"},
		{pattern: "GET /galgo-additions"},
		{pattern: "GET /galgo-revision"},
		{pattern: "GET /contexts"},
		{pattern: "GET /v1/metadata/id"},
		{pattern: "GET /v1/metadata/version"},
		{pattern: "GET /associations/", path: "/associations/resources/-/shop.orders"},
		{pattern: "POST " + at + "/versions", body: nextSchema},
		{pattern: "DELETE " + at},
		{pattern: "DELETE " + at + "/versions/{version}"},
		{pattern: "PUT /config", body: `{"compatibility":"BACKWARD"}`},
		{pattern: "PUT /config/{subject}", body: `{"compatibility":"NONE"}`},
		{pattern: "DELETE /config", prepare: globalConfig},
		{pattern: "DELETE /config/{subject}"},
		{pattern: "PUT /mode", body: `{"mode":"READWRITE"}`},
		{pattern: "PUT /mode/{subject}", body: `{"mode":"READONLY"}`},
		{pattern: "DELETE /mode", prepare: globalConfig},
		{pattern: "DELETE /mode/{subject}"},
		{pattern: "DELETE /contexts/{context}", variant: "of an empty one, which is not stored", path: "/contexts/.unused", Traits: harmless},
	}))
}
