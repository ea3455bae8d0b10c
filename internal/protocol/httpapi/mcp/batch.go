package mcp

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

const (
	// batchMax bounds the messages of a JSON-RPC batch, and so the size of its response.
	batchMax = 16
	// lastVersionWithBatches is also assumed for a request that names no protocol version.
	lastVersionWithBatches = "2025-03-26"
)

// Codes of JSON-RPC 2.0.
const (
	parseError     = -32700
	invalidRequest = -32600
)

// respond handles a JSON-RPC message or batch. It runs the messages of a batch sequentially: the
// SDK would run them all at once, bypassing the concurrency limit.
func respond(body []byte, version string, run func(message []byte) *recorder) *recorder {
	if !json.Valid(body) {
		return rpcError(nil, parseError, "the body is not JSON")
	}
	var batch []json.RawMessage
	if json.Unmarshal(body, &batch) != nil || batch == nil {
		return respondToOne(body, run)
	}
	switch {
	case version > lastVersionWithBatches:
		return rpcError(nil, invalidRequest, "versions after "+lastVersionWithBatches+" have no batches; send one message per request")
	case len(batch) == 0 || len(batch) > batchMax:
		return rpcError(nil, invalidRequest, fmt.Sprintf("the batch has %d messages, want 1 to %d", len(batch), batchMax))
	}
	var responses [][]byte
	for _, message := range batch {
		if response := respondToOne(message, run); len(response.body) > 0 {
			responses = append(responses, response.body)
		}
	}
	if len(responses) == 0 { // only notifications
		return &recorder{status: http.StatusAccepted}
	}
	return jsonResponse(http.StatusOK, fmt.Appendf(nil, "[%s]", bytes.Join(responses, []byte(","))))
}

// respondToOne handles one message, and converts the SDK's plain-text errors to JSON-RPC errors.
func respondToOne(message []byte, run func([]byte) *recorder) *recorder {
	var request struct{ ID json.RawMessage }
	if json.Unmarshal(message, &request) != nil {
		return rpcError(nil, invalidRequest, "the message is not an object")
	}
	response := run(message)
	if response.status < http.StatusBadRequest || json.Valid(response.body) {
		return response
	}
	refusal := rpcError(request.ID, invalidRequest, cmp.Or(strings.TrimSpace(string(response.body)), http.StatusText(response.status)))
	refusal.status = response.status
	return refusal
}

func rpcError(id json.RawMessage, code int, message string) *recorder {
	return jsonResponse(http.StatusBadRequest, encode(map[string]any{"jsonrpc": "2.0", "id": id, "error": map[string]any{"code": code, "message": message}}))
}

func jsonResponse(status int, body []byte) *recorder {
	return &recorder{header: http.Header{"Content-Type": {"application/json"}}, status: status, body: body}
}
