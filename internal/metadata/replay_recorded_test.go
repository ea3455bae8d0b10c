package metadata

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/zeebo/xxh3"

	"galgo/internal/metadata/schema"
)

// recordedLogs has logs of the levels 2 to 6 and of the raises between them, with what release 0.5.0 made of each op. They
// are from its simulator and its tests, some with another raise put in, and were chosen to reach each branch at each level.
// The file is a []recordedLog in gob and zstd, and is never written again.
const recordedLogs = "testdata/replay-0.5.0.gob.zst"

type recordedLog struct {
	Source         string // the test or the simulation
	State, Clients []byte // the snapshot before the first op
	Ops            []recordedOp
}

// recordedOp has its own fields, so that Input may change.
type recordedOp struct {
	Op, Timestamp    uint64
	Operation        uint8
	Client           [16]byte
	Session, Request uint64
	RequestSum       [16]byte
	User             uint32
	Body             []byte

	Reply string // see describeOutput
	Hash  uint32 // of the snapshot after the op
}

// replay applies the op, and returns what the recording has in Reply and Hash.
func (o *recordedOp) replay(m *Machine) (reply string, hash uint32) {
	out := m.Apply(Input{
		Op: o.Op, Timestamp: o.Timestamp, Operation: schema.Operation(o.Operation), Client: o.Client,
		Session: o.Session, Request: o.Request, RequestSum: o.RequestSum, User: o.User, Body: o.Body,
	})
	return describeOutput(out), uint32(xxh3.Hash(append(m.View().EncodeState(), m.View().EncodeClients()...)))
}

// describeOutput names each field, so that new ones do not change the text.
func describeOutput(out Output) string {
	text := fmt.Sprintf("verdict %d login %d session %d user %d born %d unplaced %t body %x",
		out.Verdict.Kind, out.Login, out.Session, out.User, out.Born, out.Unplaced, out.Body)
	for _, client := range out.Ended {
		text += fmt.Sprintf(", ended %x", client[:])
	}
	for _, c := range out.Changes {
		text += fmt.Sprint(", change ", uint8(c.Kind), c.Stream, c.Topic, c.Partition, c.ConsumerGroup, c.Group, c.Revision, c.Generation, c.Below, c.Until)
	}
	return text
}

// A node replays the log that an earlier release has left, and at level 6 it applies the same ops as a node of 0.5.0 beside
// it. If this test fails, the change must wait for a new level: the recording is right.
func TestRecordedOpsKeepTheirEffects(t *testing.T) {
	t.Parallel()
	type step struct{ from, to schema.Level }
	steps := map[step]int{}
	for i, log := range readRecordedLogs(t) {
		m, err := Decode(log.State, log.Clients)
		if err != nil {
			t.Fatalf("log %d of %s: %v", i, log.Source, err)
		}
		for _, op := range log.Ops {
			level := m.View().Level()
			reply, hash := op.replay(m)
			if reply != op.Reply || hash != op.Hash {
				t.Errorf("log %d of %s, op %d, %v at level %d:\n got state %08x, %.400s\nwant state %08x, %.400s",
					i, log.Source, op.Op, schema.Operation(op.Operation), level, hash, reply, op.Hash, op.Reply)
				break
			}
			steps[step{level, m.View().Level()}]++
		}
		restored(t, m)
	}
	for level := schema.Level2; level <= schema.Level6; level++ {
		if steps[step{level, level}] < 500 || level < schema.Level6 && steps[step{level, level + 1}] == 0 {
			t.Errorf("the recording lacks ops at level %d, or its raise: %v", level, steps)
		}
	}
}

func readRecordedLogs(t *testing.T) (logs []recordedLog) {
	compressed, err := os.ReadFile(recordedLogs)
	if err != nil {
		t.Fatal(err)
	}
	r, err := zstd.NewReader(bytes.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	err = gob.NewDecoder(r).Decode(&logs)
	if err != nil {
		t.Fatal(err)
	}
	return logs
}
