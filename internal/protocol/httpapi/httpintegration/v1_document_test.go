package httpintegration

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/protocol/httpapi/apitest"
	v1 "galgo/internal/protocol/httpapi/v1"
)

type operation struct {
	OperationID string
	Parameters  []map[string]string

	line  string // a request for things that exist
	query []string
}

// bodies are good ones, by operation.
var bodies = map[string]string{
	"createStream": `{"name":"n"}`, "createTopic": `{"name":"n"}`, "createGroup": `{"name":"n"}`, "stepDown": `{"node":"n"}`,
	"setTopicOptions": `{"options":{"message_expiry":"1h"}}`, "addPartitions": `{"count":1}`,
	"createUser": `{"name":"new","password":"secret"}`, "updateUser": `{"active":true}`, "setGrants": `{"grants":[]}`, "setPassword": `{"password":"secret"}`,
	"createToken": `{"name":"n"}`, "seekWholeGroup": `{"to":"end"}`, "startRestore": `{}`, "resumeRetention": `{}`, "removeNode": `{}`,
	"grantRole": `{"role":"monitor"}`, "revokeRole": `{"role":"monitor"}`,
	"setBalance": `{}`, "addAcls": `{"acls":[]}`, "removeAcls": `{"acls":[]}`, "enforceAcls": `{"enforced":true}`, "alterGrants": `{"grant":[{"rights":["r_srv"]}]}`,
	"registerSchema": `{"schema":"\"int\""}`, "checkSchema": `{"schema":"\"int\""}`, "configureSubject": `{"mode":"readwrite"}`,
	"createQueue": `{"name":"q"}`, "updateQueue": `{}`, "seekQueue": `{"to":"end"}`, "receive": `{}`, "acknowledge": `{}`,
	"retryDeadLetters": `{"all":true}`, "discardDeadLetters": `{"all":true}`,
	"cancelJobs": `{"messages":[{"partition":0,"offset":0}]}`, "runJobs": `{"messages":[{"partition":0,"offset":0}]}`,
	"createMirror": `{"name":"m","brokers":[]}`, "updateMirror": `{"brokers":[]}`, "acceptMirrorLoss": `{}`, "promoteMirror": `{}`, "verifyMirror": `{}`,
	"seekGroup": `{"to":"end"}`, "sendPayloads": "1", "sendMessages": `{"messages":[{"json":1}]}`,
}

// operations are those of the document that the node serves, by pattern.
func operations(n *apitest.Node) map[string]operation {
	var d struct {
		Paths      map[string]map[string]operation
		Components struct {
			Parameters map[string]struct{ Name, In string }
		}
	}
	n.With("").Do("GET /v1/openapi.json", "").Want(200).Into(&d)
	all, fill := map[string]operation{}, strings.NewReplacer("{stream}", "s", "{topic}", "t", "{group}", "g", "{partition}", "0", "{offset}", "0", "{user}", "iggy", "{token}", "k", "{number}", "1", "{node}", "n",
		"{subject}", "s.t-value", "{version}", "1", "{id}", "1", "{queue}", "q", "{mirror}", "m")
	for at, methods := range d.Paths {
		for method, o := range methods {
			pattern := strings.ToUpper(method) + " " + at
			for _, reference := range o.Parameters {
				if p := d.Components.Parameters[path.Base(reference["$ref"])]; p.In == "query" {
					o.query = append(o.query, p.Name)
				}
			}
			o.line = fill.Replace(pattern)
			all[pattern] = o
		}
	}
	return all
}

func TestDocumentAndRoutesAgree(t *testing.T) {
	n := start(t)
	described := operations(n)
	var served []string
	for _, route := range v1.Routes(broker.New(broker.Options{Hasher: new(auth.Hasher)}, struct{ backend.Backend }{}), nil, nil, nil) {
		if !strings.Contains(route.Pattern, "/v1/topics/{topic}") { // The description explains this second path once.
			served = append(served, route.Pattern)
		}
	}
	if slices.Sort(served); !slices.Equal(served, slices.Sorted(maps.Keys(described))) {
		t.Fatalf("served:    %q\ndescribed: %q", served, slices.Sorted(maps.Keys(described)))
	}
	// A parameter that the route does not read would take any value.
	for _, o := range described {
		for _, name := range append(o.query, "unknown") {
			if name != "q" && (name != "key" || strings.HasPrefix(o.line, "POST")) { // Any text is a key to look for.
				n.Do(o.line+"?"+name+"="+strings.Repeat("!", 2000), bodies[o.OperationID]).Want(400, fmt.Sprintf(`"field":%q`, name))
			}
		}
		if strings.HasPrefix(bodies[o.OperationID], "{") {
			n.Do(o.line, `{"unknown":1}`).Want(400, `"field":"unknown"`)
		}
	}
}

func TestEveryRouteChecksRights(t *testing.T) {
	n := start(t)
	send(n, 0, "a")
	n.Do("POST /v1/subjects/s.t-value/versions", bodies["registerSchema"]).Want(200)
	user := addUser(t, n, "nobody", nil)
	for _, o := range operations(n) {
		id := o.OperationID
		if id == "getOpenAPI" {
			continue
		}
		n.With("").Do(o.line, bodies[id]).Want(401)
		switch {
		case id == "getMe", id == "followChanges", id == "getRights", id == "getRoles":
		case id == "getTopicSchemas":
			user.Do(o.line, "").Want(200, `{}`)
		case id == "listUsers":
			user.Do(o.line, "").Want(200, `{"users":[{"id":1,"name":"nobody"`, `"tokens":true}}]}`)
		case strings.HasPrefix(id, "list"):
			user.Do(o.line, "").Want(200, `s":[]}`)
		case strings.HasSuffix(id, "WholeGroup"): // A 403 would tell that the group exists.
			user.Do(o.line, bodies[id]).Want(404, "lacks the permission read_topic")
		case id == "abortTransaction": // The same holds for a transaction.
			user.Do(o.line, "").Want(404)
		default:
			if a := user.Do(o.line, bodies[id]).Want(403); strings.Contains(a.Body, "for this operation") {
				t.Errorf("%s does not name the missing permission; add it to the table needs: %s", o.line, a.Body)
			}
		}
	}
}
