package partition

import (
	"encoding/hex"
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/message/compression"
)

func transactionRig(t *testing.T) *rig {
	r := newRig(t, smallConfig(newDisk()))
	r.apply(Entry{Operation: OpRaise, Timestamp: r.time})
	return r
}

func (r *rig) sendIn(begun uint64, count, size int) {
	body := makeBatch(r.t, r.sent, count, size)
	r.sent, r.time = r.sent+uint64(count), r.time+10
	r.apply(Entry{Timestamp: r.time, Operation: OpSend, Begun: begun, Offset: r.m.Frontier().Stamp(body, r.time), Body: body})
}

func endOf(begun uint64, committed bool) Entry {
	return Entry{Operation: OpEndTransaction, Body: TransactionEnd{begun, begun + 1, committed}.Append(nil)}
}

func (r *rig) polledOffsets(s galgo.PollingStrategy, count uint32) string {
	var offsets []uint64
	for _, m := range r.poll(s, count) {
		offsets = append(offsets, m.offset)
	}
	return fmt.Sprint(offsets)
}

func TestNoBatchFollowsItsEnd(t *testing.T) {
	r := transactionRig(t)
	r.apply(endOf(10, true))
	r.m.ResetFrontier()
	f := r.m.Frontier()
	f.Inherit(endOf(20, false))
	want := func(when string, admitted bool, proofs ...TransactionProof) {
		t.Helper()
		for _, p := range proofs {
			if f.Admits(p) != admitted {
				t.Errorf("%s: %+v is admitted: %v", when, p, !admitted)
			}
		}
	}
	want("after a view change", false, TransactionProof{10, 10}, TransactionProof{20, 20})
	want("after a view change", true, TransactionProof{5, 11}, TransactionProof{15, 15})
	f.NoteEnd(TransactionEnd{Begun: 30, Decided: 31}, recentEndsTime+1)
	want("much later", false, TransactionProof{20, 20}, TransactionProof{30, 30})
	want("much later", true, TransactionProof{15, 21})
}

// The aborted transaction fills several segments, and every kind of poll must get past it.
func TestPollsPassALongAbort(t *testing.T) {
	r := transactionRig(t)
	r.send(2, 8)
	after := r.time + 1
	for range 40 {
		r.sendIn(1, 2, 200)
	}
	r.send(2, 8)
	if got := r.polledOffsets(galgo.FromFirst(), 100); got != "[0 1]" {
		t.Errorf("while it is open: %s", got)
	}
	r.apply(endOf(1, false))
	for range 10 {
		r.sendIn(2, 2, 200)
	}
	r.apply(endOf(2, false))
	r.must(r.write(true))
	for _, c := range []struct {
		from galgo.PollingStrategy
		want string
	}{{galgo.FromOffset(2), "[82 83]"}, {galgo.FromOffset(41), "[82 83]"}, {galgo.FromTimestamp(after), "[82 83]"}, {galgo.FromLast(), "[82 83]"}, {galgo.FromOffset(84), "[]"}} {
		if got := r.polledOffsets(c.from, 2); got != c.want {
			t.Errorf("from %v: got %s, want %s", c.from, got, c.want)
		}
	}
}

// The block covers the aborted offsets, and has only the committed messages after them.
func TestPollOfABlockThatBeginsAtAnAbortedOffset(t *testing.T) {
	r := transactionRig(t)
	r.sendIn(1, 2, 8)
	r.send(2, 8)
	committed := r.log[len(r.log)-1]
	r.apply(endOf(1, false))
	r.sealEarly(0)
	var k compression.BlockBuilder
	k.Add(committed.Body, func(uint32) bool { return true })
	block, err := k.Finish(testPartition, 0, 4, committed.Timestamp)
	r.must(err)
	r.mustApply(Entry{Operation: OpRewritten, Offset: r.mustApply(rewriteOf(0, 3)), Body: block})
	r.must(r.write(true))
	if got := r.polledOffsets(galgo.FromFirst(), 9); got != "[2 3]" {
		t.Errorf("got %s", got)
	}
}

// A consumer cannot store an offset beyond the last committed message.
func TestAbortsAtTheEndAreNeitherUnreadNorLost(t *testing.T) {
	r := transactionRig(t)
	r.send(10, 8)
	r.sendIn(1, 10, 8)
	r.apply(endOf(1, false))
	r.sealEarly(0)
	r.store(galgo.ConsumerGroup, 1, 9, false)
	if below := r.m.Droppable(20, 0, Retention{Now: r.time}); below != 20 {
		t.Fatalf("retention may drop the offsets below %d, want 20", below)
	}
	r.truncate(19)
	r.send(1, 8)
	if s := r.m.Stats().Snapshot(); s.FirstOffset != 20 || s.IntactFrom(20) != 10 {
		t.Errorf("the partition begins at %d, and has lost nothing from %d on; want 20 and 10", s.FirstOffset, s.IntactFrom(20))
	}
}

func TestGoldenTransactionState(t *testing.T) {
	r := transactionRig(t)
	r.sendIn(1, 2, 8)
	r.sendIn(3, 1, 8)
	r.apply(endOf(1, false))
	const z = "00000000000000"
	state, want := r.m.Transactions.State(), "02"+z+"01000000"+"00"+z+"02"+z+"01"+z+"03"+z+"01000000"+"02"+z+"03"+z
	if got := hex.EncodeToString(state.Append(nil)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := hex.EncodeToString(endOf(1, true).Body); got != "01"+z+"02"+z+"01" {
		t.Errorf("an end is encoded as %s", got)
	}
	if c, err := DecodeCheckpoint(r.m.State().Append(nil)); err != nil || c.Difference(r.m.State()) != "" {
		t.Errorf("the checkpoint does not decode to the same state: %v", err)
	}
}

func TestACommitIsReadBeforeItsEnd(t *testing.T) {
	r := transactionRig(t)
	r.sendIn(1, 1, 8)
	r.sendIn(2, 1, 8)
	r.sendIn(3, 1, 8)
	r.sendIn(4, 1, 8)
	r.apply(endOf(2, false))
	want := func(when, offsets string, early uint64) {
		t.Helper()
		var got []uint64
		for from := uint64(0); ; from = got[len(got)-1] + 1 { // The rig takes a gap within one reply for a fault.
			messages, err := pollMachine(r.m, PollRequest{Strategy: galgo.FromOffset(from), Count: 1, EarlyCommits: true})
			if r.must(err); len(messages) == 0 {
				break
			}
			got = append(got, messages[0].offset)
		}
		if s := r.m.Stats().Snapshot(); fmt.Sprint(got) != offsets || s.EarlyOffsets != early {
			t.Errorf("%s: the poll has %v and EarlyOffsets is %d, want %s and %d", when, got, s.EarlyOffsets, offsets, early)
		}
	}
	before, arrived := r.m.State(), r.m.Stats().Snapshot().Arrived
	r.m.NoteCommit(3)
	want("behind an open transaction", "[]", 0)
	r.m.NoteCommit(1)
	want("around an aborted transaction", "[0 2]", 3)
	if got := r.polledOffsets(galgo.FromFirst(), 10); got != "[]" {
		t.Errorf("a poll without EarlyCommits has %s", got)
	}
	if d := before.Difference(r.m.State()); d != "" {
		t.Errorf("the replicated state has changed: %s", d)
	}
	if r.m.Stats().Snapshot().Arrived == arrived {
		t.Error("nothing wakes the readers")
	}
	r.apply(endOf(1, true))
	want("after the first end", "[0 2]", 1)
	r.apply(endOf(3, true))
	want("after both ends", "[0 2]", 0)
}
