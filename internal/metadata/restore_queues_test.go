package metadata

import (
	"bytes"
	"testing"

	"galgo/internal/metadata/queues"
)

func FuzzRestoredQueues(f *testing.F) {
	q, op := queues.Queue{Name: "q", Own: queues.Defaults(false)}, RestoreOp{Step: RestoreAdd}
	want := q.Append(append(op.Encode(), "\x00\x00\x00\x00\x00\x00\x00\x00\x02\x01\x00\x00\x00\x01s\x01t\x01c\x01e\x01"...))
	if op.Batch.Queues = []RestoredQueue{{"s", "t", "c", "e", true, q}}; !bytes.Equal(op.Encode(), want) {
		f.Fatalf("the format has changed: %q", op.Encode())
	}
	f.Add(want)
	f.Fuzz(func(t *testing.T, body []byte) {
		if op, err := DecodeRestoreOp(body); err == nil && !bytes.Equal(op.Encode(), body) {
			t.Errorf("it encodes to %x", op.Encode())
		}
	})
}
