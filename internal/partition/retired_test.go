package partition

import (
	"encoding/binary"
	"encoding/hex"
	"testing"

	"galgo"
	"galgo/internal/storage/segment"
)

func TestRetiredProducers(t *testing.T) {
	cfg := smallConfig(newDisk()) // 4 clients
	cfg.ProducerRing = 2 * retiredRing
	r := newRig(t, cfg)
	r.apply(Entry{Operation: OpRaise})
	verdict := func(number uint64, want Verdict) {
		t.Helper()
		if got, _ := r.m.CheckIdempotent(galgo.ClientID{1}, number); got != want {
			t.Fatalf("number %d: verdict %v, want %v", number, got, want)
		}
	}
	for number := range uint64(retiredRing + 1) {
		r.sendAs(galgo.ClientID{1}, number+1, 1, 8)
	}
	for client := byte(2); client < 20; client++ {
		r.sendAs(galgo.ClientID{client}, 1, 1, 8)
	}
	r.must(r.save())
	r.must(r.reopen(cfg.Disk))
	for range 2 { // retired, and back in the table
		verdict(1, TooOld)
		verdict(3, Duplicate)
		verdict(99, Fresh)
		r.sendAs(galgo.ClientID{1}, 20, 1, 8)
	}
	mustEqual(t, "producers", r, r.twin())
}

func TestFullTableOfRetiredProducers(t *testing.T) {
	m := &Machine{producers: newProducers(1, 1)}
	m.applyRaise(&Entry{})
	client := func(n uint64) (id galgo.ClientID) { binary.LittleEndian.PutUint64(id[8:], n); return id }
	for n := range uint64(RetiredMax + 1) {
		m.producers.record(n+1, client(n), 1, n)
	}
	stranger := client(1 << 40)
	if m.AdmitsProducer(stranger, RetiredKeptLeast-1, false) || !m.AdmitsProducer(stranger, RetiredKeptLeast, false) || !m.AdmitsProducer(client(0), 1, false) || !m.AdmitsProducer(sessionless(1), 1, false) {
		t.Error("want only a new client refused, and only while the oldest one may repeat a send")
	}
	if m.producers.retired.expire(retiredKept - 1); m.producers.find(client(0)) == nil {
		t.Error("a producer is forgotten early")
	}
	if m.producers.retired.expire(retiredKept); len(m.producers.retired.clients.byClient) > 0 {
		t.Error("producers outlive their time")
	}
}

// raisedCheckpoint has something in each part of version 3.
func raisedCheckpoint() *Checkpoint {
	return &Checkpoint{
		Group: 1, Op: 9, Manifest: segment.Manifest{Next: 5, Low: 5},
		consumers: []storedOffset{{galgo.ConsumerSingle, 1, 2, 0x1111}},
		retired:   &retiredState{{{client: galgo.ClientID{0xcc}, lastOp: 3, ring: []sent{{7, 4}}, retiredAt: 0x2222}}},
	}
}

func TestRaisedCheckpointGolden(t *testing.T) {
	b := raisedCheckpoint().Append(nil)
	const want = "03000000" + "0000000000000000" + "1111000000000000" +
		"01000000" + "cc000000000000000000000000000000" + "0300000000000000" + "0000000000000000" + "0100000000000000" +
		"0700000000000000" + "0400000000000000" + "2222000000000000" + "00000000"
	if got := hex.EncodeToString(b[4:8]) + hex.EncodeToString(b[checkpointHeader+consumerStateSize:len(b)-checkpointTrailer]); got != want {
		t.Error(got)
	}
	if _, err := DecodeCheckpoint(b); err != nil {
		t.Fatal(err)
	}
	tryCheckpoint(t, b)
}

func TestForgetGolden(t *testing.T) {
	want := Forget{0x0102, 3}
	b := want.Append([]byte{OpForget})
	if got, err := DecodeForget(b[1:]); got != want || err != nil || hex.EncodeToString(b) != "a7"+"0201000000000000"+"0300000000000000" {
		t.Errorf("%x: %+v, %v", b, got, err)
	}
}
