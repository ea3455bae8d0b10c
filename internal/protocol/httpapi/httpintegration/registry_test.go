package httpintegration

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

func withRegistry(c *config.Config) { c.Schemas.Address = "127.0.0.1:0" }

// registryOf returns the node at schemas.address, with the same token.
func registryOf(n *apitest.Node) *apitest.Node {
	r := n.With(n.Token)
	r.URL = "http://" + n.Node.Bound().Schemas
	return r
}

const (
	orderID   = `{"name":"id","type":"long"}`
	orderNote = `{"name":"note","type":"string","default":""}`
	orderDue  = `{"name":"due","type":"long"}`
)

func avroOrder(fields ...string) string {
	return `{"type":"record","name":"Order","fields":[` + strings.Join(fields, ",") + `]}`
}

// proposed returns the body of a request with a schema, and further members.
func proposed(schema string, members ...string) string {
	text, _ := json.Marshal(schema)
	return "{" + strings.Join(append(members, `"schema":`+string(text)), ",") + "}"
}

// registryStep is a request, the status or the error code that it must get, and a part of the response.
type registryStep struct {
	line, body string
	code       int
	has        string
}

func playRegistry(t *testing.T, r *apitest.Node, steps []registryStep) {
	t.Helper()
	for _, s := range steps {
		got := r.Do(s.line, s.body)
		status := s.code
		if status > 999 {
			status /= 100
		}
		if got.Status != status || !strings.Contains(got.Body, s.has) || status >= 400 && !strings.HasPrefix(got.Body, fmt.Sprintf(`{"error_code":%d,"message":`, s.code)) {
			t.Errorf("%s %.200s: got %d %.500s\nwant %d with %s", s.line, s.body, got.Status, got.Body, s.code, s.has)
		}
	}
}

func TestRegistryVersions(t *testing.T) {
	t.Parallel()
	v1, v2, bad := proposed(avroOrder(orderID)), proposed(avroOrder(orderID, orderNote)), proposed(avroOrder(orderID, orderDue))
	const s = " /subjects/o-value"
	const check = "POST /compatibility/subjects/o-value/versions"
	playRegistry(t, registryOf(apitest.Start(t, withRegistry)), []registryStep{
		{"GET /subjects", "", 200, "[]"},
		{check + "/latest", v1, 200, `{"is_compatible":true}`},
		{check + "/1", v1, 40402, ""},
		{"POST" + s, v1, 40401, ""},
		{"POST" + s + "/versions", v1, 200, `"version":1,"id":1`},
		{"POST" + s, v2, 40403, ""},
		{"POST" + s + "/versions?normalize=False", v2, 200, `"version":2,"id":2`},
		{"POST" + s + "/versions", v1, 200, `"version":1,"id":1`},
		{"POST" + s + "/versions", bad, 40901, "due"},
		{"POST" + s + "/versions?force=true", bad, 40901, "parameter force"},
		{check + "/?verbose=true", bad, 200, `"is_compatible":false,"messages":["the new schema cannot read data of version 2`},
		{check + "/1", bad, 200, `{"is_compatible":false}`},
		{check + "/1?verbose=true", proposed("{"), 200, `"is_compatible":false`},
		{check + "/1", proposed("{"), 42201, ""},
		{"POST" + s, v2, 200, `"subject":"o-value","version":2,"id":2`},
		{"POST /subjects/a%2Fb.proto%2F/versions", v1, 200, `"subject":"a/b.proto/","version":1,"id":1`},
		{"POST /subjects/a%2Fb.proto%2F", v1, 200, `"id":1`},
		{"GET //subjects/", "", 200, `["a/b.proto/","o-value"]`},
		{"GET /subjects?offset=1&limit=-1", "", 200, `["o-value"]`},
		{"GET /subjects?limit=1", "", 200, `["a/b.proto/"]`},
		{"GET /subjects?subjectPrefix=o", "", 200, `["o-value"]`},
		{"GET /schemas?latestOnly=true&offset=1", "", 200, `[{"subject":"o-value","version":2`},
		{"GET /schemas/ids/1?fetchMaxId=true", "", 200, `"maxId":2`},
		{"GET /schemas/ids/1/schema", "", 200, avroOrder(orderID)},
		{"GET /schemas/ids/1/subjects", "", 200, `["a/b.proto/","o-value"]`},
		{"GET /schemas/ids/2/versions", "", 200, `[{"subject":"o-value","version":2}]`},
		{"GET /schemas/ids/3", "", 40403, ""},
		{"GET /schemas/types", "", 200, "PROTOBUF"},
		{"GET /galgo-revision", "", 200, ""},
		{"GET /galgo-additions", "", 200, ""},
		{"GET" + s + "/versions/-1/schema", "", 200, orderNote},
		{"GET" + s + "/versions/3", "", 40402, ""},
		{"GET" + s + "/versions?deletedOnly=true", "", 200, "[]"},

		{"DELETE" + s + "/versions/0", "", 42202, ""},
		{"DELETE" + s + "/versions/4294967296", "", 42202, ""},
		{"DELETE" + s + "/versions/2?permanent=true", "", 40407, ""},
		{"DELETE" + s + "/versions/latest", "", 200, "2"},
		{"DELETE" + s + "/versions/2", "", 40406, ""},
		{"GET" + s + "/versions", "", 200, "[1]"},
		{"GET" + s + "/versions?deleted=true&deletedAsNegative=true", "", 200, "[1,-2]"},
		{"GET" + s + "/versions?deleted_only=true", "", 200, "[2]"},
		{"GET" + s + "/versions/2?deleted=true", "", 200, `"deleted":true`},
		{"GET" + s + "/versions/latest?deleted=true", "", 200, `"version":1`},
		{"POST" + s + "?deleted=true", v2, 200, `"version":2`},
		{"DELETE" + s + "?permanent=true", "", 40405, ""},
		{"DELETE" + s, "", 200, "[1]"},
		{"DELETE" + s, "", 40404, ""},
		{"GET /subjects?deletedOnly=true", "", 200, `["o-value"]`},
		{"GET /schemas/ids/2", "", 200, "note"},
		{"DELETE" + s + "?permanent=true", "", 200, "[1,2]"},
		{"GET /schemas/ids/2", "", 40403, ""},
		{"POST" + s + "/versions", bad, 200, `"version":1,"id":3`},
	})
}

func TestRegistrySettingsAndContexts(t *testing.T) {
	t.Parallel()
	const guid = "01234567-89ab-cdef-0123-456789abcdef"
	imported := proposed(avroOrder(orderID), `"id":70,"version":7,"guid":"`+guid+`"`)
	referrer := proposed(`["null","Order"]`, `"references":[{"name":"Order","subject":"o","version":-1}]`)
	const c = " /contexts/.old"
	playRegistry(t, registryOf(apitest.Start(t, withRegistry)), []registryStep{
		{"GET /config", "", 200, `{"compatibilityLevel":"BACKWARD"}`},
		{"PUT /config", `{"compatibility":"full"}`, 200, `{"compatibility":"FULL"}`},
		{"GET /config/o", "", 40408, ""},
		{"GET /config/o?defaultToGlobal=true", "", 200, "FULL"},
		{"PUT /config/o", `{"compatibilityLevel":"NONE"}`, 200, "NONE"},
		{"PUT /config/o", `{"normalize":true}`, 200, ""},
		{"GET /config/o", "", 200, `{"compatibilityLevel":"NONE","normalize":true}`},
		{"POST /subjects/o/versions", proposed(`{"type":"object","title":"o"}`, `"schemaType":"JSON"`), 200, `"id":1`},
		{"PUT /config/o", `{"normalize":null}`, 200, ""},
		{"POST /subjects/o", proposed(`{"type":"object","title":"o"}`, `"schemaType":"JSON"`), 40403, ""},
		{"POST /subjects/o?normalize=true", proposed(`{"type":"object","title":"o"}`, `"schemaType":"JSON"`), 200, `"id":1`},
		{"PUT /config/o", `{"compatibility":"SIDEWAYS"}`, 42203, "SIDEWAYS"},
		{"DELETE /config/o", "", 200, `{"compatibilityLevel":"NONE"}`},
		{"DELETE /config/o", "", 40401, ""},
		{"DELETE /config", "", 200, "FULL"},

		{"GET /mode/o", "", 40409, ""},
		{"PUT /mode/o", `{}`, 42204, ""},
		{"PUT /mode/o", `{"mode":"READONLY"}`, 200, ""},
		{"DELETE /subjects/o", "", 42205, "READONLY"},
		{"PUT /mode/o", `{"mode":"IMPORT"}`, 42205, "force"},
		{"PUT /mode/o?force=true", `{"mode":"IMPORT"}`, 200, ""},
		{"DELETE /mode/o", "", 200, "IMPORT"},

		{"POST" + c + "/subjects/o/versions", imported, 42205, "IMPORT"},
		{"PUT" + c + "/mode", `{"mode":"IMPORT"}`, 200, ""},
		{"GET /mode", "", 200, "READWRITE"},
		{"POST" + c + "/subjects/o/versions", imported, 200, `"subject":":.old:o","version":7,"id":70,"guid":"` + guid},
		{"DELETE /mode/:.old:", "", 200, "IMPORT"},
		{"POST /subjects/:.old:r/versions", referrer, 200, `"id":71`},
		{"GET /schemas/ids/71", "", 40403, ""},
		{"GET /schemas/ids/71?subject=r&referenceFormat=qualified", "", 200, `"subject":":.old:o","version":7`},
		{"GET" + c + "/schemas/ids/71/schema?format=resolved", "", 200, orderID},
		{"GET /schemas/guids/" + guid, "", 200, "Order"},
		{"GET /schemas/guids/" + guid + "/ids", "", 200, `[{"context":".old","id":70}]`},
		{"GET /contexts", "", 200, `[".",".old"]`},
		{"GET /contexts?contextPrefix=.o", "", 200, `[".old"]`},
		{"GET /subjects", "", 200, `["o",":.old:o",":.old:r"]`},
		{"GET /subjects?subjectPrefix=:*:o", "", 200, `["o",":.old:o"]`},
		{"GET /contexts/:.:/subjects", "", 200, `["o"]`},
		{"GET /contexts/old/subjects", "", 200, `[":.old:o",":.old:r"]`},
		{"GET" + c + "/subjects/o/versions/7/referencedby", "", 200, "[71]"},
		{"DELETE" + c + "/subjects/o", "", 42206, ""},
		{"DELETE" + c + "/subjects/r", "", 200, ""},
		{"GET" + c + "/subjects/o/versions/7/referencedby", "", 200, "[]"},
		{"GET" + c + "/subjects/o/versions/7/referencedby?deleted=true", "", 200, "[71]"},
		{"DELETE" + c, "", 42211, ""},
		{"DELETE /contexts/.empty", "", 204, ""},
	})
}

func TestRegistryRefusesByName(t *testing.T) {
	t.Parallel()
	const register, text = "POST /subjects/s/versions", `"string"`
	const reference = `{"name":"n","subject":"s","version":1}`
	r := registryOf(apitest.Start(t, withRegistry))
	playRegistry(t, r, []registryStep{
		{register, proposed(text, `"ruleSet":{"migrationRules":[],"domainRules":[{"name":"r"}]}`), 42205, "ruleSet"},
		{register, proposed(text, `"metadata":{"properties":{"owner":"ann"}}`), 42205, "metadata"},
		{register, proposed(text, `"schemaType":"XML"`), 42201, "XML"},
		{register, proposed(text, `"id":"one"`), 400, "id is a JSON string"},
		{register, proposed(text, `"references":[null]`), 400, "object"},
		{register, proposed(text, `"references":[{"name":"n","subject":"s"}]`), 42201, "needs a version"},
		{register, proposed(text, `"references":[`+strings.Repeat(reference+",", 100)+reference+`]`), 42209, "100"},
		{register, avroOrder(orderID), 42201, "as a JSON string"},
		{register, `{"schema":{"type":"string"}}`, 400, "want a string"},
		{register, "{\"schema\":\"\xff\"}", 400, "UTF-8"},
		{register, "", 400, "not JSON"},
		{register, "[]", 400, "want an object"},
		{register, `{"metadata":{"properties":{"owner":"ann"}}}`, 42205, "metadata"},
		{"POST /subjects/a%00b/versions", proposed(text), 42208, ""},
		{"GET /subjects?deleted=true", "", 200, "[]"},

		{register, proposed(text, `"id": -1, "version": 0, "schemaType": null, "references": null, "ruleSet": null, "metadata": { "tags": { }, "sensitive": [ ] }`), 200, `"id":1`},
		{"PUT /config/s", `{"compatibility":"FULL","alias":"","validateFields":false,"defaultRuleSet":null}`, 200, ""},
		{register + "?name=x.proto&format=pretty&normalize=", proposed(text, `"owner":"ann"`), 200, `"id":1`},
		{"GET /schemas/ids/1?subject=s", "", 200, `"subject":"s","version":1`},
		{"PUT /config/s", `{"alias":"t"}`, 42205, "alias"},
		{"PUT /config/s", `{"compatibilityGroup":"major"}`, 42205, "compatibilityGroup"},
		{"PUT /config/s", "null", 400, "object"},
		{"DELETE /subjects/s?permanent=maybe", "", 400, "permanent"},
		{"DELETE /mode?recursive=true", "", 42205, "recursive"},
		{"GET /subjects?offset=-1", "", 400, "offset"},
		{"GET /subjects?subjectPrefix=a&subjectPrefix=b", "", 400, "several"},
		{"GET /schemas?ruleType=&aliases=false", "", 200, `"id":1`},
		{"GET /schemas/ids/1?findTags=PII", "", 42205, "findTags"},
		{"GET /associations/resources/-/orders?resourceType=topic&associationType=value", "", 200, "[]"},
		{"POST /associations", "{}", 42205, "associations"},
		{"GET /exporters", "", 42205, "exporters"},
		{"GET /dek-registry/v1/keks", "", 42205, "DEKs"},
		{"GET /subjects/s/metadata?key=a&value=b", "", 42205, "metadata"},
		{"GET /v1/metadata/id", "", 200, "kafka-cluster"},
		{"GET /v1/metadata/version", "", 200, "0.0.0-test"},
		{"GET /v1/topics", "", 404, "schema registry"},
		{"PUT /subjects", "{}", 405, "GET"},
	})
	r.Do(register, proposed(text), "Content-Type: text/plain").Want(415, `"error_code":415`)
	for accept, want := range map[string]string{"*/*": "application/vnd.schemaregistry.v1+json", "application/json": "application/json"} {
		equal(t, accept, r.Do("GET /subjects", "", "Accept: "+accept).Header.Get("Content-Type"), want)
	}
}

func TestRegistryListsLongSchemas(t *testing.T) {
	t.Parallel()
	r := registryOf(apitest.Start(t, withRegistry))
	long := avroOrder(`{"name":"id","type":"long","doc":"` + strings.Repeat("<é>", 20_000) + `"}`)
	for i := range 3 {
		r.Do(fmt.Sprintf("POST /subjects/s%d/versions", i), proposed(long)).Want(200)
	}
	var all []struct{ Schema string }
	if r.Do("GET /schemas", "").Want(200).Into(&all); len(all) != 3 || all[2].Schema != long {
		t.Errorf("got %d schemas, want 3 with the registered text", len(all))
	}
}

func TestRegistryIsStrictOnlyWithNewVersions(t *testing.T) {
	const slip, odd = `{"type":"record","name":"R","fields":[{"name":"note","type":"string","default":null}]}`, `message M { optional Unknown u = 1; }`
	const protobuf, lenient = `"schemaType":"PROTOBUF"`, `{"validateNewSchemas":false}`
	n := start(t, withRegistry)
	playRegistry(t, registryOf(n), []registryStep{
		{"POST /subjects/a/versions", proposed(slip), 42201, "note"},
		{"POST /compatibility/subjects/a/versions", proposed(slip), 42201, "note"},
		{"PUT /config/a", lenient, 200, lenient},
		{"POST /subjects/a/versions", proposed(slip), 200, `"id":1`},
		{"GET /config/a", "", 200, `"validateNewSchemas":false`},
		{"DELETE /config/a", "", 200, ""},
		{"POST /subjects/a/versions", proposed(slip), 200, `"id":1`},
		{"POST /subjects/b/versions", proposed(slip), 42201, "validateNewSchemas"},

		{"POST /subjects/s.t-value/versions", proposed(odd, protobuf), 42201, "Unknown"},
		{"PUT /mode/s.t-value", `{"mode":"IMPORT"}`, 200, ""},
		{"POST /subjects/s.t-value/versions", proposed(" ", protobuf, `"id":7`), 42201, "empty"},
		{"POST /subjects/s.t-value/versions", proposed(odd, protobuf, `"id":7`), 200, `"id":7`},
		{"PUT /mode/s.t-value", `{"mode":null}`, 200, ""},
		{"GET /schemas/ids/7/schema", "", 200, odd},
		{"POST /subjects/s.t-value", proposed(odd, protobuf), 200, `"id":7`},
		{"POST /subjects/s.t-value/versions", proposed(odd, protobuf), 200, `"id":7`},
		{"POST /compatibility/subjects/s.t-value/versions/1", proposed(odd, protobuf), 42201, "Unknown"},
		{"POST /subjects/s.t-value/versions", proposed("message M {}", protobuf), 42201, "with version 1"},
	})
	n.Do("POST "+topic+"/payloads", `{}`, "Content-Type: application/json").Want(400, "version 1", "Unknown")
	n.Do("POST "+topic+"/messages", `{"messages":[{"base64":"AAAAAAcA"}]}`).Want(200)
	n.Do("GET "+topic+"/messages?decode=true", "").Want(200, "cannot use its schema", `"undecoded":1`)
}

func TestRegistryRepeatsASchemaAsConfluentsDoesOrRefuses(t *testing.T) {
	const register, a, b = "POST /subjects/s/versions", `"int"`, `"long"`
	playRegistry(t, registryOf(start(t, withRegistry)), []registryStep{
		{register, proposed(a), 200, `"id":1`},
		{register, proposed(a, `"version":-1`), 200, `"id":1`},
		{register, proposed(a, `"version":3`), 42201, "next version"},
		{register, proposed(a, `"version":2`), 42205, "confluent:version"},
		{register, proposed(b, `"version":2`), 200, `"id":2`},
		{register, proposed(a, `"version":-1`), 42205, "confluent:version"},
		{register, proposed(a), 200, `"id":1`},
		{"DELETE /subjects/s", "", 200, "[1,2]"},
		{register, proposed(b), 200, `"id":2`},
		{"GET /subjects/s/versions?deleted=true", "", 200, "[1,3]"},
		{"PUT /mode/s?force=true", `{"mode":"IMPORT"}`, 200, ""},
		{register, proposed(a, `"id":9,"version":1`), 42205, "replacing a softly deleted version"},
	})
}
