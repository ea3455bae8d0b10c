package data

import (
	"runtime"
	"testing"

	"galgo/internal/metadata/schema"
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
			memory.resize(g, queueUsage{bytes: s.m.Queues.Size()})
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

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// Each queue gets the largest scans and takes that a node can send, until it has no use for more.
func TestManyQueuesStayWithinTheLimit(t *testing.T) {
	const limit, queues, emptyQueue = 2 << 20, 400, 3 << 10
	for name, c := range map[string]struct {
		order   queue.Order
		run     func(offset uint64) queue.Run
		rejects bool
	}{
		"ordered backlog": {order: queue.DeadPass, run: func(o uint64) queue.Run { return queue.Run{Key: 1 + o*0x9e3779b97f4a7c15} }},
		"delayed":         {run: func(o uint64) queue.Run { return queue.Run{State: queue.Scheduled, Time: 1e12 + o} }},
		"delayed alike":   {run: func(uint64) queue.Run { return queue.Run{State: queue.Scheduled, Time: 1e12} }},
		"dead letters":    {run: func(uint64) queue.Run { return queue.Run{} }, rejects: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newQueuedShard(t, "")
			s.cfg.QueueBytes, s.rule.Queues, s.revision = limit, queuesOfUsers{}, 1
			g, log, now := s.groups.byID[1], &queue.Log{End: 1 << 40}, int64(0)
			s.cfg.Clocks, s.cfg.Level = func() (int64, int64) { return 1e6, now }, func() schema.Level { return schema.Level7 }
			run := func(id uint32, step queue.Step, scans bool) queue.Result {
				op := &queue.Op{Queue: id, Rules: queue.Rules{LeasedMax: queue.LeasedMax, Order: c.order}, Steps: []queue.Step{step}}
				op.Scan.From = s.m.Queues.Status(id).Next
				for op.Scan.To = op.Scan.From; scans && op.Scan.To < op.Scan.From+queue.ScanRunsMax; op.Scan.To++ {
					r := c.run(op.Scan.To)
					r.From, r.To = op.Scan.To, op.Scan.To+1
					op.Scan.Runs = queue.AppendRun(op.Scan.Runs, r)
				}
				if now += creatorsInterval; !s.queueOps.admit(g, op, log) {
					return queue.Result{}
				}
				reply, _ := s.m.Queues.Apply(op, log)
				g.queues.measuredAt--
				s.queueMemory.measure(g)
				return reply.Results[0]
			}
			before, take := liveHeap(), queue.Step{Action: queue.Take, Count: queue.LeasedMax, Time: 1e9}
			for id := range uint32(queues) {
				run(id, queue.Step{Action: queue.Start}, false)
			}
			for id := range uint32(queues) {
				run(id, queue.Step{Action: queue.Start}, true)
				for taken := (queue.Result{Epoch: 1}); c.rejects && taken.Epoch != 0; {
					taken = run(id, take, true)
					for _, r := range taken.Runs {
						run(id, queue.Step{Action: queue.Reject, From: r.From, To: r.To}, false)
					}
				}
			}
			size, heap := s.m.Queues.Size(), liveHeap()-before
			t.Logf("%d bytes by the estimate, %d on the heap", size, heap)
			if most := 2*limit + queues*2*queue.FloorMin; size > uint64(most) || heap > int64(most+queues*emptyQueue) {
				t.Errorf("the limit is %d bytes", limit)
			}
			const neighbour = 100 * queues
			run(neighbour, queue.Step{Action: queue.Start}, false)
			run(neighbour, take, true)
			if got := s.m.Queues.SizeOf(neighbour); got < queue.FloorMax && !c.rejects {
				t.Errorf("the only queue of another user gets %d bytes", got)
			}
			take.Count = 10
			if c.order != queue.Unordered {
				for range 100 {
					taken := run(queues-1, take, true).Runs
					if queue.Count(taken) != 10 {
						t.Fatalf("a worker gets %+v", taken)
					}
					run(queues-1, queue.Step{Action: queue.Accept, From: taken[0].From, To: taken[0].To}, false)
				}
			}
		})
	}
}

func TestNoOpHasAFloorUntilAllNodesKnowIt(t *testing.T) {
	for level, known := range map[schema.Level]bool{schema.Level6: false, schema.Level7: true} {
		s := newQueuedShard(t, "")
		s.cfg.QueueBytes, s.rule.Queues, s.revision = 1, queuesOfUsers{}, 1
		s.cfg.Clocks, s.cfg.Level = func() (int64, int64) { return 1e6, 0 }, func() schema.Level { return level }
		g, log := s.groups.byID[1], &queue.Log{End: 1}
		for id := range uint32(100) {
			s.m.Queues.Apply(&queue.Op{Queue: id, Steps: []queue.Step{{Action: queue.Start}}}, log)
		}
		s.queueMemory.resize(g, queueUsage{bytes: 100, count: s.m.Queues.Len()})
		op := &queue.Op{Queue: 99, Steps: []queue.Step{{Action: queue.Take, Count: 1}}}
		s.queueOps.admit(g, op, log)
		if !op.Crowded || (op.Floor != 0) != known {
			t.Errorf("all nodes know floors: %v; the op is crowded: %v, with the floor %d", known, op.Crowded, op.Floor)
		}
	}
}
