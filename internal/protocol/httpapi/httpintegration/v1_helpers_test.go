package httpintegration

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

const (
	topic = "/v1/streams/s/topics/t"
	group = topic + "/groups/g"
	lines = "Content-Type: application/x-ndjson"
	plain = "Content-Type: text/plain"
)

var streamID, topicID, groupID = galgo.NamedID("s"), galgo.NamedID("t"), galgo.NamedID("g")

// start runs a node with the topic, which has three partitions, and the group.
func start(t *testing.T, changes ...func(*config.Config)) *apitest.Node {
	t.Parallel()
	return furnish(apitest.Start(t, changes...))
}

func furnish(n *apitest.Node) *apitest.Node {
	n.Do("POST /v1/streams", `{"name":"s"}`).Want(201)
	createTopic(n, "t", 3)
	n.Do("POST "+topic+"/groups", `{"name":"g"}`).Want(201)
	return n
}

func createTopic(n *apitest.Node, name string, partitions int) {
	n.Do("POST /v1/streams/s/topics", fmt.Sprintf(`{"name":%q,"partition_count":%d,"options":{"segment_size":"1 MiB"}}`, name, partitions)).Want(201)
}

func send(n *apitest.Node, partition int, texts ...string) {
	for _, text := range texts {
		n.Do(fmt.Sprint("POST ", topic, "/payloads?partition=", partition), text, plain).Want(200)
	}
}

func addUser(t *testing.T, n *apitest.Node, name string, p *galgo.Permissions) *apitest.Node {
	_, err := n.Client().CreateUser(t.Context(), client.UserSpec{Name: name, Password: "secret", Permissions: p})
	must(t, err)
	return n.SignIn(name, "secret")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %.600s\nwant %.600s", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

// eventually repeats a request until its response has a text.
func eventually(n *apitest.Node, line, text string) apitest.Response {
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if a := n.Do(line, ""); strings.Contains(a.Body, text) || time.Now().After(end) {
			return a.Want(200, text)
		}
	}
}

type page struct {
	Messages []struct {
		Time, Text string
	}
	Cursor             string
	Start              string `json:"start_cursor"`
	Scanned, Remaining int
}

func read(n *apitest.Node, query string) (p page) {
	n.Do("GET "+topic+"/messages?encoding=text&"+query, "").Want(200).Into(&p)
	return p
}

// readAll follows the cursor to the end, and returns the payloads with spaces between them.
func readAll(n *apitest.Node, query string) string {
	var all []string
	for p := read(n, query); ; p = read(n, query+"&cursor="+p.Cursor) {
		for _, m := range p.Messages {
			all = append(all, m.Text)
		}
		if p.Remaining == 0 {
			return strings.Join(all, " ")
		}
	}
}

// events is a client of server-sent events.
type events struct {
	t     *testing.T
	from  *bufio.Reader
	close func() error
	id    string
}

func listen(t *testing.T, answer *http.Response) *events {
	t.Helper()
	patience := time.AfterFunc(3*time.Minute, func() { answer.Body.Close() })
	t.Cleanup(func() { patience.Stop(); answer.Body.Close() })
	if kind := answer.Header.Get("Content-Type"); !strings.HasPrefix(kind, "text/event-stream") {
		t.Fatalf("got %s with %s", answer.Status, kind)
	}
	return &events{t: t, from: bufio.NewReader(answer.Body), close: answer.Body.Close}
}

// next returns the name of an event and its data; ":" for a comment, and "closed".
func (e *events) next() (name, data string) {
	for name = "message"; ; {
		line, err := e.from.ReadString('\n')
		switch field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); {
		case err != nil:
			return "closed", ""
		case field == "":
			return name, data
		case field == ":":
			name = field
		case field == "id":
			e.id = value
		case field == "event":
			name = value
		case field == "data":
			data = value
		}
	}
}

// want skips comments and position events, unless it expects one.
func (e *events) want(name, text string) *events {
	e.t.Helper()
	for {
		switch got, data := e.next(); {
		case got == name && strings.Contains(data, text):
			return e
		case got != ":" && got != "position":
			e.t.Fatalf("got the event %s %.300s, want %s with %s", got, data, name, text)
		}
	}
}
