package cache

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"galgo/internal/partition"
	memory "galgo/internal/sys/buffer"
)

func TestAFailedLoadLeavesNoEmptyBlockForAPoll(t *testing.T) {
	withOversizeBlocks(t, func(t *testing.T, r *rig) {
		r.pollToCommit(0, time.Second)
		held := memory.Admit(memory.Serve, len(r.batches[0]), time.Minute).Make()
		q := partition.ColdQuery{ColdSegment: r.segments[0], Offset: 1}
		var empty, rounds atomic.Int64
		var wg sync.WaitGroup
		for ; rounds.Load() < 30 && empty.Load() == 0; rounds.Add(1) {
			r.WithoutWaits().Block(q)
			for range 3 {
				wg.Go(func() {
					time.Sleep(turnWait)
					for range 3000 {
						b, err := r.WithoutWaits().Block(q)
						if err == nil && len(b.Batches) == 0 && empty.Add(1) == 1 {
							t.Errorf("no error, offsets %d..%d, 0 bytes, round %d", b.First, b.Next, rounds.Load())
						}
					}
				})
			}
			wg.Wait()
			time.Sleep(3 * turnWait)
		}
		runtime.KeepAlive(held)
	})
}
