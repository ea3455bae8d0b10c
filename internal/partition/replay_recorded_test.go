package partition

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"os"
	"testing"

	"github.com/klauspost/compress/zstd"

	"galgo/internal/storage/segment"
)

// recordedLogs has logs of partitions, with what release 0.5.0 made of each op. They are from its tests and its simulator,
// and were chosen so that each branch that those reach is reached before and after OpRaise. The file is a []recordedLog
// in gob and zstd, and is never written again.
const recordedLogs = "testdata/replay-0.5.0.gob.zst"

// recordedLog begins at op 1.
type recordedLog struct {
	Source                             string // the test or the simulation
	Group, Incarnation, SegmentSize    uint64
	Partition                          uint32
	Consumers, Producers, ProducerRing int
	Ops                                []recordedOp
}

// recordedOp has its own fields, so that Entry may change.
type recordedOp struct {
	Timestamp              uint64
	Operation              uint8
	Client                 [16]byte
	Request, Begun, Offset uint64
	Idempotent             bool
	Body                   []byte

	Reply string
	Hash  uint32 // of the state after the op
}

func (l *recordedLog) newMachine() (*Machine, error) {
	return New(Config{
		Config:      segment.Config{Group: l.Group, Partition: l.Partition, Disk: newDisk(), SegmentSize: l.SegmentSize},
		Incarnation: l.Incarnation, Consumers: l.Consumers, Producers: l.Producers, ProducerRing: l.ProducerRing,
	})
}

// replay applies the op, and returns what the recording has in Reply and Hash.
func (o *recordedOp) replay(m *Machine) (reply string, hash uint32) {
	result := m.Apply(Entry{
		Op: m.Op() + 1, Timestamp: o.Timestamp, Operation: o.Operation, Client: o.Client, Request: o.Request,
		Idempotent: o.Idempotent, Begun: o.Begun, Offset: o.Offset, Body: o.Body,
	})
	reply = fmt.Sprintf("code %d base %d", uint32(result.Code), result.Base)
	if result.Queue != nil {
		reply += fmt.Sprintf(" queue %x", result.Queue.Append(nil))
	}
	state := m.Hash()
	return reply, binary.LittleEndian.Uint32(state[:])
}

// A node replays the log that an earlier release has left, and at level 6 it compares its state with that of a node of
// 0.5.0. If this test fails, the change needs an op of its own: the recording is right.
func TestRecordedOpsKeepTheirEffects(t *testing.T) {
	t.Parallel()
	applied := map[uint8]int{}
	for i, log := range readRecordedLogs(t) {
		m, err := log.newMachine()
		if err != nil {
			t.Fatalf("log %d of %s: %v", i, log.Source, err)
		}
		for _, op := range log.Ops {
			reply, hash := op.replay(m)
			if reply != op.Reply || hash != op.Hash {
				t.Errorf("log %d of %s, op %d, operation %d:\n got state %08x, %.400s\nwant state %08x, %.400s",
					i, log.Source, m.Op(), op.Operation, hash, reply, op.Hash, op.Reply)
				break
			}
			applied[op.Operation]++
		}
		encoded := m.State().Append(nil)
		c, err := DecodeCheckpoint(encoded)
		if err != nil || !bytes.Equal(c.Append(nil), encoded) {
			t.Errorf("log %d of %s: its checkpoint does not decode to the same state: %v", i, log.Source, err)
		}
	}
	for _, operation := range []uint8{
		OpSend, OpSends, OpStoreOffset, OpDeleteOffset, OpFence, OpQueue, OpHistory, OpPurge, OpPurgeMessages, OpSeal, OpDeleteRecords,
		OpTruncate, OpRaise, OpForget, OpForgetSessions, OpRewrite, OpRewritten, OpCleaned, OpUploaded, OpImport, OpAdopt,
		OpImportQueue, OpImported, OpSource, OpEndTransaction, OpAbortedRemoved,
	} {
		if applied[operation] == 0 {
			t.Errorf("the recording lacks operation %d", operation)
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
