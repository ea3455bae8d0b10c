package data

import (
	"testing"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/segment"
)

// newGatheringShard returns a shard that leaves the files of release 0.4.0 while that gathers writes: medium batches are
// written directly. wantAfterStart starts a shard without that setting.
func newGatheringShard(t *testing.T) *directShard {
	return newDirectShardWith(t, func(c *Config) { c.DirectFrom = segment.GatherFloor }, spec(1))
}

func TestStartReadsGatheredBatches(t *testing.T) {
	p := newGatheringShard(t)
	for range 3 {
		p.store(1, segment.GatherFloor)
	}
	p.drive()
	p.wantLog("placed placed placed")
	p.wantAfterStart(p.disk.PowerLoss(nil), 4)
}

// The batch follows the checkpoint in its segment, and the log has no op that would explain it.
func TestStartDropsAGatheredBatchWithoutARecord(t *testing.T) {
	p := newGatheringShard(t)
	p.holds = func(q sched.Queue) bool { return q == sched.QueueLog }
	p.store(1, segment.GatherFloor)
	p.drive()
	p.wantAfterStart(p.disk.PowerLoss(nil), 1)
}
