package wal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// A succession has the records of two replicas of group 1 that follow each other in one log. Each list begins with a state.
type succession struct {
	former, next []Record
	other        Record // of group 2, which stays
}

func newSuccession() *succession {
	// A state is longer than a sector, so that a power loss can tear it and keep the KindForget before it.
	state := func(s string) Record { return Record{Kind: KindState, Group: 1, State: bytes.Repeat([]byte(s), 80)} }
	p, q := newPrepares(), newPrepares()
	q.seed = 100
	return &succession{
		former: []Record{state("member 1"), p.next(1, 900), p.next(1, 900), p.next(1, 900)},
		next:   []Record{state("member 2"), q.next(1, 700), q.next(1, 700)},
		other:  p.next(2, 10),
	}
}

// begin writes the records of the former replica, and forgets them.
func (s *succession) begin(t *testing.T, d *memdisk.Disk) *Log {
	t.Helper()
	l, _ := mustOpen(t, d)
	must(t, l.Write(append(slices.Clone(s.former), s.other), true))
	l.Forget(1)
	return l
}

// hasOps reports whether group 1 has exactly these prepares.
func hasOps(l *Log, ops []Record) bool {
	last, _ := l.Last(1)
	return last == vsr.Op(len(ops)) && !slices.ContainsFunc(ops, func(r Record) bool {
		p, err := l.Read(1, r.Header.Op)
		return err != nil || p.Header != *r.Header || !bytes.Equal(p.Body, r.Body)
	})
}

// reopen returns how many records of the next replica a disk has, or -1 if it still has the former one. It fails on a mixture.
func (s *succession) reopen(t *testing.T, d *memdisk.Disk) (*Log, int) {
	t.Helper()
	l, rec := mustOpen(t, d)
	if _, id := l.Last(2); id != s.other.Header.Identity {
		t.Fatal("group 2 has lost its op")
	}
	var state []byte
	if i := slices.IndexFunc(rec.Groups, func(g RecoveredGroup) bool { return g.Group == 1 }); i >= 0 {
		state = rec.Groups[i].State
	}
	last, _ := l.Last(1)
	switch n := int(last) + 1; {
	case bytes.Equal(state, s.former[0].State) && hasOps(l, s.former[1:]):
		return l, -1
	case state == nil && last == 0:
		return l, 0
	case bytes.Equal(state, s.next[0].State) && n <= len(s.next) && hasOps(l, s.next[1:n]):
		return l, n
	}
	t.Fatalf("group 1 has the state %.8q and ends at op %d, which are not of one replica", state, last)
	return nil, 0
}

// The first state record of a replica ends the ops of the former one without a Reclaim, and a later one ends nothing.
func TestStateOfSuccessorEndsFormerOps(t *testing.T) {
	for first := 1; first <= 3; first++ {
		t.Run(fmt.Sprintf("%d records in the first batch", first), func(t *testing.T) {
			s, d := newSuccession(), memdisk.New(memdisk.Options{})
			l := s.begin(t, d)
			must(t, l.Write(s.next[:first], true))
			if _, n := s.reopen(t, d.Clone().PowerLoss(nil)); n != first || !hasOps(l, s.next[1:first]) {
				t.Fatalf("a start finds %d records of the successor, want %d, which the open log must have too", n, first)
			}
			must(t, l.Write(s.next[first:], true))
			must(t, l.Write(s.next[:1], true))
			must(t, l.Close())
			if _, n := s.reopen(t, d); n != len(s.next) {
				t.Fatalf("after a second state a start finds %d records of the successor, want %d", n, len(s.next))
			}
		})
	}
}

// Forget alone is not durable, so a start must forget the former replica again before the successor writes.
func TestCrashBetweenForgetAndSuccessor(t *testing.T) {
	s, d := newSuccession(), memdisk.New(memdisk.Options{})
	s.begin(t, d)
	d = d.PowerLoss(nil)
	l, n := s.reopen(t, d)
	if n != -1 {
		t.Fatal("the former replica is gone")
	}
	l.Forget(1)
	must(t, l.Write(s.next, true))
	if _, n := s.reopen(t, d.PowerLoss(nil)); n != len(s.next) {
		t.Fatalf("a start finds %d records of the successor, want %d", n, len(s.next))
	}
}

// A Reclaim writes a KindForget for each group that has none yet. A second one would end the successor.
func TestReclaimKeepsSuccessor(t *testing.T) {
	s, d := newSuccession(), memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	must(t, l.Write(s.former, true))
	must(t, l.Write([]Record{newPrepares().next(3, 2*FileSizeMin), s.other}, true))
	l.Forget(1)
	l.Forget(3)
	must(t, l.Write(s.next, true))
	oldest := l.oldest()
	must(t, l.Reclaim())
	if l.oldest() == oldest {
		t.Fatal("no file was freed")
	}
	if _, n := s.reopen(t, d.PowerLoss(nil)); n != len(s.next) {
		t.Fatalf("a start finds %d records of the successor, want %d", n, len(s.next))
	}
}

// After a crash at any disk call of the successor, a start finds one replica or none, and all that was acknowledged.
func TestCrashAtEachCallOfSuccessor(t *testing.T) {
	s, whole := newSuccession(), memdisk.New(memdisk.Options{})
	s.begin(t, whole)
	between := false
	for call, written := whole.Calls()+1, 0; written < len(s.next); call++ {
		for mix := range uint64(24) {
			rng := rand.New(rand.NewPCG(uint64(call), mix))
			d := memdisk.CrashAt(call, rng)
			written = s.writeUntilCrash(t, s.begin(t, d))
			_, n := s.reopen(t, d.PowerLoss(rng))
			if written > 0 && n < written {
				t.Fatalf("call %d, mixture %d: a start finds %d records of the successor, want at least %d", call, mix, n, written)
			}
			between = between || n == 0
		}
	}
	if !between {
		t.Error("no crash has fallen between the KindForget and the state")
	}
}

// writeUntilCrash returns how many records of the next replica the log has acknowledged.
func (s *succession) writeUntilCrash(t *testing.T, l *Log) int {
	t.Helper()
	for i := range s.next {
		err := l.Write(s.next[i:i+1], true)
		if errors.Is(err, memdisk.ErrCrashed) {
			return i
		}
		must(t, err)
	}
	return len(s.next)
}
