package httpintegration

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/message/codec"
)

func TestPayloadsAreStoredAsTheyAreSent(t *testing.T) {
	n := start(t)
	const post, get = "POST " + topic + "/payloads?partition=1", "GET " + topic + "/partitions/1/messages/"
	n.Do(post+"&header=n:int64=-9007199254740993&header=a=b=c", "{\"b\": 1.50, \"a\":12345678901234567890}\n").Want(200, `"partition":1,"offset":0,"count":1`)
	n.Do(get+"0", "").Want(200, `"json":{"b": 1.50, "a":12345678901234567890}}`, `{"key":"n","type":"int64","value":"-9007199254740993"},{"key":"a","type":"string","value":"b=c"}`)
	n.Do(post, "\ufeff{\"a\":1}\r\n\r\n  [2]\r\n3", lines).Want(200, `"offset":1,"count":3`)
	equal(t, "lines", readAll(n, "partition=1&offset=1"), `{"a":1} [2] 3`)
	n.Do(post, "<script>ü</script>", "Content-Type: text/html").Want(200)
	n.Do(get+"4?preview=9", "").Want(200, `"size":19,"truncated":true,"text":"<script>"`)
	n.Do(get+"4?encoding=base64&preview=3", "").Want(200, `"base64":"PHNj"`)
	a := n.Do(get+"4/payload", "").Want(200)
	equal(t, "download", a.Body+a.Header.Get("Content-Type")+a.Header.Get("Content-Disposition"), `<script>ü</script>application/octet-streamattachment; filename="message-1-4.bin"`)
	n.Do(get+"5", "").Want(404, "message_not_found")
	for _, key := range []string{"a", "b", "c", "d"} {
		want := fmt.Sprint(`[{"partition":`, galgo.KeyHashKafka.Partition([]byte(key), 3))
		n.Do("POST "+topic+"/payloads?key="+key, "1").Want(200, want)
		n.Do("POST "+topic+"/messages", `{"messages":[{"json":1},{"text":"x","key":"`+key+`"}]}`).Want(200, want, `"count":2}]`)
	}
}

func TestWhatIsReadCanBeSentAgain(t *testing.T) {
	n := start(t)
	c := n.Client()
	var sent []galgo.Message
	for i, p := range []string{"", "null", " 1", "1 ", `"a"`, "{\n}", "{}{}", "a\r\nb", "\x00\xff", "\ufeff{}", `"\ud800"`, "\"\xff\"", `{"a": "\u00fc"}`, "1e999", "007", strings.Repeat("[", 99) + strings.Repeat("]", 99)} {
		kind := galgo.ValueKind(i + 1)
		v := galgo.Value{Kind: kind, Data: slices.Repeat([]byte{0x81}, max(kind.Width(), 1))}
		sent = append(sent, galgo.Message{ID: galgo.MessageID{15: byte(255 - i)}, Payload: []byte(p), UserHeaders: codec.AppendField(codec.AppendField(nil, v), v)})
	}
	_, err := c.SendMessages(t.Context(), streamID, topicID, galgo.ToPartition(2), sent)
	must(t, err)
	for name, kind := range map[string]string{"json": "application/json", "ndjson": "application/x-ndjson"} {
		createTopic(n, name, 3)
		body := n.Do("GET "+topic+"/messages", "", "Accept: "+kind).Want(200, `"text":"[[[`, `"text":"\"\\ud800`).Body
		n.Do("POST /v1/streams/s/topics/"+name+"/messages", body, "Content-Type: "+kind).Want(200)
		b, err := c.Poll(t.Context(), client.PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: groupID}, Stream: streamID, Topic: galgo.NamedID(name), Partition: 2, Strategy: galgo.FromFirst(), Count: 100,
		})
		must(t, err)
		equal(t, "count", b.Len(), len(sent))
		for m := range b.Messages() {
			want := sent[m.Offset]
			equal(t, name, fmt.Sprintf("%x %q %x", m.ID, m.Payload, m.UserHeaders), fmt.Sprintf("%x %q %x", want.ID, want.Payload, want.UserHeaders))
		}
	}
	n.Do("POST "+topic+"/messages", n.Do("GET "+topic+"/messages?preview=2", "").Body).Want(400, "without preview")
}

func TestBadSendsNameTheirCauseAndStoreNothing(t *testing.T) {
	n := start(t)
	for line, want := range map[string]string{
		`{"tombstone":true}`:                                   "needs a key",
		`{"tombstone":false,"key":"k"}`:                        "exactly one of",
		`{"tombstone":"true","key":"k"}`:                       "true or false",
		`{"tombstone":true,"key":"k","json":null}`:             "no payload",
		`{"tombstone":true,"key":"k","headers_base64":"AA=="}`: "must be a list",
		`{"order":1}`:                          "/payloads",
		`{}`:                                   "exactly one of",
		`[]`:                                   "not an object",
		`{"text":"a"}{"text":"b"}`:             "--data-binary",
		`{"text":"a","json":1}`:                "exactly one of",
		`{"text":1}`:                           "want a string",
		`{"base64":"a"}`:                       "padding",
		"\xff\xfe{\x00":                        "UTF-16",
		`{"json":1,"key":""}`:                  "0 bytes",
		`{"json":1,"partition":1.5}`:           "whole number",
		`{"json":1,"id":"x"}`:                  "decimal",
		`{"json":1,"headers":{}}`:              "want a list",
		`{"json":1,"headers":[{"kye":1}]}`:     "kye",
		`{"json":1,"key":"a","key_base64":""}`: "only one of",
		`{"json":1,"headers":[{"key":"a"}]}`:   "may be null",
		`{"json":1,"headers":[{"key":"a","type":"int8","value":128}]}`:   "not a valid int8",
		`{"json":1,"headers":[{"key":"a","type":"uint128","value":-1}]}`: "not a valid uint128",
	} {
		n.Do("POST "+topic+"/messages", "{\"text\":\"good\"}\n\n"+line, lines).Want(400, "line 3: ", want)
	}
	n.Do("POST "+topic+"/messages", `{"messages":[{"json":1,"partition":0},{"json":1,"partition":3}]}`).Want(404, `partition \"3\" does not exist`)
	n.Do("POST "+topic+"/messages", "hello", plain).Want(415, "/payloads")
	n.Do("POST "+topic+"/payloads", strings.Repeat("1\n", 10_001), lines).Want(413, "10000")
	n.Do("POST "+topic+"/payloads", "", plain).Want(400, "no message")
	n.Do("POST "+topic+"/payloads?header=a:int=1", "1").Want(400, "no type")
	n.Do("GET "+topic, "").Want(200, `"group_count":1,"message_count":0`)
}

// Sizes differ widely, so that windows are guessed wrong, and one message is longer than a round.
func TestPartitionsAreMergedByTimeInBothDirections(t *testing.T) {
	n := start(t)
	c, random := n.Client(), rand.New(rand.NewPCG(1, 2))
	var all []string
	for i := range 40 {
		var messages []galgo.Message
		for range 1 + random.IntN(9) {
			all = append(all, fmt.Sprintf("m%03d", len(all)))
			size := []int{0, 0, 0, 0, 900, 120_000}[random.IntN(6)]
			if len(all) == 77 {
				size = 2_500_000
			}
			messages = append(messages, galgo.Message{Payload: []byte(all[len(all)-1] + strings.Repeat(".", size))})
		}
		_, err := c.SendMessages(t.Context(), streamID, topicID, galgo.ToPartition(uint32(i*i/3%3)), messages)
		must(t, err)
	}
	feed := listen(t, n.Open("GET "+topic+"/events?from=start&preview=4", ""))
	for _, text := range all {
		feed.want("message", text)
	}
	for _, order := range []string{"oldest", "newest"} {
		for _, query := range []string{"limit=7", "limit=1000", "limit=50&contains=M"} {
			equal(t, order+" "+query, readAll(n, "preview=4&order="+order+"&"+query), strings.Join(all, " "))
		}
		slices.Reverse(all)
	}
}

func TestWhereAReadBegins(t *testing.T) {
	n := start(t)
	for i, text := range strings.Fields("a b c d e") {
		send(n, i%2, text)
	}
	c, err := time.Parse(time.RFC3339, read(n, "").Messages[2].Time)
	must(t, err)
	at := "time=" + c.In(time.FixedZone("", 7200)).Format(time.RFC3339Nano) // with a + that is not escaped
	for query, want := range map[string]string{
		"from=end": "", "order=newest&from=start": "", "partition=1": "b d", "offset=1": "c d e", "offset=9": "",
		"offset=1&partition=0&order=newest": "c a", "offset=9&order=newest": "e d c b a",
		at: "c d e", at + "&order=newest": "c b a", "time=1h+ago": "a b c d e", "time=2999-01-01": "",
	} {
		equal(t, query, readAll(n, query), want)
	}
	newest := read(n, "order=newest&limit=2")
	equal(t, "remaining", newest.Remaining, 3)
	send(n, 2, "f")
	equal(t, "after the newest", readAll(n, "cursor="+newest.Start), "f")
	equal(t, "one partition of a cursor", readAll(n, "partition=1&cursor="+newest.Cursor), "d")
	createTopic(n, "other", 3)
	n.Do("GET /v1/streams/s/topics/other/messages?cursor="+newest.Cursor, "").Want(400, "does not belong to topic")
	n.Do("GET "+topic+"/messages?cursor="+newest.Cursor[:12], "").Want(400, "truncated")
	n.Do("GET "+topic+"/messages?offset=1&time=now", "").Want(400, "only one of")
	n.Do("GET "+topic+"/messages?partition=3", "").Want(404, `partition \"3\"`)
}

func TestSearch(t *testing.T) {
	n := start(t)
	const a, b = `{"who": {"id": 7, "name": "M\u00fcller"}, "paid": true}`, `{"items": [{"sku": "x"}, {"sku": "y"}], "who.id": "70"}`
	send(n, 0, a, `{"who": {"id": }`)
	send(n, 1, b)
	n.Do("POST "+topic+"/payloads?header=Trace:uint32=4711", "c", plain).Want(200)
	for query, want := range map[string]string{
		"contains=" + url.QueryEscape("MÜLL"): a, "contains=471": "c", "contains=trace": "c", "header=Trace=4711": "c", "header=Trace=471": "",
		"field=who.id=7": a, "field=who.id=70": b, "field=id=7": "", "field=items.sku=y": b, "field=who.name=M%C3%BCller": a,
		"field=who.id=7&field=paid=true": a, "field=who.id=7&contains=sku": "",
	} {
		equal(t, query, readAll(n, query), want)
	}
	p := read(n, "contains=sku&limit=1")
	equal(t, "progress", fmt.Sprint(p.Scanned, p.Remaining), "3 1")
}
