package partition

import (
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/storage/segment"
)

// The next batch is stamped after those in flight, and an idempotent send in flight is known.
//
// It fails without any of these:
//   - the time of each batch must be above that of the one before
//   - ResetFrontier forgets the sends in flight and sets the next offset back
//   - an inherited send is in flight
//   - an applied send is stored, and no longer in flight
func TestFrontier(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	c := galgo.ClientID{9}
	first, second := makeBatch(t, 0, 3, 8), makeBatch(t, 3, 2, 8)
	if base := r.m.Frontier().Stamp(first, 100); base != 0 {
		t.Fatalf("first batch at %d", base)
	}
	r.m.Frontier().NoteInFlight(c, 1)
	if base := r.m.Frontier().Stamp(second, 101); base != 3 {
		t.Fatalf("second batch at %d, want 3 behind the one in flight", base)
	}
	if v, _ := r.m.CheckIdempotent(c, 1); v != InFlight {
		t.Fatalf("verdict %v on a send in flight", v)
	}
	// The view ends; a new primary inherits the first alone.
	r.m.ResetFrontier()
	if v, _ := r.m.CheckIdempotent(c, 1); v != Fresh {
		t.Fatalf("verdict %v after the pipeline was abandoned", v)
	}
	e := Entry{Timestamp: 100, Operation: OpSend, Client: c, Request: 1, Idempotent: true, Body: first}
	r.m.Frontier().Inherit(e)
	if v, _ := r.m.CheckIdempotent(c, 1); v != InFlight {
		t.Fatalf("verdict %v on an inherited send", v)
	}
	if base := r.m.Frontier().Stamp(second, 102); base != 3 {
		t.Fatalf("batch behind an inherited one at %d, want 3", base)
	}
	r.apply(e)
	if v, base := r.m.CheckIdempotent(c, 1); v != Duplicate || base != 0 {
		t.Fatalf("verdict %v at %d on a committed send", v, base)
	}
	r.apply(Entry{Timestamp: 102, Operation: OpSend, Offset: 3, Body: second})
	if got := r.m.NextOffset(); got != 5 {
		t.Fatalf("next offset %d, want 5", got)
	}
	defer func() {
		if recover() == nil {
			t.Fatal("stamped a batch with the time of the one before")
		}
	}()
	r.m.Frontier().Stamp(makeBatch(t, 0, 1, 8), 102)
}

// Operations that are applied later do not move the offsets of batches that are stamped.
//
// It fails without any of these:
//   - bytes that are no batch are not stamped
//   - a batch that was stamped here is not counted again when it is applied
//   - the frontier's time and generation never go back
//   - a purge that was noted before changes nothing
//   - an inherited batch must start where the last one ended, at a later time
//   - an inherited purge sets the next offset to 0
//   - deleting an offset that is not stored is refused
func TestFrontierNeverMovesBack(t *testing.T) {
	batch := func() []byte { return makeBatch(t, 0, 1, 8) }
	stamps := func(m *Machine, ts, want uint64) []byte {
		t.Helper()
		b := batch()
		if base := m.Frontier().Stamp(b, ts); base != want {
			t.Errorf("batch stamped %d at offset %d, want %d", ts, base, want)
		}
		return b
	}
	panics := func(says string, f func()) {
		t.Helper()
		defer func() {
			t.Helper()
			if got := fmt.Sprint(recover()); !strings.Contains(got, says) {
				t.Errorf("panic %q, want one that says %q", got, says)
			}
		}()
		f()
	}
	r := newRig(t, smallConfig(newDisk()))
	first := stamps(r.m, 10, 0)
	stamps(r.m, 20, 1)
	r.apply(Entry{Timestamp: 10, Operation: OpSend, Body: first})
	stamps(r.m, 30, 2)
	r.m.Frontier().NotePurge(1)
	stamps(r.m, 40, 0)
	r.m.Frontier().NotePurge(1)
	stamps(r.m, 50, 1)
	panics("not a batch", func() { r.m.Frontier().Stamp([]byte("x"), 60) })
	// A purge that another primary ordered is applied: times go on.
	r.apply(Entry{Operation: OpPurge, Body: Purge{Generation: 2}.Append(nil)})
	panics("batch stamped 50 after one stamped 50", func() { r.m.Frontier().Stamp(batch(), 50) })
	stamps(r.m, 60, 0)

	r.m.ResetFrontier()
	inherited := func(base, ts uint64) Entry {
		b := batch()
		stampRecord(b, testPartition, base, ts)
		return Entry{Timestamp: ts, Operation: OpSend, Body: b}
	}
	panics("expected offset 0", func() { r.m.Frontier().Inherit(inherited(1, 70)) })
	panics("time above 10", func() { r.m.Frontier().Inherit(inherited(0, 10)) })
	r.m.Frontier().Inherit(inherited(0, 70))
	r.m.Frontier().Inherit(Entry{Operation: OpPurge, Body: Purge{Generation: 3}.Append(nil)})
	stamps(r.m, 80, 0)
	f := Frontier{generation: 5}
	if f.applied(&Entry{}, loaded(segment.Manifest{Time: 9}).Store()); f.generation != 5 || f.time != 9 {
		t.Errorf("generation %d, time %d after an operation of time 9; want 5 and 9", f.generation, f.time)
	}
	if code := r.m.CheckDelete(galgo.ConsumerSingle, 1); code != galgo.CodeConsumerOffsetNotFound {
		t.Errorf("deletion of an offset that is not there: %v", code)
	}
}
