package mcp

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"galgo/internal/protocol/httpapi"
)

// Tool arguments that are not parameters of /v1.
const (
	firstPartition = "first_partition"
	idempotencyKey = "idempotency_key"
	keySchemaID    = "key_schema_id"
)

// call is a request to the HTTP API. It is a POST if it has a body.
type call struct {
	target    string // path and query
	body, key string
}

func (c call) request(ctx context.Context, base, authorization string) (*http.Request, error) {
	method := http.MethodGet
	if c.body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, base+c.target, strings.NewReader(c.body))
	if err != nil {
		return nil, err
	}
	for name, value := range map[string]string{"Content-Type": "application/json", "Authorization": authorization, "Idempotency-Key": c.key} {
		if value != "" {
			r.Header.Set(name, value)
		}
	}
	return r, nil
}

// api makes a call with the caller's credentials. An error response is returned as an
// *httpapi.Error.
type api func(context.Context, call) (object, error)

func newServer(version string, send bool, do api) *sdk.Server {
	s := sdk.NewServer(&sdk.Implementation{Name: "galgo", Version: version}, &sdk.ServerOptions{
		Instructions: instructions,
		Capabilities: &sdk.ServerCapabilities{Tools: new(sdk.ToolCapabilities)}, // the list never changes, so no request stays open
	})
	for _, t := range readingTools() {
		t.add(s, true, do.read)
	}
	if send {
		sendingTool().add(s, false, do.send, "messages")
	}
	return s
}

// add registers the tool. run gets the path, and the arguments that are not part of it.
func (t tool) add(s *sdk.Server, readOnly bool, run func(context.Context, string, object) (object, error), required ...string) {
	inPath := slices.DeleteFunc(slices.Sorted(maps.Keys(t.properties)), func(name string) bool { return !strings.Contains(t.path, "{"+name+"}") })
	required = slices.DeleteFunc(slices.Concat(inPath, required), func(name string) bool { return name == "stream" })
	sdk.AddTool(s, &sdk.Tool{
		Name: t.name, Title: t.title, Description: t.description, InputSchema: objectOf(t.properties, required...),
		Annotations: &sdk.ToolAnnotations{Title: t.title, ReadOnlyHint: readOnly, IdempotentHint: readOnly, DestructiveHint: new(false), OpenWorldHint: new(false)},
	}, func(ctx context.Context, _ *sdk.CallToolRequest, arguments object) (*sdk.CallToolResult, any, error) {
		path := t.path
		if textOf(arguments["stream"]) == "" {
			path = strings.Replace(path, streamPart, "", 1)
		}
		for _, name := range inPath {
			part := url.PathEscape(arguments.take(name))
			if t.properties[name]["type"] == "string" {
				part = "%FF" + part // /v1 strips this prefix; without it the name .. would lead to another route
			}
			path = strings.Replace(path, "{"+name+"}", part, 1)
		}
		response, err := run(ctx, path, arguments)
		if err != nil {
			return nil, nil, err
		}
		// Structured content would double the response, and clients would round large numbers in
		// payloads.
		return &sdk.CallToolResult{Content: []sdk.Content{&sdk.TextContent{Text: string(encode(response))}}}, nil, nil
	})
}

// read runs a reading tool. If a page is too long, it requests fewer rows instead of truncating,
// because a cursor is only valid after the last row.
func (do api) read(ctx context.Context, path string, arguments object) (object, error) {
	first, limit := arguments.takeNumber(firstPartition), arguments.takeNumber("limit")
	query := queryOf(arguments)
	for {
		if limit > 0 {
			query.Set("limit", fmt.Sprint(limit))
		}
		response, err := do(ctx, call{target: path + "?" + query.Encode()})
		if err != nil {
			return nil, err
		}
		response.skip("partitions", first)
		response.shorten()
		size := len(encode(response))
		if size <= pageMax || limit <= 1 {
			return response, nil
		}
		limit = max(1, min(limit/2, limit*pageMax/size))
	}
}

// queryOf omits empty strings, which models pass for arguments that they do not mean to set.
func queryOf(arguments object) url.Values {
	query := url.Values{}
	for name, value := range arguments {
		var list []string
		if json.Unmarshal(value, &list) != nil {
			list = []string{textOf(value)}
		}
		query[name] = slices.DeleteFunc(list, func(s string) bool { return s == "" })
	}
	return query
}

func (do api) send(ctx context.Context, path string, arguments object) (object, error) {
	if err := do.checkTombstones(ctx, strings.TrimSuffix(path, "/messages"), arguments); err != nil {
		return nil, err
	}
	key := cmp.Or(arguments.take(idempotencyKey), rand.Text())
	if id := arguments.takeNumber(keySchemaID); id > 0 {
		path += fmt.Sprintf("?%s=%d", keySchemaID, id)
	}
	addNullValues(arguments)
	response, err := do(ctx, call{path, string(encode(arguments)), key})
	if err != nil {
		return nil, fmt.Errorf("%w. To send the same messages again, set %s to %q: those that are stored already are not stored twice", err, idempotencyKey, key)
	}
	response.shorten()
	return response, nil
}

// checkTombstones refuses them where they would delete nothing, though the tool offers them for that. A user who may only send
// cannot see the topic, and is not refused.
func (do api) checkTombstones(ctx context.Context, topicPath string, arguments object) error {
	type message struct{ Tombstone bool }
	var messages []message
	if json.Unmarshal(arguments["messages"], &messages) != nil || !slices.Contains(messages, message{Tombstone: true}) {
		return nil
	}
	var retention struct{ Compaction bool }
	topic, err := do(ctx, call{topicPath, "", ""})
	if err != nil || json.Unmarshal(topic["retention"], &retention) != nil || retention.Compaction {
		return nil
	}
	return errors.New("nothing is sent: the topic is not compacted, so a tombstone deletes no message, and its consumers would get a null value. " +
		"Its messages go only by retention, or when a person trims or purges it")
}

// addNullValues gives the value null to the headers that have none, because the schema of a tool cannot allow null.
func addNullValues(arguments object) {
	var messages []object
	if json.Unmarshal(arguments["messages"], &messages) != nil {
		return
	}
	for _, m := range messages {
		var headers []object
		if json.Unmarshal(m["headers"], &headers) != nil {
			continue
		}
		for _, h := range headers {
			if h["value"] == nil {
				h["value"] = encode(nil)
			}
		}
		m["headers"] = encode(headers)
	}
	arguments["messages"] = encode(messages)
}

// statusOf returns the HTTP status of an error response, or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*httpapi.Error](err); ok {
		return e.Status
	}
	return 0
}
