package cache

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"galgo/internal/partition"
	memory "galgo/internal/sys/buffer"
)

// withOversizeBlocks lets only one block have a turn at a time.
func withOversizeBlocks(t *testing.T, test func(*testing.T, *rig)) {
	defer memory.SetOversize(0)
	withRig(t, 1, 1<<20, func(t *testing.T, r *rig) {
		memory.SetOversize(1 << 10)
		test(t, r)
	})
}

// pollToCommit repeats a read after each pause, and returns how often it has failed.
func (r *rig) pollToCommit(offset int, pause time.Duration) (failures int) {
	for ; failures < 10; failures++ {
		began := time.Now()
		b, err := r.WithoutWaits().Block(partition.ColdQuery{ColdSegment: r.segments[0], Offset: uint64(offset)})
		if time.Since(began) > 0 {
			r.t.Errorf("a poll that commits has waited for %v", time.Since(began))
		}
		if err == nil {
			b.Pin.Release()
			if !bytes.Equal(b.Batches, r.batches[offset]) {
				r.t.Errorf("offset %d has other bytes", offset)
			}
			return failures
		}
		_, pending := errors.AsType[*partition.Pending](err)
		if !pending {
			r.t.Fatal(err)
		}
		time.Sleep(pause)
	}
	r.t.Fatalf("offset %d is never served", offset)
	return failures
}

func TestRepeatOfAPollThatCommitsGetsAnOversizeBatch(t *testing.T) {
	withOversizeBlocks(t, func(t *testing.T, r *rig) {
		r.pollToCommit(0, 10*time.Second)
		for offset := 1; offset < 4; offset++ {
			if r.pollToCommit(offset, time.Second) != 1 || r.pollToCommit(offset, time.Second) != 0 {
				t.Errorf("offset %d waits for the previous batch, or is not there for a second read", offset)
			}
		}
		if r.store.blocks.Load() != 4 {
			t.Errorf("%d blocks were loaded, want 4", r.store.blocks.Load())
		}
	})
}

func TestKeptBatchGivesUpItsTurn(t *testing.T) {
	withOversizeBlocks(t, func(t *testing.T, r *rig) {
		r.pollToCommit(0, time.Second)
		_, err := r.WithoutWaits().Block(partition.ColdQuery{ColdSegment: r.segments[0], Offset: 1})
		time.Sleep(time.Second)
		if err == nil || r.store.blocks.Load() != 2 {
			t.Fatalf("%d blocks were loaded, and the first read returns %v", r.store.blocks.Load(), err)
		}
		if memory.Admit(memory.Follow, len(r.batches[0]), memory.HoldTimeout) == nil {
			t.Error("replication waits for a reader that has left")
		}
	})
}
