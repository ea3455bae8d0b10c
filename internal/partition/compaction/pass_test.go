package compaction

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
	"galgo/internal/testutil/testenv"
)

// stopAfter returns a step that ends a pass after n calls.
func stopAfter(n int) func() error {
	return func() error {
		if n--; n < 0 {
			return errStopped
		}
		return nil
	}
}

// Passes remove exactly what a naive model removes, wherever they are interrupted. No value is lost or comes back.
func TestPassesAgreeWithAModel(t *testing.T) {
	for seed := range testenv.Rounds(uint64(12)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := newRig(t, seed, []uint64{4 << 10, 32 << 10}[seed%2], []int{1 << 20, 40 * entrySize}[seed/2%2])
			keys := []int{3, 40, 200}[seed%3]
			r.recordShare = []float64{1, 0.8, 0, 0.5, 1}[seed%5]
			r.rule.Compaction.DirtyRatio = []float64{0, 0.6}[seed/4%2]
			for range 25 {
				for range r.rng.IntN(6) {
					r.sendRandom(1+r.rng.IntN(12), keys)
				}
				if r.rng.IntN(2) == 0 {
					r.seal()
				}
				if r.wait(r.rng.Uint64N(8)); r.rng.IntN(3) == 0 {
					r.save()
				}
				step := []func() error{proceed, stopAfter(r.rng.IntN(20))}[r.rng.IntN(2)]
				if err := r.pass(step); !errors.Is(err, errStopped) {
					r.must(err)
				}
				r.check()
				r.checkReads()
			}
			r.checkIdle()
		})
	}
}

// checkIdle checks that a partition without sends shrinks to one message for each key, and then needs no more passes.
func (r *rig) checkIdle() {
	r.send(keyed("last", []byte("value")))
	r.seal()
	r.rule.Compaction.DirtyRatio = 0
	for range 2 {
		r.must(r.pass(proceed))
		r.wait(r.rule.Compaction.TombstoneRetention)
	}
	r.check()
	withKey := slices.DeleteFunc(slices.Clone(r.want), func(m galgo.Message) bool { return keyOf(m) == "" })
	if _, due := r.m.DueCleaning(r.rule); due || len(withKey) != len(r.table) {
		r.t.Errorf("%d messages are left for %d keys; a pass is due: %t", len(withKey), len(r.table), due)
	}
}

// checkReads polls by offset, by time and backwards, at random positions in and between gaps.
func (r *rig) checkReads() {
	for range 6 {
		offset, time, count := r.rng.Uint64N(r.m.NextOffset()+2), r.rng.Uint64N(r.time+2), 1+r.rng.IntN(30)
		at := sort.Search(len(r.want), func(i int) bool { return r.want[i].Offset >= offset })
		since := sort.Search(len(r.want), func(i int) bool { return r.want[i].ServerTimestamp >= time })
		from := func(i, n int) []galgo.Message { return r.want[i:min(i+n, len(r.want))] }
		r.wantPoll(partition.PollRequest{Strategy: galgo.FromOffset(offset), Count: uint32(count)}, from(at, count))
		r.wantPoll(partition.PollRequest{Strategy: galgo.FromOffset(offset), Count: uint32(count), Bytes: 1}, from(at, 1))
		r.wantPoll(partition.PollRequest{Strategy: galgo.FromTimestamp(time), Count: uint32(count)}, from(since, count))
		r.wantPoll(partition.PollRequest{Strategy: galgo.FromLast(), Count: uint32(count)}, r.want[max(len(r.want)-count, 0):])
		if offset > 0 {
			r.wantPoll(partition.PollRequest{Strategy: galgo.FromLast(), Below: offset, Count: uint32(count)}, r.want[max(at-count, 0):at])
		}
	}
}

func TestTombstoneOutlivesItsValueByItsRetention(t *testing.T) {
	r := newRig(t, 1, 4096, 1<<20)
	r.send(keyed("a", []byte("1")), keyed("a", nil), keyed("b", []byte{}), keyed("", nil), keyed("c", nil))
	r.seal()
	r.wait(1000) // The age of the tombstone itself does not count.
	r.must(r.pass(proceed))
	r.wait(9)
	r.must(r.pass(proceed))
	r.wantOffsets(1, 2, 3, 4)

	r.wait(1)
	r.must(r.pass(proceed))
	r.wantOffsets(2, 3, 4) // An empty value is no tombstone, and the newest message stays.

	r.send(keyed("d", []byte("1")))
	r.seal()
	r.must(r.pass(proceed))
	r.wantOffsets(2, 3, 5)
}

func TestTinySegmentsDoNotPileUp(t *testing.T) {
	r := newRig(t, 1, 1<<20, 1<<20)
	r.rule.RollBytes = 100
	for range 30 {
		r.send(keyed("a", []byte("1")))
		r.seal()
		r.must(r.pass(proceed))
	}
	if r.wantOffsets(29); r.m.Store().Len() > 1 {
		t.Errorf("one message is left in %d segments", r.m.Store().Len())
	}
}

// A joined segment has the age of its newest part, so frequent passes would keep old messages from expiring.
func TestSegmentsOfDifferentAgesAreNotJoined(t *testing.T) {
	r := newRig(t, 1, 1<<20, 1<<20)
	r.rule.Expiry = 8000
	for i := range 6 {
		r.time = max(r.time, uint64(i/2)*1000)
		r.send(keyed(fmt.Sprint(i), []byte("1")))
		r.seal()
		r.must(r.pass(proceed))
	}
	if r.check(); r.m.Store().Len() != 3 {
		t.Errorf("%d segments, want one for each eighth of the expiry", r.m.Store().Len())
	}
}

// spillingRig has more keys than its table takes, and enough that the spill writes to its file.
func spillingRig(t *testing.T) *rig {
	r := newRig(t, 1, 64<<10, 512*entrySize)
	for range 30 {
		r.sendRandom(100, 1500)
	}
	r.seal()
	return r
}

func TestKeysBeyondTheMemoryAreSpilled(t *testing.T) {
	r := spillingRig(t)
	for range 2 { // The second pass has clean segments too.
		spilled := 0
		r.must(r.pass(func() error {
			spilled = max(spilled, len(r.disk.Bytes(r.cfg.Spill)))
			return nil
		}))
		if r.check(); spilled == 0 || slices.Contains(r.disk.Names(), r.cfg.Spill) {
			t.Fatalf("the spill had %d bytes, and the files are now %v", spilled, r.disk.Names())
		}
		r.sendRandom(1000, 1500)
		r.seal()
	}
}

func TestCorruptSpillRemovesNothing(t *testing.T) {
	r, flipped := spillingRig(t), false
	err := r.pass(func() error {
		if !flipped && len(r.disk.Bytes(r.cfg.Spill)) > 0 {
			r.disk.FlipBit(r.cfg.Spill, 12, 0) // in the number of a message
			flipped = true
		}
		return nil
	})
	if r.check(); err == nil || !strings.Contains(err.Error(), "spill is corrupt") || len(r.want) != 3000 {
		t.Errorf("%d messages are left after the error %v", len(r.want), err)
	}
}

func TestPassEndsWithoutSpace(t *testing.T) {
	r := spillingRig(t)
	for checks := 0; ; checks++ {
		left := checks
		r.cfg.CheckSpace = func(uint64) error {
			if left--; left < 0 {
				return disk.ErrNoSpace
			}
			return nil
		}
		err := r.pass(proceed)
		if r.check(); slices.Contains(r.disk.Names(), r.cfg.Spill) || err == nil && checks == 0 {
			t.Fatalf("after %d checks, the error is %v and the files are %v", checks, err, r.disk.Names())
		}
		if !errors.Is(err, disk.ErrNoSpace) {
			r.must(err)
			return
		}
	}
}

func TestCorruptBatchEndsThePass(t *testing.T) {
	r := newRig(t, 1, 1<<20, 1<<20)
	r.send(keyed("a", []byte("1")))
	second := r.m.Store().Bytes()
	r.send(keyed("a", []byte("2")))
	r.seal()
	r.save()
	r.disk.FlipBit(r.m.Store().Scan(segment.Position{}).File(), int64(r.m.Store().Bytes()-1), 0)
	corrupt, ok := errors.AsType[*CorruptError](r.pass(proceed))
	if !ok || corrupt.At != (segment.Position{Pos: second, Offset: 1}) || r.m.Store().At(0).Edition != 0 {
		t.Errorf("the error is %v, and the segment is %+v", corrupt, r.m.Store().At(0))
	}
}
