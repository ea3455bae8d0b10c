package httpintegration

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/httpapi/apitest"
)

const (
	messages = iggyTopic + "/messages"
	offsets  = iggyTopic + "/consumer-offsets"
	next     = messages + "?kind=next&auto_commit=true&count=1"
)

func sendBody(kind, value string, payloads ...string) string {
	var all []map[string][]byte
	for _, p := range payloads {
		all = append(all, map[string][]byte{"payload": []byte(p)})
	}
	text, _ := json.Marshal(map[string]any{"partitioning": map[string]any{"kind": kind, "value": []byte(value)}, "messages": all})
	return string(text)
}

func toFirst(payloads ...string) string {
	return sendBody("partition_id", "\x00\x00\x00\x00", payloads...)
}

type message struct {
	Header      map[string]json.Number
	Payload     []byte
	UserHeaders json.RawMessage `json:"user_headers"`
}

func poll(n *apitest.Node, path string, headers ...string) []message {
	var out struct{ Messages []message }
	n.Do("GET "+path, "", headers...).Want(200).Into(&out)
	return out.Messages
}

func wantPayloads(t *testing.T, polled []message, want string) {
	t.Helper()
	got := ""
	for _, m := range polled {
		got += string(m.Payload)
	}
	if got != want {
		t.Errorf("payloads %q, want %q", got, want)
	}
}

func TestSendAndPoll(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST "+messages+"?ack=none", toFirst("a", "b", "c")).Want(202)
	sent := n.Do("POST "+messages, toFirst("d", "e")).Want(201, `{"confirmations":[{"stream_id":0,"topic_id":0,"partition_id":0,"base_offset":3}]}`)
	all := poll(n, messages)
	if h := all[4].Header; sent.Header.Get("iggy-durability") != "replicated" || len(h) != 8 || h["offset"] != "4" || h["id"] == all[3].Header["id"] {
		t.Errorf("answer %v, header %v", sent.Header, h)
	}
	for query, want := range map[string]string{
		"": "abcde", "value=1&count=3": "bcd", "kind=first&value=3&count=1": "a", "kind=last&count=3": "cde", "value=9": "", "partition_id=1": "", "count=0": "",
		"kind=timestamp&value=" + all[3].Header["timestamp"].String(): "de", "strategy_kind=Offset&strategy_value=4": "e",
	} {
		wantPayloads(t, poll(n, messages+"?"+query), want)
	}
	n.Do("HEAD "+next, "").Want(200)
	for _, want := range []string{"abc", "de", ""} {
		wantPayloads(t, poll(n, messages+"?strategy_kind=Next&strategy_value=0&count=3&auto_commit=true"), want)
	}
	for _, key := range []string{"a", "b", "c", "d"} {
		n.Do("POST "+messages, sendBody("messages_key", key, "x")).Want(201, fmt.Sprint(`"partition_id":`, galgo.KeyPartition([]byte(key), 2)))
	}
	n.Do("POST "+messages, sendBody("balanced", "", "x")).Want(201, `"partition_id":0`)
	n.Do("POST "+messages, sendBody("balanced", "", "x")).Want(201, `"partition_id":1`)
	n.Do("POST "+messages, sendBody("partition_id", "\x05\x00\x00\x00", "x")).Want(404, `"id":3007`, "partition_id 5")
	n.Do("GET "+messages+"/flush/0/true", "").Want(200)
	n.Do("GET "+messages+"/flush/0/fsync=true?partition_id=0&fsync=true", "").Want(200)
	n.Do("GET "+messages+"/flush/2/true", "").Want(404)
}

func TestOffsets(t *testing.T) {
	n := withTopic(apitest.Start(t))
	n.Do("POST "+messages, toFirst("a", "b", "c")).Want(201)
	for _, consumer := range []string{`7`, `"7"`, `"reader"`} {
		name := strings.Trim(consumer, `"`)
		n.Do("PUT "+offsets, `{"consumer_id":`+consumer+`,"partition_id":null,"offset":1}`).Want(204)
		n.Do("GET "+offsets+"?consumer_id="+name, "").Want(200, `{"partition_id":0,"current_offset":2,"stored_offset":1}`)
		n.Do("GET "+offsets+"?partition_id=1&consumer_id="+name, "").Want(404, `"id":3021`, name)
		wantPayloads(t, poll(n, messages+"?kind=next&consumer_id="+name), "c")
		n.Do("DELETE "+offsets+"/"+name, "").Want(204)
		n.Do("DELETE "+offsets+"/"+name, "").Want(404)
	}
	n.Do("PUT "+offsets, `{"offset":3}`).Want(400, `"field":"offset"`)
}

func TestHeadersInTheFormOfEachClient(t *testing.T) {
	n := withTopic(apitest.Start(t))
	headers := []galgo.Header{{Key: galgo.Uint8Value(7), Value: galgo.Uint8Value(7)}}
	listed, named := []string{`{"key":{"kind":"uint8","value":"Bw=="},"value":{"kind":"uint8","value":"Bw=="}}`}, []string{}
	for kind := galgo.KindRaw; kind.Known(); kind++ {
		h := galgo.Header{Key: galgo.StringValue(kind.String()), Value: galgo.Value{Kind: kind, Data: bytes.Repeat([]byte{1}, max(kind.Width(), 1))}}
		value := fmt.Sprintf(`{"kind":%q,"value":%q}`, kind, base64.StdEncoding.EncodeToString(h.Value.Data))
		headers, named = append(headers, h), append(named, fmt.Sprintf("%q:%s", kind, value))
		listed = append(listed, fmt.Sprintf(`{"key":{"kind":"string","value":%q},"value":%s}`, base64.StdEncoding.EncodeToString(h.Key.Data), value))
	}
	typed, _ := client.EncodeHeaders(headers...)
	sent := []galgo.Message{{Payload: []byte("a")}, {Payload: []byte("b"), UserHeaders: typed}, {Payload: []byte("c"), UserHeaders: []byte("key")}}
	if _, err := n.Client().SendMessages(t.Context(), galgo.NamedID("s"), galgo.NamedID("t"), galgo.ToPartition(0), sent); err != nil {
		t.Fatal(err)
	}
	asList, asMap := "["+strings.Join(listed, ",")+"]", "{"+strings.Join(named, ",")+"}"
	for _, c := range []struct{ version, context, typed, encrypted string }{
		{"0.8.0", "", asMap, ""}, {"0.6.30", "java-sdk", asMap, ""}, {"0.9.0", "", asList, ""}, {"iggy-java-sdk/0.8.0", "any", asList, ""},
		{"0.8.0", "csharp-sdk", asList, `"a2V5"`}, {"0.11.0", "", asList, `"a2V5"`},
	} {
		var login struct {
			AccessToken struct{ Token string } `json:"access_token"`
		}
		n.Do("POST /users/login", fmt.Sprintf(`{"username":"iggy","password":"iggy","version":%q,"context":%q}`, c.version, c.context)).Want(200).Into(&login)
		got := poll(n.With(login.AccessToken.Token), messages)
		for i, want := range []string{"", c.typed, c.encrypted} {
			if string(got[i].UserHeaders) != want || (got[i].Header["user_headers_length"] == "0") != (want == "") {
				t.Errorf("%s %s, message %d: %v %s, want %s", c.version, c.context, i, got[i].Header, got[i].UserHeaders, want)
			}
		}
	}
}

func TestRetriesWithAKeyRunOnce(t *testing.T) {
	nodes := apitest.StartCluster(t)
	withTopic(nodes[0]).Do("POST "+messages, toFirst("a", "b"), "Idempotency-Key: send").Want(201)
	nodes[0].Stop()
	n := nodes[1]
	n.Do("POST "+messages, toFirst("a", "b"), "Idempotency-Key: send").Want(201, `"base_offset":0`)
	n.Do("POST "+messages, toFirst("c")).Want(201, `"base_offset":2`)
	n.Do("POST "+messages, toFirst("c")).Want(201, `"base_offset":3`)
	wantPayloads(t, poll(n, next, "Idempotency-Key: poll"), "a")
	wantPayloads(t, poll(n, next, "Idempotency-Key: poll"), "a")
	wantPayloads(t, poll(n, next), "b")
}

func TestPollWhoseResponseWasCutOffIsServedAgain(t *testing.T) {
	n := withTopic(apitest.Start(t))
	const count = 12 // MiB, which is more than sockets hold
	for range count {
		n.Do("POST "+messages, toFirst(strings.Repeat("x", 1<<20))).Want(201)
	}
	line := "GET " + messages + "?kind=next&auto_commit=true&count=100"
	conn := begin(t, n, line, "")
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	n.Do("GET "+messages+"?kind=next&count=1", "").Want(200, `"offset":0`) // Nothing is committed yet.
	conn.Close()
	for deadline := time.Now().Add(time.Minute); !strings.Contains(n.Do(line, "").Want(200).Body, fmt.Sprint(`"count":`, count)); {
		if time.Now().After(deadline) { // the server notices the close a moment later
			t.Fatal("the messages are not served again")
		}
	}
	n.Do(line, "").Want(200, `"messages":[]`)
}

func TestSendWhoseClientLeftIsStoredOnce(t *testing.T) {
	n := withTopic(apitest.Start(t))
	for try := range 1000 { // until the server sees the end of the connection before it has the outcome
		body := toFirst(fmt.Sprint(try))
		conn := begin(t, n, "POST "+messages, body)
		conn.CloseWrite()
		answer, _ := io.ReadAll(conn)
		conn.Close()
		if bytes.HasPrefix(answer, []byte("HTTP/1.1 504")) {
			n.Do("POST "+messages, body).Want(201, fmt.Sprintf(`"base_offset":%d}`, try))
			n.Do("POST "+messages, body).Want(201, fmt.Sprintf(`"base_offset":%d}`, try+1))
			return
		}
	}
	t.Fatal("no outcome stayed open")
}

// begin sends the same request as Do, over a connection that the test can cut.
func begin(t *testing.T, n *apitest.Node, line, body string) *net.TCPConn {
	conn, err := net.Dial("tcp", strings.TrimPrefix(n.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s",
		line, n.Token, len(body), body)
	return conn.(*net.TCPConn)
}
