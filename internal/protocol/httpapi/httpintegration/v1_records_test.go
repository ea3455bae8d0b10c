package httpintegration

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/record"
)

func TestLongEmptyAndNullHeadersAreSentShownAndFound(t *testing.T) {
	n := start(t)
	long := strings.Repeat("x", 250) + "Boundary" + strings.Repeat("x", 595)
	headers := `"headers":[{"key":"error","type":"string","value":"` + long + `"},{"key":"empty","type":"string","value":""},{"key":"null","type":"string","value":null}]`
	n.Do("POST "+topic+"/messages?partition=0", `{"messages":[{"text":"a",`+headers+`},{"key":"ada","tombstone":true}]}`).Want(200)
	n.Do("POST "+topic+"/payloads?partition=0&header=empty=&header=error="+long, "b", plain).Want(200)
	if body := n.Do("GET "+topic+"/messages", "").Want(200, headers, `"key":"ada","tombstone":true,"text":""`).Body; strings.Contains(body, "galgo.") {
		t.Errorf("a reserved header shows: %s", body)
	}
	for query, want := range map[string]string{"header=error=" + long: "a b", "header=empty=": "a b", "contains=boundary": "a b", "contains=galgo": ""} {
		equal(t, query, readAll(n, query), want)
	}
}

func TestAKeyIsFound(t *testing.T) {
	n := start(t)
	n.Do("POST "+topic+"/messages?partition=0", `{"messages":[{"text":"a","key":"ada"},{"text":"b","key":"adam"},{"text":"c","key_base64":"/wA="},{"text":"d"}]}`).Want(200)
	for query, want := range map[string]string{"key=ada": "a", "header=galgo.key=ada": "a", "contains=ADA": "a b", "key=ff00": "c", "key=%FF%00": "c", "key=": ""} {
		equal(t, query, readAll(n, query), want)
	}
	listen(t, n.Open("GET "+topic+"/events?from=start&key=adam", "")).want("message", `"text":"b"`)
}

func TestSentAtIsKeptOrRefused(t *testing.T) {
	n := start(t)
	times := []string{"2020-01-31T12:00:00.001000Z", "2026-01-31T12:00:00.000001Z", "1969-07-20T20:17:40.000000Z"}
	var body string
	for _, at := range times {
		body += fmt.Sprintf(`{"text":"a","key":"k","partition":0,"sent_at":%q}`+"\n", at)
	}
	n.Do("POST "+topic+"/messages", body, lines).Want(200)
	for offset, at := range times {
		n.Do(fmt.Sprint("GET ", topic, "/partitions/0/messages/", offset), "").Want(200, `"sent_at":"`+at+`"`, `"key":"k","text":"a"`)
	}
	n.Do("POST "+topic+"/messages", `{"text":"a","sent_at":"garbage"}`, lines).Want(400, `"field":"sent_at"`, "with its zone")
	n.Do("POST "+topic+"/messages", `{"text":"a","headers_base64":"AA==","sent_at":"2020-01-31T12:00:00Z"}`+"\n"+`{"text":"b"}`, lines).Want(400, "71 minutes")
}

func TestIndentedJSONIsJSONAndKeepsItsBytes(t *testing.T) {
	n := start(t)
	const indented = "{\n  \"a\": [1, \"b c\"]\n}"
	n.Do("POST "+topic+"/payloads?partition=0", indented).Want(200)
	page := n.Do("GET "+topic+"/messages", "").Want(200, `"json":{"a":[1,"b c"]},"text":"{\n`).Body
	n.Do("POST "+topic+"/messages", page).Want(200)
	equal(t, "copy", n.Do("GET "+topic+"/partitions/0/messages/1/payload", "").Want(200).Body, indented)
}

func TestAnExportOfTheCommandsIsSent(t *testing.T) {
	n := start(t)
	n.Do("POST "+topic+"/messages", `{"galgo_export":{"version":1}}
{"partition_id":2,"offset":0,"timestamp":"2026-12-25T05:14:36.309272Z","origin_timestamp":"-","id":"00000000000000000000000000000010","length":1,"payload":{"text":"a"}}
{"galgo_export_end":true}`, lines).Want(200, `"partition":2,"offset":0,"count":1`)
	n.Do("GET "+topic+"/messages", "").Want(200, `"id":"16","placeholders":["sent_at"]`)
}

func TestAPageOfAnEarlierReleaseIsSent(t *testing.T) {
	n := start(t)
	n.Do("POST "+topic+"/messages?partition=0", `{"key":"k","text":"","headers":[{"key":"galgo.name.1","type":"string","value":"e"},`+
		`{"key":"galgo.data.2","type":"int32","value":"0"},{"key":"galgo.null","type":"bool","value":"true"}]}`, lines).Want(200)
	m, _, err := record.Encode(nil, &galgo.Record{Key: []byte("k"), Tombstone: true, Headers: []galgo.RecordHeader{{Name: "e", Value: []byte{}}}})
	must(t, err)
	_, err = n.Client().SendMessages(t.Context(), streamID, topicID, galgo.ToPartition(0), []galgo.Message{m})
	must(t, err)
	page := n.Do("GET "+topic+"/messages?header=galgo.null=true", "").Want(200).Body
	equal(t, page, strings.Count(page, `"key":"k","tombstone":true,"headers":[{"key":"e","type":"string","value":""}]`), 2)
}

func TestTheFullNameOfATopicIsAPath(t *testing.T) {
	n := start(t)
	n.Do("POST /v1/topics/s.t/payloads?partition=1", "1").Want(200)
	n.Do("GET /v1/topics/s.t/messages", "").Want(200, `"json":1`)
	n.Do("GET /v1/topics/s.t/partitions/1/messages/0/payload", "").Want(200, "1")
	n.Do("GET /v1/topics/s.t/groups/g", "").Want(200)
	n.Do("GET /v1/topics/s.u/messages", "").Want(404, `topic \"u\"`)
	n.Do("GET /v1/topics/_x.00/messages", "").Want(404, "STREAM.TOPIC")
	addUser(t, n, "nobody", nil).Do("GET /v1/topics/s.t/messages", "").Want(403)

	long := strings.Repeat("ü", 100) // too long for a full name, which is then made of the id
	createTopic(n, long, 1)
	ref, err := n.Client().FindTopicIn(t.Context(), streamID, galgo.NamedID(long))
	must(t, err)
	n.Do("POST /v1/topics/"+ref.Name+"/payloads", "2").Want(200)
	n.Do("GET /v1/streams/s/topics/"+url.PathEscape(long)+"/messages", "").Want(200, `"json":2`)
}
