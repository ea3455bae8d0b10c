package httpintegration

import (
	"strings"
	"testing"

	"galgo/internal/protocol/httpapi/apitest"
)

func TestACopyKeepsItsMeaningOrIsRefused(t *testing.T) {
	const (
		amountFirst  = `{"type":"record","name":"Payment","fields":[{"name":"amount","type":"long"},{"name":"account","type":"long"}]}`
		accountFirst = `{"type":"record","name":"Payment","fields":[{"name":"account","type":"long"},{"name":"amount","type":"long"}]}`
		send, read   = "POST " + topic + "/messages", "GET " + topic + "/messages"
	)
	there, here := start(t), furnish(apitest.Start(t))
	registerAvro(there, "s.t-value", amountFirst)
	there.Do("POST "+topic+"/payloads?partition=0", `{"amount":5,"account":77}`).Want(200)
	decoded, raw := there.Do(read+"?decode=true", "").Want(200).Body, there.Do(read, "").Want(200).Body

	here.Do(send, decoded).Want(409, "messages[0]", "here it would not be")
	here.Do(send, raw).Want(409, "here it would not be", "galgo schema show --id 1", "if another, the id is taken") // Any schema may get the id later.
	registerAvro(here, "s.t-value", accountFirst)
	for _, query := range []string{"", "?encode=false", "?encode=true", "?without=denials"} {
		here.Do(send+query, decoded).Want(409, `here it would be read as Payment {\"account\":5,\"amount\":77}`)
		here.Do(send+query, raw).Want(409, "schema id 1 is another schema")
		here.Do(send+query, `{"messages":[{"offset":0,"base64":"AAAAAAECAg=="}]}`).Want(409, "does not say what its schema id 1 has meant", "decode=true")
	}
	here.Do(send, strings.Replace(decoded, `"offset":0,`, "", 1)).Want(409, "another schema")
	here.Do(send+"?without=schema", raw).Want(400, "want schemas")
	here.Do(read, "").Want(200, `"messages":[]`)

	here.Do(send+"?without=schemas", decoded).Want(200)
	here.Do(send, `{"messages":[{"base64":"AAAAAAECAg=="}]}`).Want(200) // A producer has encoded it for this cluster.
	here.Do(send+"?encode=true", `{"messages":[{"offset":0,"json":{"account":1,"amount":2}}]}`).Want(200)
	there.Do(send, decoded).Want(200)
	there.Do(send, raw).Want(200)

	registerAvro(there, "s.t-key", `"long"`)
	registerAvro(here, "s.t-key", `"string"`)
	const keyed = `{"messages":[{"offset":0,"key_base64":"AAAAAAIA","text":"v","decoded_key":{"format":"avro","schema":"long","json":0}}]}`
	there.Do(send, keyed).Want(200)
	here.Do(send, keyed).Want(409, "schema id 2 is another schema")
	here.Do(send+"?key=new", keyed).Want(200)
}

func TestAPageSaysWhichSchemasItHas(t *testing.T) {
	const send, read = "POST " + topic + "/messages", "GET " + topic + "/messages"
	there, here := start(t), furnish(apitest.Start(t))
	registerAvro(there, "s.t-key", `"string"`)
	registerAvro(there, "s.t-value", `"long"`)
	there.Do(send, `{"messages":[{"partition":0,"key":"k","json":5},{"partition":0,"base64":"AAAAAAL/"}]}`).Want(200) // The second does not fit.
	raw := there.Do(read, "").Want(200, `"key_schema_sum":"`, `"schema_sum":"`).Body
	decoded := there.Do(read+"?decode=true", "").Want(200, `"error"`).Body
	here.Do(send, raw).Want(409, "the key was read", "s.t-key")
	registerAvro(here, "s.t-key", `"string"`)
	registerAvro(here, "s.t-value", `"long"`)
	here.Do(send, raw).Want(200)
	here.Do(send, decoded).Want(200)

	there.Do(send, `{"messages":[{"partition":0,"base64":"AAAAAAcC"}]}`).Want(200)
	here.Do(send, there.Do(read+"?decode=true", "").Want(200, `"schema_sum":"unknown"`).Body).Want(409, "messages[2]", "leave that message out")
}

func TestASendTakesNumbersThatLookLikeIDs(t *testing.T) {
	const (
		send   = "POST " + topic + "/messages"
		export = `{"galgo_export_schema":{"id":1,"subject":"s.other-value","version":1,"sha256":"ab"}}` + "\n" + `{"offset":0,"base64":"AAAAAAEC"}`
		kind   = "Content-Type: application/x-ndjson"
	)
	n := start(t)
	registerAvro(n, "s.other-value", `"long"`)
	n.Do(send, export, kind).Want(200)
	n.Do(send, n.Do("GET "+topic+"/messages", "").Want(200).Body).Want(200)
	registerAvro(n, "s.t-value", `"long"`)
	n.Do(send, export, kind).Want(409, "without=schemas")
}

func TestASendTakesNoExportThatDependsOnItsTopic(t *testing.T) {
	n := start(t)
	for needs, marker := range map[string]string{
		"schemas":   `{"galgo_export_schema":{"id":1}}`,
		"denials":   `{"galgo_export":{"denied_readers":["User:eve"]}}`,
		"protected": `{"galgo_export":{"protected":true}}`,
		"order":     `{"galgo_export":{"hidden_keys":true}}`,
	} {
		body, kind := marker+"\n"+`{"offset":0,"text":"v"}`, "Content-Type: application/x-ndjson"
		n.Do("POST "+topic+"/messages", body, kind).Want(409, "galgo topic import", "without="+needs)
		n.Do("POST "+topic+"/messages?without="+needs, body, kind).Want(200)
	}
}
