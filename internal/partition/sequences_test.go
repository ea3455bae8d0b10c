package partition

import (
	"fmt"
	"math"
	"testing"
)

func TestSequenceGolden(t *testing.T) {
	id := NewSequencedProducer(0x0102).ID
	if got := fmt.Sprintf("%x %x", id[:], NewSequence(3, 5, 7)); got != "6b61666b610000000201000000000000 6000000140007" {
		t.Error(got)
	}
}

func TestAnUnknownStrictProducerStartsAtZero(t *testing.T) {
	r, id := newRig(t, smallConfig(newDisk())), NewProducer(StrictProducer, make([]byte, StrictProducer.UniqueSize())).ID
	for first, want := range map[int32]Verdict{0: Fresh, 77: Unknown} {
		if got, _ := r.m.CheckSequenced(id, NewSequence(1, first, 2), false); got != want {
			t.Errorf("sequence %d: verdict %d, want %d", first, got, want)
		}
	}
}

func TestSequenceRules(t *testing.T) {
	d := newDisk()
	r, id := newRig(t, smallConfig(d)), NewSequencedProducer(9).ID
	want := func(s Sequence, follows bool, verdict Verdict) {
		t.Helper()
		if got, _ := r.m.CheckSequenced(id, s, follows); got != verdict {
			t.Errorf("epoch %d, sequence %d: verdict %d, want %d", s.epoch(), s.first(), got, verdict)
		}
	}
	want(NewSequence(1, 77, 2), false, Fresh)
	want(NewSequence(1, 77, 2), true, Gap)
	for i := int32(200); i >= 0; i -= 2 { // more than are remembered, up to the wrap
		r.sendAs(id, uint64(NewSequence(1, math.MaxInt32-i, 2)), 2, 1)
	}
	for range 2 {
		want(NewSequence(1, math.MaxInt32, 2), false, Duplicate)
		want(NewSequence(1, math.MaxInt32, 1), false, Gap)
		want(NewSequence(1, math.MaxInt32-200, 2), false, Gap)
		want(NewSequence(1, 1, 5), false, Fresh)
		want(NewSequence(1, 2, 5), false, Gap)
		want(NewSequence(2, 0, 5), false, Fresh)
		want(NewSequence(2, 1, 5), false, Gap)
		want(NewSequence(0, 1, 5), false, Fenced)
		r.must(r.save())
		r.must(r.reopen(d))
	}
	r.m.Frontier().NoteInFlight(id, uint64(NewSequence(1, 1, 5)))
	want(NewSequence(1, 1, 5), false, InFlight)
	want(NewSequence(1, 6, 1), true, Fresh)
	r.m.ResetFrontier()
	want(NewSequence(1, 6, 1), true, Gap)
}
