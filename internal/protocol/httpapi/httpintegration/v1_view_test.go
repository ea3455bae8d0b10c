package httpintegration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"galgo/internal/config"
)

const decodedCustomer = `"decoded":{"format":"avro","schema":"Customer","json":{"id":21,"name":"Ada"}}`

func TestReadsDecodeWithTheRegistry(t *testing.T) {
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/schemas/ids/1" {
			http.NotFound(w, r)
			return
		}
		fmt.Fprintf(w, `{"schema":%q}`, `{"type":"record","name":"Customer","fields":[{"name":"id","type":"long"},{"name":"name","type":"string"}]}`)
	}))
	t.Cleanup(registry.Close)
	n := start(t, func(c *config.Config) { c.Schemas.Registry.URL = registry.URL })
	for _, value := range []string{"\x00\x00\x00\x00\x01\x2a\x06Ada", "\x00\x00\x00\x00\x02\x2a", "\x08\x07", "text"} {
		n.Do("POST "+topic+"/payloads?partition=0", value, "Content-Type: application/octet-stream").Want(200)
	}
	messages := "GET " + topic + "/messages?"
	eventually(n, messages+"decode=true", decodedCustomer).Want(200, `"undecoded":1`, `"text":"text"}`,
		`"decoded":{"format":"unknown","error":"schema id 2: the schema registry has no such schema"}`, `"decoded":{"format":"protobuf","json":{"1":7}}`)
	n.Do("GET "+topic+"/partitions/0/messages/0?decode=true", "").Want(200, decodedCustomer)
	n.Do(messages+"decode=true&preview=2", "").Want(200, `"schema":"Customer","truncated":true}`)
	n.Do(messages+"decode=yes", "").Want(400, "true or false")
	equal(t, "decoded without being asked", strings.Contains(n.Do(messages, "").Want(200).Body, "decoded"), false)
	for query, want := range map[string]int{"field=id=21": 0, "decode=true&field=id=21": 1, "decode=true&contains=NAME": 1, "decode=true&field=id=22": 0} {
		equal(t, query, len(read(n, query).Messages), want)
	}
	listen(t, n.Open("GET "+topic+"/events?offset=0&partition=0&decode=true&field=id=21", "")).want("message", decodedCustomer)
	n.Do("POST /mcp", `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"search_messages","arguments":{"topic":"s.t","field":["id=21"]}}}`,
		"Content-Type: application/json", "Accept: application/json, text/event-stream").Want(200, `\"name\":\"Ada\"`)

	n.Do("POST "+topic+"/messages", n.Do(messages+"decode=true&format=ndjson&limit=1", "").Want(200, decodedCustomer).Body, lines).Want(200)
	equal(t, "payload that was sent back", n.Do("GET "+topic+"/partitions/0/messages/4/payload", "").Want(200).Body, "\x00\x00\x00\x00\x01\x2a\x06Ada")
}

func TestReadsDecodeWithAFile(t *testing.T) {
	n := start(t, func(c *config.Config) {
		c.Schemas.Files = []string{"s.t=../../../message/payload/testdata/shop/order.proto#Refund"}
	})
	n.Do("POST "+topic+"/payloads", "\x08\x07", "Content-Type: application/octet-stream").Want(200)
	n.Do("GET /v1/topics/s.t/messages?decode=true", "").Want(200, `"decoded":{"format":"protobuf","schema":"shop.Refund","json":{"order_id":7}}`)
}
