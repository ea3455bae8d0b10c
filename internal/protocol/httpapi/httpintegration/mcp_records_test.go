package httpintegration

import (
	"strings"
	"testing"

	"galgo/internal/protocol/httpapi/apitest"
)

func TestMCPRecordsAreSentAndFoundByTheFullName(t *testing.T) {
	a := connect(t, maySend, furnishForMCP(apitest.Start(t), 1))
	long := strings.Repeat("x", 853)
	a.want("send_messages", `"topic": "s.t", "messages": [{"text": "other", "key": "adam"},
		{"text": "a", "key": "ada", "sent_at": "2020-01-31T12:00:00Z", "headers": [{"key": "error", "value": "`+long+`"}, {"key": "none"}]}]`)
	got := a.want("search_messages", `"stream": "", "topic": "s.t", "key": "ada"`, `"value":"`+long+`"`, `"value":null`, `"sent_at":"2020-01-31T12:00:00.000000Z"`)
	if strings.Contains(got, "other") || strings.Contains(got, "galgo.") {
		t.Error(got)
	}
}

func TestMCPRefusesATombstoneThatDeletesNothing(t *testing.T) {
	n := furnishForMCP(apitest.Start(t), 1)
	a, tombstone := connect(t, maySend, n), `"topic": "s.t", "messages": [{"key": "ada", "tombstone": true}]`
	a.refused("send_messages", tombstone, "not compacted")
	n.Do("POST /v1/topics/s.t/options", `{"options":{"compaction":"true"}}`).Want(204)
	a.want("send_messages", tombstone)
}
