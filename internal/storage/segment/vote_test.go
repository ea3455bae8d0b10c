package segment

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/storage/disk/memdisk"
)

// withCorruptBatch returns a store with a batch for each payload in its file, of which the first has a corrupt header.
func withCorruptBatch(t *testing.T, payloads ...[]byte) (*Store, [][]byte) {
	t.Helper()
	d := memdisk.New(memdisk.Options{})
	r := newRig(t, Config{Group: 1, Disk: d, TailBytes: -1})
	m := r.st
	var all [][]byte
	for i, payload := range payloads {
		n := uint64(i)
		all = append(all, stampedAt(n, payload))
		m.Append(Batch{Op: n + 1, Body: all[i]})
	}
	j := m.NextWrite(true)
	m.WriteDone(j, j.Run())
	d.FlipBit(m.segments[0].logName, 34, 1)
	return m, all
}

func stampedAt(offset uint64, payload []byte) []byte {
	b, _ := batch.Append(nil, []galgo.Message{{Payload: payload}})
	batch.Batch(b).Stamp(0, offset, offset+1)
	return b
}

func TestCopiesAreVerified(t *testing.T) {
	m, all := withCorruptBatch(t, []byte("a"), []byte("b"))
	flipped := bytes.Clone(all[0])
	flipped[len(flipped)-1] ^= 1
	for name, tc := range map[string]struct {
		batches []byte
		patches int
	}{
		"sound":          {slices.Concat(all...), 1},
		"flipped":        {flipped, 0},
		"cut":            {all[0][:300], 0},
		"another offset": {all[1], 0},
		"too long":       {stampedAt(0, make([]byte, 1000)), 0},
	} {
		j, err := m.Scan(Position{}).Vote(VoteInput{Replicas: 3, Copies: []Copy{{Batches: tc.batches}}})
		if err != nil || len(j.Patches) != tc.patches || (j.Undecided == nil) != (tc.patches > 0) {
			t.Errorf("%s: %d patches, open %v, %v", name, len(j.Patches), j.Undecided, err)
		}
	}
}

func TestPatchGoesWithItsSegment(t *testing.T) {
	m, all := withCorruptBatch(t, []byte("a"))
	x, h := m.Scan(Position{}), VoteInput{Replicas: 3, Copies: []Copy{{Batches: all[0]}}}
	j, _ := x.Vote(h)
	m.Purge(1, 2)
	again := bytes.Clone(all[0])
	stampRecord(again, 0, 0, 9)
	m.Append(Batch{Op: 3, Body: again})
	if m.Patch(j.Patches); len(j.Patches) != 1 || m.NextRepair() != nil || m.Scan(Position{}) != nil {
		t.Error("a purged segment is still mended")
	}
	if _, err := x.Vote(h); !errors.Is(err, ErrStale) {
		t.Errorf("a purged segment is judged: %v", err)
	}
}

func TestBatchInAPayloadIsNotServed(t *testing.T) {
	m, all := withCorruptBatch(t, stampedAt(1, []byte("inner")), []byte("b"))
	var plan Plan
	var reply Reply
	m.Plan(Query{From: 1, Count: 1, Lenient: true}, &plan)
	if err := plan.Read(&reply); err != nil || !bytes.Equal(slices.Concat(reply.Chunks...), all[1]) {
		t.Errorf("%q, %v", reply.Chunks, err)
	}
}
