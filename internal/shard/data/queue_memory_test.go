package data

import (
	"testing"

	"galgo/internal/partition"
	"galgo/internal/partition/queue"
)

// queuesOfUsers gives each user a hundred ids.
type queuesOfUsers struct{ unstartedQueue }

func (queuesOfUsers) Creator(id uint32) uint32 { return id / 100 }

func TestLargeQueuesLeaveRoomForOthers(t *testing.T) {
	const limit, step = 1 << 20, 64
	for _, c := range []struct{ large, neighbour, want uint32 }{{9, 99, limit / 20}, {90, 100, limit / 8}} {
		s := newQueuedShard(t, "")
		s.cfg.QueueBytes, s.rule.Queues, s.revision = limit, queuesOfUsers{}, 1
		g, memory, now := s.groups.byID[1], s.queueMemory, int64(0)
		grows := func(id uint32) bool {
			if now += creatorsInterval; memory.isCrowded(g, id, now) {
				return false
			}
			from := s.m.Queues.Status(id).Next
			s.m.Queues.Apply(&queue.Op{Queue: id, Steps: []queue.Step{{Action: queue.Start}},
				Scan: queue.Scan{From: from, To: from + step, Runs: []queue.Run{{From: from, To: from + step, State: queue.Dead}}}}, &queue.Log{End: partition.ShardQueueBytesMax})
			memory.resize(g, s.m.Queues.Size())
			return true
		}
		for id := uint32(0); grows(id % c.large); {
			id++
		}
		for grows(c.neighbour) {
		}
		if got, all := s.m.Queues.SizeOf(c.neighbour), s.m.Queues.Size(); got < uint64(c.want) || all > 2*limit {
			t.Errorf("%+v: the neighbour gets %d of %d bytes", c, got, all)
		}
	}
}
