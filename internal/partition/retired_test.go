package partition

import (
	"encoding/binary"
	"encoding/hex"
	"math"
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
	if m.producers.retired.expire(retiredKept); m.producers.retired.clients.entries.len() > 0 {
		t.Error("producers outlive their time")
	}
}

// raisedCheckpoint has something in each part of version 3.
func raisedCheckpoint() *Checkpoint {
	return &Checkpoint{
		Group: 1, Op: 9, Manifest: segment.Manifest{Next: 5, Low: 5},
		consumers: []storedOffset{{galgo.ConsumerSingle, 1, 2, 0x1111, 0}},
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

// Other producers and time push every producer out of the tables, except a shared session.
func TestSharedSessionIsRememberedUntilItEnds(t *testing.T) {
	cfg := smallConfig(newDisk()) // 4 clients
	r := newRig(t, cfg)
	r.apply(Entry{Operation: OpRaise})
	live, ended, plain := NewSharedProducer(7).ID, NewSharedProducer(8).ID, galgo.ClientID{1}
	for _, client := range []galgo.ClientID{live, plain, ended} {
		r.sendAs(client, 5, 1, 8)
	}
	r.apply(Entry{Operation: OpStoreOffset, Client: live, Request: 6, Idempotent: true, Body: StoreOffset{Kind: galgo.ConsumerSingle}.Append(nil)})
	for client := byte(2); client < 20; client++ {
		r.sendAs(galgo.ClientID{client}, 1, 1, 8)
	}
	r.must(r.save())
	r.must(r.reopen(cfg.Disk))
	mustEqual(t, "producers", r, r.twin())

	hasEnded, retiredAt := func(session uint64) bool { return session == 8 }, r.m.producers.find(ended).retiredAt
	if early := r.m.EndedSessions(retiredAt+RetiredKeptLeast-1, hasEnded); len(early) > 0 {
		t.Errorf("sessions %v are forgotten while a retry may be on its way", early)
	}
	forget := r.m.EndedSessions(retiredAt+RetiredKeptLeast, hasEnded).Append(nil)
	if got := hex.EncodeToString(forget); got != "0800000000000000" {
		t.Fatalf("the body is %s", got)
	}
	r.apply(Entry{Operation: OpForgetSessions, Body: forget})
	r.m.producers.retired.expire(retiredAt + 2*retiredKept)
	for _, c := range []struct {
		client galgo.ClientID
		number uint64
		want   Verdict
	}{{live, 5, Duplicate}, {live, 6, Duplicate}, {ended, 5, Fresh}, {plain, 5, Fresh}} {
		if got, _ := r.m.CheckIdempotent(c.client, c.number); got != c.want {
			t.Errorf("%v, number %d: verdict %v, want %v", c.client, c.number, got, c.want)
		}
	}
}

func TestAForgottenWriteOfASharedSessionIsTooOld(t *testing.T) {
	r, id := newRig(t, smallConfig(newDisk())), NewSharedProducer(7).ID
	r.apply(Entry{Operation: OpRaise})
	for number := range uint64(1000) { // more than are remembered
		r.sendAs(id, number+1, 1, 8)
	}
	if got, _ := r.m.CheckIdempotent(id, 1); got != TooOld {
		t.Errorf("verdict %v, want %v", got, TooOld)
	}
}

func TestFullTableRefusesNewSessions(t *testing.T) {
	m := &Machine{producers: newProducers(1, 1)}
	m.applyRaise(&Entry{})
	var n uint64
	for ; m.AdmitsProducer(NewSharedProducer(n).ID, math.MaxUint64, false); n++ {
		if n == RetiredMax {
			t.Fatal("the next session would evict one that lives")
		}
		m.producers.record(n+1, NewSharedProducer(n).ID, 1, n)
	}
	if !m.AdmitsProducer(NewSharedProducer(0).ID, 0, true) || !m.AdmitsProducer(galgo.ClientID{1}, 0, true) {
		t.Error("a known session, or a producer of another kind, is refused")
	}
}

func FuzzForgetSessions(f *testing.F) {
	f.Add(ForgetSessions{1, 2}.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if sessions, err := DecodeForgetSessions(b); err == nil && string(sessions.Append(nil)) != string(b) {
			t.Errorf("%x decodes to %v", b, sessions)
		}
	})
}

func TestExternalOffsetInAnEmptyPartition(t *testing.T) {
	cfg := smallConfig(newDisk())
	r := newRig(t, cfg)
	r.apply(Entry{Operation: OpRaise})
	r.apply(Entry{Operation: OpStoreOffset, Client: NewSharedProducer(7).ID, Request: 1, Idempotent: true, Body: StoreOffset{Kind: galgo.ConsumerExternal, Offset: 99}.Append(nil)})
	r.must(r.save())
	r.must(r.reopen(cfg.Disk))
	if offset, _ := r.m.consumers.get(galgo.ConsumerExternal, 0); offset != 99 || (holds{r.m, &Retention{}}).from(byHeldLimit|byRequest) != math.MaxUint64 {
		t.Errorf("the offset is %d, or holds back retention", offset)
	}
}
