package httpintegration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

// balancer takes each request to the next node.
type balancer struct {
	nodes []*apitest.Node
	turn  atomic.Int32
}

func (b *balancer) RoundTrip(r *http.Request) (*http.Response, error) {
	n := b.nodes[int(b.turn.Add(1))%len(b.nodes)]
	r = r.Clone(r.Context())
	r.URL.Host = strings.TrimPrefix(n.URL, "http://")
	r.Header.Set("Authorization", "Bearer "+n.Token)
	return http.DefaultTransport.RoundTrip(r)
}

type assistant struct {
	*sdk.ClientSession
	t *testing.T
}

const (
	maySend  = "?allow_send=true"
	mcpTopic = `"stream": "s", "topic": "t"`
)

func connect(t *testing.T, query string, nodes ...*apitest.Node) assistant {
	s, err := sdk.NewClient(&sdk.Implementation{Name: "test"}, nil).Connect(t.Context(),
		&sdk.StreamableClientTransport{Endpoint: nodes[0].URL + "/mcp" + query, HTTPClient: &http.Client{Transport: &balancer{nodes: nodes}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return assistant{s, t}
}

func (a assistant) call(fails bool, tool, members string, texts []string) string {
	a.t.Helper()
	result, err := a.CallTool(a.t.Context(), &sdk.CallToolParams{Name: tool, Arguments: json.RawMessage("{" + members + "}")})
	if err != nil {
		a.t.Fatalf("%s: %v", tool, err)
	}
	got := result.Content[0].(*sdk.TextContent).Text
	ok := result.IsError == fails && len(got) <= 32<<10
	for _, text := range texts {
		ok = ok && strings.Contains(got, text)
	}
	if !ok {
		a.t.Fatalf("%s %.200s: error %v, %d bytes: %.1000s\nwant %q", tool, members, result.IsError, len(got), got, texts)
	}
	return got
}

func (a assistant) want(tool, members string, texts ...string) string {
	a.t.Helper()
	return a.call(false, tool, members, texts)
}

func (a assistant) refused(tool, members string, texts ...string) string {
	a.t.Helper()
	return a.call(true, tool, members, texts)
}

func furnishForMCP(n *apitest.Node, partitions int) *apitest.Node {
	n.Do("POST /v1/streams", `{"name": "s"}`).Want(201)
	n.Do("POST /v1/streams/s/topics", fmt.Sprintf(`{"name": "t", "partition_count": %d}`, partitions)).Want(201)
	n.Do("POST /v1/streams/s/topics/t/groups", `{"name": "g"}`).Want(201)
	return n
}

func TestMCPEveryToolAtAnyNode(t *testing.T) {
	nodes := apitest.StartCluster(t)
	a := connect(t, maySend, furnishForMCP(nodes[0], 1), nodes[1], nodes[2])
	const payload = `{"z":18446744073709551615,"a":"<b>"}`
	for range nodes {
		a.want("send_messages", mcpTopic+fmt.Sprintf(`, "idempotency_key": "k", "messages": [{"base64": "AP8=", "partition": 0},
			{"text": %q, "key": "x", "headers": [{"key": "n", "type": "uint8", "value": "7"}]}]`, payload), `"offset":0`)
	}
	a.want("get_overview", "", `"quorum":true`)
	a.want("list_streams", `"q": "s", "cursor": "", "limit": 5.0`, `"name":"s"`)
	a.want("list_topics", `"stream": ""`, `"message_count":2`)
	a.want("get_topic", mcpTopic, `"end_offset":2`)
	a.want("read_messages", mcpTopic+`, "order": "newest", "limit": 1`, payload, `"remaining":1`)
	a.want("read_messages", mcpTopic+`, "partition": 0, "offset": 1, "preview": 2`, `"truncated":true`)
	if got := a.want("search_messages", mcpTopic+`, "time": "1h ago", "contains": "<B", "field": ["a=<b>"], "header": ["n=7"]`, payload); strings.Contains(got, "AP8=") {
		t.Error(got)
	}
	a.want("get_message", mcpTopic+`, "partition": 0, "offset": 0`, `"base64":"AP8="`)
	a.want("list_groups", mcpTopic+`, "sort": "lag"`, `"lag":2`)
	a.want("get_group", mcpTopic+`, "group": "g"`, `"lag":2`)
	a.want("list_whole_groups", `"sort": "lag"`, `"state":"empty"`)
	a.want("get_whole_group", `"group": "g"`, `"name":"s.t"`)
}

func TestMCPSendingTakesTheWishAndTheRight(t *testing.T) {
	n := furnishForMCP(apitest.Start(t), 1)
	for query, want := range map[string]string{"": "", "?allow_send=false": "", maySend: "send_messages"} {
		writing := ""
		for tool, err := range connect(t, query, n).Tools(t.Context(), nil) {
			if err != nil {
				t.Fatal(err)
			}
			if !tool.Annotations.ReadOnlyHint {
				writing += tool.Name
			}
		}
		if writing != want {
			t.Errorf("/mcp%s: %q writes, want %q", query, writing, want)
		}
	}
	const one = mcpTopic + `, "messages": [{"text": "a"}]`
	if _, err := connect(t, "", n).CallTool(t.Context(), &sdk.CallToolParams{Name: "send_messages", Arguments: json.RawMessage("{" + one + "}")}); err == nil {
		t.Error("a tool that is not offered was called")
	}
	if _, err := n.Client().CreateUser(t.Context(), client.UserSpec{Name: "ann", Password: "secret"}); err != nil {
		t.Fatal(err)
	}
	ann, root := connect(t, maySend, n.SignIn("ann", "secret")), connect(t, maySend, n)
	ann.refused("send_messages", one, "lacks the permission", "idempotency_key")
	ann.refused("read_messages", mcpTopic, "lacks the permission")
	root.want("send_messages", one, `"offset":0`)
	root.want("send_messages", one, `"offset":1`)

	const keyed = mcpTopic + `, "messages": [{"key": "1", "text": "a"}]`
	registerAvro(n, "s.t-key", `"int"`)
	root.refused("send_messages", keyed, "key_schema_id=1")
	root.want("send_messages", keyed+`, "key_schema_id": 1`, `"offset":2`)
}

func TestMCPArgumentsStayArguments(t *testing.T) {
	n := furnishForMCP(apitest.Start(t), 1)
	a := connect(t, "", n)
	for _, name := range []string{"..", "/", "t/purge?", "{stream}", "ü %2F#", "0"} {
		n.Do("POST /v1/streams/s/topics", fmt.Sprintf(`{"name": %q}`, name)).Want(201)
		a.want("get_topic", fmt.Sprintf(`"stream": "s", "topic": %q`, name), fmt.Sprintf(`"name":%q`, name))
	}
	a.refused("get_topic", `"stream": "s"`, "topic")
	a.refused("get_topic", `"stream": "s", "topic": ""`, "0 bytes")
	a.refused("get_topic", `"stream": "s", "topic": "x"`, `topic "x" does not exist`)
	a.refused("read_messages", mcpTopic+`, "wait": "60s"`, "wait")
	a.refused("read_messages", mcpTopic+`, "limit": 10000`, "limit")
}

func TestMCPLongResponses(t *testing.T) {
	const partitions, messages = 100, 50
	n := furnishForMCP(apitest.Start(t), partitions)
	a := connect(t, "", n)
	omitted := regexp.MustCompile(`"partitions_omitted":(\d+)`).FindStringSubmatch(a.want("get_topic", mcpTopic, "partitions_omitted"))[1]
	shown := strings.Count(a.want("get_topic", mcpTopic), `"partition":`)
	if omitted != fmt.Sprint(partitions-shown) {
		t.Errorf("%d partitions are shown and %s omitted", shown, omitted)
	}
	a.want("get_topic", fmt.Sprint(mcpTopic, `, "first_partition": `, shown), fmt.Sprintf(`[{"partition":%d,`, shown))
	a.want("get_topic", mcpTopic+`, "first_partition": 1000`, `"partitions":[]`)

	const send = "POST /v1/streams/s/topics/t/messages?partition="
	n.Do(send+"0", strings.Repeat(`{"text": "`+strings.Repeat("x", 20_000)+"\"}\n", messages), "Content-Type: application/x-ndjson").Want(200)
	var page struct {
		Messages []struct{ Offset int }
		Cursor   string
	}
	for next := 0; next < messages; {
		got := a.want("read_messages", fmt.Sprintf(`%s, "partition": 0, "limit": 200, "preview": 3000, "cursor": %q`, mcpTopic, page.Cursor), "truncated")
		if err := json.Unmarshal([]byte(got), &page); err != nil {
			t.Fatal(err)
		}
		for _, m := range page.Messages {
			if next++; m.Offset != next-1 {
				t.Fatalf("offset %d, want %d", m.Offset, next-1)
			}
		}
	}

	headers := strings.Repeat(`,{"key": "k", "value": "v"}`, 3000)[1:]
	n.Do(send+"1", `{"messages": [{"text": "a", "headers": [`+headers+`]}, {"text": "b", "headers_base64": "`+strings.Repeat("A", 80_000)+`"}]}`).Want(200)
	a.want("read_messages", mcpTopic+`, "partition": 1`, "headers_omitted", "headers_base64_omitted")
}

func TestMCPWhatTheEndpointRefuses(t *testing.T) {
	n := apitest.Start(t, func(c *config.Config) { c.HTTP.CORS.Origins = []string{"*", "https://app.example"} })
	const accept = "Accept: application/json, text/event-stream"
	const list = `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list_streams"}}`
	for _, header := range []string{"Origin: https://app.example", "Origin: http://localhost:6274", "Host: proxy.example", "Authorization: Basic aWdneTppZ2d5"} {
		n.Do("POST /mcp", list, accept, header).Want(200, `{\"streams\":[]}`)
	}
	n.Do("POST /mcp", list, accept, "Origin: null").Want(403)
	n.Do("POST /mcp", list, accept, "Origin: http://rebound.example", "Host: rebound.example").Want(403, "allowed_origins")
	n.With("").Do("POST /mcp", list, accept, "Origin: https://other.example").Want(403)
	n.With("").Do("POST /mcp", list, accept).Want(401)
	n.Do("GET /mcp", "", accept).Want(405)
	n.Do("POST /mcp?send=1", list, accept).Want(400, "allow_send=true")
	n.Do("POST /mcp", list+strings.Repeat(" ", 256<<10), accept).Want(413)
	n.Do("POST /mcp", `{"jsonrpc": "2.0", "method": "notifications/initialized"}`, accept).Want(202)
	for _, body := range []string{"[]", "[" + strings.Repeat(list+",", 100) + list + "]", "", "null", "{}", strings.Repeat(`{"a":`, 40_000)} {
		n.Do("POST /mcp", body, accept).Want(400, `"jsonrpc":"2.0"`, `"code":-32`)
	}
	n.Do("POST /mcp", "{", accept).Want(400, `"code":-32700`)
	n.Do("POST /mcp", "["+list+"]", accept, "MCP-Protocol-Version: 2025-06-18").Want(400, `"code":-32600`)
}

func TestMCPBatches(t *testing.T) {
	n := apitest.Start(t)
	const accept, version = "Accept: application/json, text/event-stream", "MCP-Protocol-Version: 2025-03-26"
	const notification = `{"jsonrpc": "2.0", "method": "notifications/initialized"}`
	var responses []struct {
		ID            any
		Result, Error map[string]any
	}
	n.Do("POST /mcp", `[{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list_streams"}}, `+notification+
		`, 7, {"jsonrpc": "2.0", "id": "b", "method": "ping"}, {"jsonrpc": "2.0", "id": 3, "method": "nothing"}]`, accept, version).Want(200).Into(&responses)
	if len(responses) != 4 || responses[0].Result == nil || responses[1].Error == nil || responses[2].ID != "b" || responses[3].ID != 3.0 || responses[3].Error == nil {
		t.Errorf("got %+v", responses)
	}
	n.Do("POST /mcp", "["+notification+"]", accept).Want(202)
}
