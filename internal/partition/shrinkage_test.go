package partition

import (
	"reflect"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
)

// sendShrunk stores a batch that the node has compressed, and returns it as it was sent.
func (r *rig) sendShrunk() []byte {
	sent, err := batch.Append(nil, []galgo.Message{{Payload: make([]byte, 20_000)}})
	r.must(err)
	body := compression.NewPool(compression.Limits{}).CompressAtEntry(sent, 1)
	r.time += 10
	r.mustApply(Entry{Timestamp: r.time, Operation: OpSend, Offset: r.m.Frontier().Stamp(body, r.time), Body: body})
	return sent
}

func TestTheSizeAsSentFollowsTheSegments(t *testing.T) {
	r := transactionRig(t)
	var sent []byte
	want := func(when string, batches int) {
		t.Helper()
		r.must(r.save())
		r.must(r.reopen(r.cfg.Disk))
		s := r.m.Stats().Snapshot()
		if s.SentBytes() != uint64(batches*len(sent)) || s.SizeBytes > s.SentBytes()/4 || (r.m.State().version() == checkpointShrunk) != (batches > 0) {
			t.Fatalf("%s: %d bytes are stored in %d, want %d batches of %d", when, s.SentBytes(), s.SizeBytes, batches, len(sent))
		}
	}
	for base := range uint64(3) {
		sent = r.sendShrunk()
		r.mustApply(Entry{Operation: OpSeal, Body: AppendSeal(nil, base)})
	}
	want("after the sends", 3)
	r.truncate(0)
	want("after a truncation", 2)
	r.purge(1)
	want("after a purge", 0)
}

func TestAnAdoptionCarriesItsShrinkage(t *testing.T) {
	a := &Adoption{append(adoptionAt(100, 1).Segments, adoptionAt(110, 2).Segments...)}
	plain := a.Append(nil)
	a.Segments[1].Shrinkage = 7
	b := a.Append(nil)
	got, err := DecodeAdoption(b)
	if err != nil || !reflect.DeepEqual(got, a) || string(b) != string(plain)+string([]byte{8: 7, 16: 1}) {
		t.Errorf("%x is decoded as %+v, %v", b, got, err)
	}
	for _, end := range [][]byte{{1}, {16: 1}, {8: 7, 16: 2}} {
		_, err = DecodeAdoption(append(plain[:len(plain):len(plain)], end...))
		if err == nil {
			t.Errorf("the end %x is accepted", end)
		}
	}
}

func TestACheckpointWithoutAPurgeHasNoTraceOfOne(t *testing.T) {
	r := transactionRig(t)
	r.purge(2)
	r.sendShrunk()
	consumers := []purgedConsumer{{consumerKey{galgo.ConsumerSingle, 1}, 5}}
	for name, record := range map[string]purgeRecord{"nothing": {}, "a generation": {last: PurgedLog{Generation: 1}}, "a consumer": {consumers: consumers}} {
		c := r.m.State()
		c.purges = record
		_, err := DecodeCheckpoint(c.Append(nil))
		if (err == nil) != (name == "nothing") {
			t.Errorf("a checkpoint with %s of a purge: %v", name, err)
		}
	}
}
