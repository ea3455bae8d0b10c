package httpintegration

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

func registerAvro(n *apitest.Node, subject, text string) {
	n.Do("POST /v1/subjects/"+subject+"/versions", fmt.Sprintf(`{"schema":%q}`, text)).Want(200)
}

func TestCopyOfADeadLetterNamesTheMissingRight(t *testing.T) {
	n := start(t)
	registerAvro(n, "s.origin-value", `{"type":"record","name":"User","fields":[{"name":"id","type":"long"}]}`)
	n.Do("POST "+topic+"/messages?partition=0", `{"messages":[{"base64":"AAAAAAEO","headers":[{"key":"__dlq.errors.topic","value":"s.origin"}]}]}`).Want(200)
	n.Do("POST "+topic+"/queues", `{"name":"q"}`).Want(200)
	worker := addUser(t, n, "worker", &galgo.Permissions{Streams: []galgo.StreamPermissions{{Topics: []galgo.TopicPermissions{{ReadTopic: true}}}}})
	worker.Do("POST "+topic+"/queues/q/receive?wait=20", "").Want(200, `"error":"the value seems`, `read_topic on the topic \"s.origin\"`)
	n.Do("POST "+topic+"/queues/other/receive?wait=20", "").Want(200, `"json":{"id":7}`)
}

func TestSendsAndReadsUseTheTopicsSchemas(t *testing.T) {
	const ada, encoded = `{"id":21,"name":"Ada"}`, "\x00\x00\x00\x00\x01\x2a\x06Ada"
	n := start(t)
	n.Do("POST "+topic+"/payloads?encode=true", ada).Want(400, "s.t-value")
	registerAvro(n, "s.t-value", `{"type":"record","name":"Customer","fields":[{"name":"id","type":"long"},{"name":"name","type":"string"}]}`)
	registerAvro(n, "s.t-key", `"long"`)
	n.Do("POST "+topic+"/payloads?partition=0", "id,name\n1,a\nx,b\n", "Content-Type: text/csv").Want(400, "line 3", `\"id\"`)
	n.Do("POST "+topic+"/messages", `{"messages":[{"json":`+ada+`},{"json":{"id":1}}]}`).Want(400, "messages[1]", `\"name\"`)
	for offset, c := range []struct{ route, kind, body, want string }{
		{"payloads?", "application/json", ada, encoded},
		{"payloads?", "text/csv", "name;id\r\nAda;21\r\n", encoded},
		{"payloads?", "avro/binary", encoded, encoded},
		{"messages?", "application/x-ndjson", `{"key":"7","json":` + ada + `}`, encoded},
		{"messages?", "application/x-ndjson", `{"offset":0,"key":"a","json":` + ada + `}`, ada},
		{"messages?", "application/x-ndjson", `{"key_base64":"YQ==","base64":"YQ=="}`, "a"},
		{"payloads?", "application/octet-stream", ada, ada},
		{"payloads?encode=false&", "application/json", ada, ada},
	} {
		n.Do("POST "+topic+"/"+c.route+"partition=0", c.body, "Content-Type: "+c.kind).Want(200)
		equal(t, c.kind+" "+c.body, n.Do(fmt.Sprintf("GET %s/partitions/0/messages/%d/payload", topic, offset), "").Want(200).Body, c.want)
	}
	n.Do("POST "+topic+"/payloads?key=8", ada).Want(200)
	n.Do("GET "+topic+"/messages?decode=true&field=name%3DAda", "").Want(200, decodedCustomer, `"schema":"long","json":7}`, `"schema":"long","json":8}`)
	listen(t, n.Open("GET "+topic+"/events?offset=0&partition=0&decode=true&key=7", "")).want("message", `"json":7},`+decodedCustomer)

	reader := addUser(t, n, "reader", nil)
	n.Do("POST /v1/acls", `{"acls":[{"principal":"User:reader","operation":"Read","resource":"topic","name":"s.t"},
		{"principal":"User:reader","operation":"Read","resource":"subject","name":"s.t-value","deny":true}]}`).Want(200)
	reader.Do("GET "+topic+"/messages?decode=true", "").Want(200, `"undecoded":5`, "an ACL denies")
}

func TestDefaultsCannotInflateASend(t *testing.T) {
	n := start(t)
	registerAvro(n, "s.t-value", `{"type":"record","name":"R","fields":[{"name":"a","type":"string","default":"`+strings.Repeat("a", 30_000)+`"}]}`)
	n.Do("POST "+topic+"/payloads", "{}").Want(200)
	n.Do("POST "+topic+"/payloads", strings.Repeat("{}\n", 100), "Content-Type: application/x-ndjson").Want(413, "defaults")
}

func TestSubjectsAndVersionsHavePages(t *testing.T) {
	n := start(t)
	registerAvro(n, "a%2Fb", `"int"`)
	registerAvro(n, "a%2Fb", `"long"`)
	registerAvro(n, ":.eu:a", `"int"`)
	for list, second := range map[string]string{"/v1/subjects": `[{"subject":":.eu:a"`, "/v1/subjects/a%2Fb/versions": `[{"subject":"a/b","version":2`} {
		var page struct{ Cursor string }
		n.Do("GET "+list+"?limit=1", "").Want(200, `"a/b"`).Into(&page)
		n.Do("GET "+list+"?cursor="+page.Cursor, "").Want(200, second, "}]}")
	}
}

func TestARetryIsEncodedAsItsFirstTry(t *testing.T) {
	t.Parallel()
	nodes := apitest.StartCluster(t, func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	})
	n := furnish(nodes[0])
	n.Do("PATCH /v1/subjects/s.t-value/config", `{"compatibility":"none"}`).Want(204)
	for i, c := range []struct{ query, message, subject, next string }{
		{"", `"json":1`, "s.t-key", `"int"`},
		{"?key_schema_id=1", `"tombstone":true`, "s.t-key", `"long"`},
		{"?key_schema_id=2", `"json":1`, "s.t-value", `"boolean"`},
		{"?key_schema_id=2", `"json":true`, "s.t-value", `"int"`},
		{"?key_schema_id=2", `"json":1`, "s.t-key", ""},
	} {
		send := func(n *apitest.Node, messages int) string {
			var body strings.Builder
			for key := range messages {
				fmt.Fprintf(&body, "{\"key\":\"%d\",%s}\n", key, c.message)
			}
			return n.Do("POST "+topic+"/messages"+c.query, body.String(), "Content-Type: application/x-ndjson", fmt.Sprint("Idempotency-Key: ", i, messages)).Want(200).Body
		}
		first := send(n, 1) + send(n, 20)
		if c.next != "" {
			registerAvro(n, c.subject, c.next)
		} else {
			n.Do("DELETE /v1/subjects/"+c.subject, "").Want(200)
		}
		for at, n := range nodes {
			equal(t, fmt.Sprint("the retry at node ", at, " after ", c), send(n, 1)+send(n, 20), first)
		}
	}
	n.Do("POST "+topic+"/payloads", "true", "Idempotency-Key: new").Want(400, "version 2")

	const keyed = "POST " + topic + "/payloads?key=1&key_schema_id=2"
	n.Do(keyed, "1", "Idempotency-Key: last").Want(200)
	nodes[1].Do("DELETE /v1/subjects/s.t-key?permanent=true", "").Want(200)
	nodes[1].Do(keyed, "1", "Idempotency-Key: last").Want(409, "key_schema_id", "earlier try")
	checkRetriesWithoutTheirVersion(n, nodes[1], nodes[2])
}

func checkRetriesWithoutTheirVersion(first, second, third *apitest.Node) {
	const route, both = "POST " + topic + "/messages", `{"messages":[{"partition":0,"json":1},{"partition":1,"json":1}]}`
	const one = `{"messages":[{"partition":1,"json":true}]}`
	third.Do(route+"?encode=false", one, "Idempotency-Key: half").Want(200) // so that partition 1 refuses its part
	first.Do(route, both, "Idempotency-Key: half").Want(422, "stored for the partitions 0")
	second.Do("DELETE /v1/subjects/s.t-value/versions/2", "").Want(200)
	second.Do("DELETE /v1/subjects/s.t-value/versions/2?permanent=true", "").Want(200)
	second.Do(route, both, "Idempotency-Key: half").Want(504, "version 1")

	first.Do(route, one, "Idempotency-Key: whole").Want(200)
	registerAvro(first, "s.t-value", `"int"`)
	second.Do("DELETE /v1/subjects/s.t-value/versions/1", "").Want(200)
	second.Do("DELETE /v1/subjects/s.t-value/versions/1?permanent=true", "").Want(200)
	second.Do(route, one, "Idempotency-Key: whole").Want(504, "check whether it has taken effect")
}

// Each request here is to the node as the retry of a first try that has reached no partition yet.
func TestAKeyedSendNamesTheSchemaOfItsKeys(t *testing.T) {
	const message = `{"messages":[{"key":"1","json":true}]}`
	n := start(t)
	registerAvro(n, "s.t-key", `"int"`)
	registerAvro(n, "s.t-key", `"long"`)
	registerAvro(n, "s.t-value", `"boolean"`)
	n.Do("POST "+topic+"/messages", message, "Idempotency-Key: a").Want(400, "key_schema_id=2")
	n.Do("POST "+topic+"/payloads?key=1", "true", "Idempotency-Key: a").Want(400, "key_schema_id=2")
	n.Do("POST "+topic+"/messages?key_schema_id=1&encode=false", message).Want(400, "no effect")
	n.Do("POST "+topic+"/messages?key_schema_id=3", message, "Idempotency-Key: a").Want(409, "s.t-key")
	n.Do("POST "+topic+"/messages?key_schema_id=1", message, "Idempotency-Key: a").Want(200)
	n.Do("GET "+topic+"/messages?decode=true", "").Want(200, `"schema":"int","json":1}`)
	n.Do("POST "+topic+"/messages", `{"messages":[{"json":true},{"key_base64":"AAAAAAEC","json":true}]}`, "Idempotency-Key: b").Want(200)
}

func TestATombstoneNeedsTheOneEncodingOfItsKey(t *testing.T) {
	const tombstone = `{"messages":[{"key":"1","tombstone":true}]}`
	n := start(t)
	registerAvro(n, "s.t-key", `"int"`)
	n.Do("POST "+topic+"/messages?key_schema_id=1", tombstone, "Idempotency-Key: k").Want(200)
	registerAvro(n, "s.t-key", `"long"`)
	n.Do("POST "+topic+"/messages?key_schema_id=1", tombstone, "Idempotency-Key: k").Want(200)
	n.Do("POST "+topic+"/messages?encode=true", `{"messages":[{"offset":0,"key":"1","tombstone":true}]}`).Want(400, "several versions")
	n.Do("POST "+topic+"/messages", tombstone).Want(400, "several versions")
	n.Do("POST "+topic+"/messages", `{"messages":[{"key_base64":"AAAAAAEC","tombstone":true}]}`).Want(200)
}

func TestATopicIsEncodedByItsRestoredSchema(t *testing.T) {
	n := start(t)
	registerAvro(n, "other", `"string"`)
	registerAvro(n, ":.restored-1:s.t-value", `"int"`)
	n.Do("POST "+topic+"/payloads?partition=0", "21").Want(200)
	equal(t, "the value", n.Do("GET "+topic+"/partitions/0/messages/0/payload", "").Want(200).Body, "\x00\x00\x00\x00\x01\x2a")
}

func TestARenameKeepsSchemasAndTheirDenials(t *testing.T) {
	n := start(t)
	registerAvro(n, "s.t-value", `"int"`)
	registerAvro(n, "taken.t-value", `"string"`)
	n.Do("PUT /streams/s", `{"name":"taken"}`).Want(400, "no other schemas")
	manager := addUser(t, n, "manager", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}})
	manager.Do("PUT /streams/s", `{"name":"z"}`).Want(204)
	n.Do("POST /v1/topics/z.t/payloads", "true").Want(400, "z.t-value")

	registerAvro(n, "z.t-value.restored", `"long"`)
	manager.Do("GET /v1/subjects/z.t-value.restored/versions", "").Want(200)
	n.Do("POST /v1/acls", `{"acls":[{"principal":"User:manager","operation":"Read","resource":"subject","name":"z.t-value","deny":true}]}`).Want(200)
	manager.Do("GET /v1/subjects/z.t-value.restored/versions", "").Want(403)
	manager.Do("PUT /streams/z", `{"name":"y"}`).Want(403)
}

func TestARenameKeepsADenialThroughEverySuffix(t *testing.T) {
	n := start(t)
	registerAvro(n, ":.c:s.t-value.restored.restored.restored", `"int"`)
	manager := addUser(t, n, "manager", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}})
	n.Do("POST /v1/acls", `{"acls":[{"principal":"User:manager","operation":"Read","resource":"subject","name":"s.t-value","deny":true}]}`).Want(200)
	manager.Do("PUT /streams/s", `{"name":"z"}`).Want(403)
}

func TestANodeThatLagsEncodesAfterItHasCaughtUp(t *testing.T) {
	inRig(t, false, func(r *rig) {
		r.addTopic("u")
		for _, name := range []string{"s.t", "s.u"} { // The registry is unused, and then used.
			path := "/v1/topics/" + name
			refreshes := 0
			r.node.OnFresh = func() { refreshes++ }
			r.do("POST "+path+"/payloads", "1")
			r.node.OnFresh = nil
			equal(r.T, "fresh reads for a send to a topic without a schema", refreshes, 1)
			r.node.Stale.Store(true)
			refused := r.open("POST "+path+"/payloads", "2")
			refused.Body.Close()
			equal(r.T, "status while the node lags", refused.StatusCode, 503)
			r.do("GET "+path+"/schemas", "", "transient_not_accepted")
			var sending sync.WaitGroup
			sending.Go(func() { r.do("POST "+path+"/payloads", "3") })
			synctest.Wait()
			r.node.Stale.Store(false) // No time passes until the schema is there.
			r.do("POST /v1/subjects/"+name+"-value/versions", `{"schema":"\"int\""}`)
			sending.Wait()
			equal(r.T, name, r.do("GET "+path+"/partitions/0/messages/1/payload", ""), "\x00\x00\x00\x00\x01\x06")
		}
	})
}

func TestANodeThatDoesNotKnowThatItLagsEncodes(t *testing.T) {
	inRig(t, false, func(r *rig) {
		r.node.OnFresh = func() {
			r.node.OnFresh = nil
			r.do("POST /v1/subjects/s.t-value/versions", `{"schema":"\"int\""}`)
		}
		r.do("POST /v1/topics/s.t/payloads", "3")
		equal(r.T, "payload", r.do("GET /v1/topics/s.t/partitions/0/messages/0/payload", ""), "\x00\x00\x00\x00\x01\x06")
	})
}

func TestARecreatedTopicWithALongNameIsEncodedByItsOwnSubject(t *testing.T) {
	inRig(t, false, func(r *rig) {
		name := strings.Repeat("n", topicname.Max)
		path := "/v1/topics/s." + name
		create := func(avroType string) {
			r.addTopic(name)
			topic, _ := r.node.View().Topic(streamID, galgo.NamedID(name))
			full := topicname.Of("s", name, topicname.NewID(topic.CreatedAt, topic.Stream, topic.ID))
			r.do("POST /v1/subjects/"+full+"-value/versions", `{"schema":"\"`+avroType+`\""}`)
		}
		create("int")
		r.node.OnFresh = func() {
			r.node.OnFresh = nil
			r.do("DELETE "+path, "")
			create("long")
		}
		r.do("POST "+path+"/payloads", "3")
		equal(r.T, "payload", r.do("GET "+path+"/partitions/0/messages/0/payload", ""), "\x00\x00\x00\x00\x02\x06")
	})
}
