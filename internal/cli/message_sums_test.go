package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/batch"
	"galgo/internal/protocol/iggy/wire"
)

func TestARawReadAsksForNothingThatNeedsAQuorum(t *testing.T) {
	t.Parallel()
	s, environ := start(t)
	body, err := batch.Append(wire.PollPrefix{PartitionID: 1, CurrentOffset: 10, Count: 1}.Append(nil),
		[]galgo.Message{{ID: galgo.MessageID{1}, Timestamp: someTime, Payload: []byte{0, 0, 0, 0, 7, 0xff}}})
	noError(t, err)
	batch.Batch(body[wire.PollPrefixSize:]).Stamp(1, 10, someTime)
	scriptFetches(s, body)
	find := wire.Command(adminapi.FindRecordSchema.Command)
	s.Script(find, clienttest.OK([]byte(`{"result":{"last_id":1,"expected":true}}`)))
	line := must(t, environ, "message poll orders events 1 --first -o json").stdout
	if !strings.Contains(line, `"schema_sum":"unknown"`) {
		t.Errorf("got %s, want an unknown sum", line)
	}
	for _, r := range s.Requests(find) {
		var asked adminapi.RecordSchemaRequest
		noError(t, json.Unmarshal(r.Body, &asked))
		if !asked.SoFar {
			t.Errorf("the request %s waits for a quorum", r.Body)
		}
	}
}
