package mcp

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strconv"

	"galgo/internal/protocol/httpapi"
)

// Limits of responses, in bytes.
const (
	pageMax     = 32 << 10 // unless the page has one row
	payloadMax  = 16 << 10
	detailMax   = 8 << 10  // of each list that has no cursor
	responseMax = 16 << 20 // of /v1, before it is shortened
)

// details lists the members of responses and messages whose size no parameter of /v1 limits.
var details = []string{"partitions", "members", "problems", "log", "gaps", "headers", "headers_base64", "key", "key_base64"}

// object is a JSON object whose values stay as they are written, so that numbers keep their digits.
type object map[string]json.RawMessage

// decodeResponse returns the body of a response, or its error.
func decodeResponse(status int, body []byte) (response object, _ error) {
	refusal := &httpapi.Error{Status: status}
	switch {
	case len(body) > responseMax:
		return nil, fmt.Errorf("the response is longer than %d MiB; request less, or use the HTTP API", responseMax>>20)
	case status == http.StatusOK && json.Unmarshal(body, &response) == nil:
		return response, nil
	case json.Unmarshal(body, refusal) == nil && refusal.Reason != "":
		return nil, refusal
	}
	return nil, fmt.Errorf("the response has status %d and does not come from galgo; check the address, and any proxy on the way", status)
}

// encode writes <, > and & as they are.
func encode(v any) json.RawMessage {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // strings, numbers and decoded values always encode
	return bytes.TrimSpace(b.Bytes())
}

// textOf is the text of a string, and any other value as it is written.
func textOf(value json.RawMessage) (s string) {
	if json.Unmarshal(value, &s) != nil {
		return string(value)
	}
	return s
}

// take removes a member and returns its text; "" if there is none.
func (o object) take(name string) string {
	defer delete(o, name)
	return textOf(o[name])
}

func (o object) takeNumber(name string) int {
	n, _ := strconv.ParseFloat(o.take(name), 64) // 5.0 is an integer for JSON Schema
	return int(min(n, math.MaxInt32))
}

// skip removes the first n elements of a list.
func (o object) skip(name string, n int) {
	var list []json.RawMessage
	if n > 0 && json.Unmarshal(o[name], &list) == nil {
		o[name] = encode(list[min(n, len(list)):])
	}
}

// shorten truncates the details of a response and of its messages.
func (o object) shorten() {
	delete(o, "start_cursor") // as long as the cursor, and easily mistaken for it
	for _, name := range details {
		if len(o[name]) > detailMax {
			o.cut(name)
		}
	}
	var messages []object
	if json.Unmarshal(o["messages"], &messages) == nil {
		for _, m := range messages {
			m.shorten()
		}
		o["messages"] = encode(messages)
	}
}

// cut keeps the elements of a list that fit, and counts the others. It removes a member that is not
// a list.
func (o object) cut(name string) {
	var list []json.RawMessage
	if json.Unmarshal(o[name], &list) != nil {
		delete(o, name)
		o[name+"_omitted"] = encode("all")
		return
	}
	size := 0
	for i, element := range list {
		size += len(element) + 1
		if size > detailMax {
			o[name], o[name+"_omitted"] = encode(list[:i]), encode(len(list)-i)
			return
		}
	}
}
