package partition

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"

	"galgo/internal/partition/queue"
)

func checkpointWithQueues() *Checkpoint {
	c := raisedCheckpoint()
	var table queue.Table
	table.Restore(&queue.Part{Scan: queue.Scan{To: c.Next, Runs: []queue.Run{{From: c.Next - 1, To: c.Next, State: queue.Dead, Reason: "why"}}}}, &queue.Log{End: c.Next})
	c.queues = table.Append(nil)
	return c
}

func TestGoldenCheckpointWithQueues(t *testing.T) {
	golden, _ := hex.DecodeString(strings.Join(strings.Fields(`
		4750434b09000000a4010000000000000100000000000000000000000000000009000000000000000500000000000000
		050000000000000000000000000000000000000000000000000000000100000000000000000000000100000001000000
		02000000000000000000000000000000111100000000000001000000cc00000000000000000000000000000003000000
		000000000000000000000000010000000000000007000000000000000400000000000000222200000000000000000000
		000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000
		000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000
		000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000
		00000000000000000000000000000000000000000000000000002a000000000000000000000100b1af92ffb79dcfbb16
		050000000000000000000000000000000161040500037768790000003b69e3fffc737503`), ""))
	want := checkpointWithQueues()
	if got := want.Append(nil); !bytes.Equal(got, golden) {
		t.Errorf("the format has changed: %x", got)
	}
	wantOutlineWithManifest(t, want)
	if c, err := DecodeCheckpoint(want.Append(nil)); err != nil || !bytes.Equal(c.queues, want.queues) {
		t.Errorf("it decodes to %+v, %v", c, err)
	}
}

func TestNoNumberOfAnExportIsTooOld(t *testing.T) {
	table, id := newProducers(8, 1), NewProducer(ExportProducer, nil).ID
	table.record(1, id, 9, 0)
	table.record(2, id, 5, 1)
	for number, want := range map[uint64]Verdict{5: Duplicate, 3: Fresh} {
		if got, _ := table.verdictOn(id, number); got != want {
			t.Errorf("number %d gets the verdict %d, want %d", number, got, want)
		}
	}
}
