package partition

import (
	"math"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
)

// oneQueue declares the queue 0.
type oneQueue struct{ lapses bool }

func (oneQueue) IDs(yield func(uint32) bool) { yield(0) }
func (oneQueue) Creator(uint32) uint32       { return 0 }
func (q oneQueue) Lapses(uint32) bool        { return q.lapses }

// withQueue starts a queue that has scanned up to an offset, and has not finished the runs.
func withQueue(m *Machine, scanned uint64, runs ...queue.Run) *Machine {
	m.Queues.Apply(&queue.Op{Steps: []queue.Step{{Action: queue.Start}}, Scan: queue.Scan{To: scanned, Runs: runs}}, m.QueueLog(1000))
	return m
}

func deadAt(offset uint64) queue.Run {
	return queue.Run{From: offset, To: offset + 1, State: queue.Dead}
}

func TestQueuesRestrictTruncations(t *testing.T) {
	backlog := queue.Run{From: 25, To: 50}
	held := func(now uint64, lapses bool) Retention {
		return Retention{Now: now, Bytes: 1, KeepUnread: true, Queues: oneQueue{lapses}}
	}
	forced := Retention{Bytes: 1, Queues: oneQueue{}}
	for name, c := range map[string]struct {
		m              *Machine
		rule           Retention
		first, removed uint64
	}{
		"a backlog holds for ever":     {withQueue(fiveSegments(), 50, backlog), held(2*offsetExpiry, false), 20, 0},
		"that of a share group holds":  {withQueue(fiveSegments(), 50, backlog), held(offsetExpiry+999, true), 20, 0},
		"and lapses":                   {withQueue(fiveSegments(), 50, backlog), held(offsetExpiry+1000, true), 40, 15},
		"a forced limit counts it":     {withQueue(fiveSegments(), 50, backlog), forced, 40, 15},
		"also behind a dead letter":    {withQueue(fiveSegments(), 50, deadAt(19), backlog), forced, 10, 15},
		"a dead letter at offset 0":    {withQueue(fiveSegments(), 50, deadAt(0)), forced, 0, 0},
		"unscanned messages wait":      {withQueue(fiveSegments(), 15, queue.Run{To: 15}), forced, 10, 15},
		"a queue that has not started": {fiveSegments(), forced, 0, 0},
	} {
		if below, forced := c.m.Disposable(c.rule); below > 0 {
			(&rig{m: c.m}).truncate(c.m.Droppable(below, forced, c.rule) - 1)
		}
		if first, removed := c.m.log.first(), c.m.Queues.Status(0).Removed; first != c.first || removed != c.removed {
			t.Errorf("%s: first offset %d and %d removed, want %d and %d", name, first, removed, c.first, c.removed)
		}
		if below, _ := c.m.Disposable(c.rule); below > 0 {
			t.Errorf("%s: another truncation is due, below %d", name, below)
		}
	}
}

func TestWaitForScansIsBounded(t *testing.T) {
	m := withQueue(fiveSegments(), 0)
	for i, uptime := range []uint64{5, scanWaitMax + 4, scanWaitMax + 5} {
		rule := Retention{Bytes: 1, Uptime: uptime}
		m.AwaitScans(rule)
		if below, _ := m.Disposable(rule); (below == 40) != (i == 2) {
			t.Errorf("at uptime %d: below %d", uptime, below)
		}
	}
	m = withQueue(loaded(segment.Manifest{Next: 2, Time: 2, Segments: []segment.Info{
		{Size: 100, Time: 1, Sealed: true}, {Base: 1, Last: 1, Size: scanWaitBytes, Time: 2, Sealed: true},
	}}), 0)
	if below := m.Droppable(2, 2, Retention{Bytes: 1}); below != 1 {
		t.Errorf("far above the size limit: below %d, want 1", below)
	}
}

func TestRetentionWaitsForScansThatAdvance(t *testing.T) {
	m, rule := fiveSegments(), Retention{Bytes: 1}
	for scanned := uint64(0); scanned < 40; scanned += 10 {
		rule.Uptime += scanWaitMax - 1
		if withQueue(m, scanned); scanned > 10 { // A backup may apply the truncation before it looks again.
			(&rig{m: m}).truncate(scanned - 1)
		}
		m.AwaitScans(rule)
		if below := m.Droppable(40, 40, rule); below > scanned {
			t.Errorf("scanned up to %d: below %d", scanned, below)
		}
	}
	m = withQueue(loaded(segment.Manifest{Next: 2, Time: 2, Segments: []segment.Info{
		{Size: 100, Time: 1, Sealed: true}, {Base: 1, Last: 1, Size: scanWaitBytes, Time: 2, Sealed: true},
	}}), 0)
	if m.AwaitScans(rule); m.Droppable(2, 2, rule) != 0 {
		t.Error("a limit that is lowered by much waits for no scan")
	}
}

func TestSeekInFlightHoldsATruncation(t *testing.T) {
	m := withQueue(fiveSegments(), 50)
	m.Frontier().Inherit(Entry{Op: 1, Operation: OpQueue, Body: (&queue.Op{Steps: []queue.Step{{Action: queue.Seek, From: 15}}}).Append(nil)})
	if below := m.Droppable(40, 0, Retention{}); below != 10 {
		t.Errorf("below %d, want 10", below)
	}
}

func TestDeletionOfSegmentsEndsAtAQueue(t *testing.T) {
	for _, unfinished := range []queue.Run{deadAt(29), {From: 20, To: 50}} {
		m := withQueue(fiveSegments(), 50, unfinished)
		if oldest, bounded := m.Oldest(4).Below, m.Bounded(Bound{40, math.MaxUint64}, true); oldest != 20 || bounded != 20 {
			t.Errorf("%+v: below %d and %d, want 20", unfinished, oldest, bounded)
		}
	}
}

func TestQueueExplainsHeldBytes(t *testing.T) {
	m, rule := withQueue(fiveSegments(), 50, queue.Run{From: 19, To: 50}), Retention{Bytes: 1, KeepUnread: true}
	m.MeasureHeld(rule)
	if got := m.Consumers(rule); !slices.Equal(got, []Consumer{{Kind: galgo.ConsumerGroup, Held: 300}}) || m.Stats().Snapshot().Held != 300 {
		t.Errorf("%+v of %d bytes, want a group with all 300", got, m.Stats().Snapshot().Held)
	}
}
