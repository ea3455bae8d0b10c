package data

import (
	"errors"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

const (
	medium = segment.GatherFloor
	large  = segment.DirectWriteFloor
)

// newGatheringShard returns a shard that gathers batches from medium to large, until its next tick.
func newGatheringShard(t *testing.T, allowed bool, specs ...shard.GroupSpec) *directShard {
	p := newDirectShardWith(t, func(c *Config) {
		c.DirectFrom, c.Gather = large, GatherConfig{From: medium, ToggleTicks: 1, Allowed: func() bool { return allowed }}
	}, specs...)
	p.direct.gatherer.ticks = 0
	p.Tick()
	return p
}

func isGather(q sched.Queue) bool { return q >= sched.QueueGather }

func TestGatheredBatchesShareOneWriteAndOneSync(t *testing.T) {
	p := newGatheringShard(t, true, spec(1))
	calls := len(p.disk.Trace())
	p.disk.written = 0
	for range 3 {
		p.store(1, large/2)
	}
	p.drive()
	var ops []memdisk.Op
	for _, c := range p.disk.Trace()[calls:] {
		if isSegment(c.Name) && (c.Op == memdisk.OpWrite || c.Op == memdisk.OpSync) {
			ops = append(ops, c.Op)
		}
	}
	if !slices.Equal(ops, []memdisk.Op{memdisk.OpWrite, memdisk.OpSync}) {
		t.Errorf("the segment got %v", ops)
	}
	if p.save(); p.disk.written/(large/2) != 3 {
		t.Errorf("%d bytes are written for three batches of %d", p.disk.written, large/2)
	}
	p.wantAfterStart(p.disk.PowerLoss(nil), 4)
}

func TestRecordsWaitForGatheredBatches(t *testing.T) {
	p := newGatheringShard(t, true, spec(1), spec(2))
	p.holds = isGather
	first := p.store(1, medium)
	for _, size := range []int{10, medium, large, medium} {
		p.store(1, size)
	}
	p.drive()
	p.store(1, medium) // during the group's turn
	p.drive()
	p.groups.byID[1].directWriter.Persist(replica.Promise{}, func() {})
	stored(t, p.Shard, &p.now, 2, 10)
	if p.wantLog(""); *first == galgo.CodeOK {
		t.Error("a batch is acknowledged before it is written")
	}
	p.release()
	p.wantLog("placed prepare placed placed placed placed state")
	p.wantAfterStart(p.disk.PowerLoss(nil), 7)
}

// The batch follows the checkpoint in its segment, and the log has no op that would explain it.
func TestStartDropsAGatheredBatchWithoutARecord(t *testing.T) {
	p := newGatheringShard(t, true, spec(1))
	p.holds = func(q sched.Queue) bool { return q == sched.QueueLog }
	p.store(1, medium)
	p.drive()
	p.wantAfterStart(p.disk.PowerLoss(nil), 1)
}

func TestWhatIsNotGathered(t *testing.T) {
	for name, p := range map[string]*directShard{"an old level": newGatheringShard(t, false, spec(1)), "a memory topic": newGatheringShard(t, true, memorySpec(1))} {
		if p.send(medium); len(p.log.DirectOpsAbove(1, 0)) > 0 {
			t.Errorf("%s: the batch is written directly", name)
		}
	}
}

func TestFailedGatheredWriteGoesThroughTheLog(t *testing.T) {
	p := newGatheringShard(t, true, spec(1), spec(2))
	p.disk.Inject(memdisk.Fault{Class: memdisk.NoSpace, Match: isSegment, Keep: 100})
	p.store(1, medium)
	p.store(2, medium)
	p.send(medium, medium)
	if p.wantLog("prepare prepare placed"); len(p.log.DirectOpsAbove(2, 0)) != 1 {
		t.Error("the failure has affected another group")
	}
	p.wantAfterStart(p.disk.PowerLoss(nil), 4)
}

func TestFailedSyncOfGatheredBatchesIsFatal(t *testing.T) {
	p := newGatheringShard(t, true, spec(1))
	var failure error
	p.fail = func(err error) { failure = err }
	p.disk.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Match: isSegment, KeepCache: true})
	p.store(1, medium)
	if p.drive(); !errors.Is(failure, segment.ErrSync) {
		t.Errorf("the shard ends with %v, want %v", failure, segment.ErrSync)
	}
	p.wantLog("")
}

// crowdedShard has more groups with a gathered batch than can have their turn. Group 1 is the last, and no turn ends.
func crowdedShard(t *testing.T) (_ *directShard, last *galgo.Code) {
	var specs []shard.GroupSpec
	for id := range vsr.GroupID(sched.GatherQueues + 2) {
		specs = append(specs, spec(id+1))
	}
	p := newGatheringShard(t, true, specs...)
	p.holds = isGather
	for _, s := range slices.Backward(specs) {
		last = p.store(s.ID, medium)
	}
	p.drive()
	return p, last
}

func TestGroupWithoutATurnUsesTheLog(t *testing.T) {
	p, last := crowdedShard(t)
	if p.ticks(gatherWaitMax + 1); *last != galgo.CodeOK {
		t.Errorf("the send has %v", *last)
	}
	p.wantLog("prepare")
	p.wantAfterStart(p.disk.PowerLoss(nil), 2)
}

func TestEveryGroupGetsItsTurnOrIsRemoved(t *testing.T) {
	p, last := crowdedShard(t)
	for _, s := range p.specs[1:] {
		p.Remove(s.ID, false)
	}
	p.release()
	p.ticks(3 * quiesceTicks)
	segments := slices.DeleteFunc(p.disk.Names(), func(name string) bool { return !isSegment(name) })
	if *last != galgo.CodeOK || len(segments) != 1 || p.direct.ticking() {
		t.Errorf("the last send ends with %v, left are %v, ticking: %v", *last, segments, p.direct.ticking())
	}
}

type tickClock uint64

func (c *tickClock) Now() uint64 { return uint64(*c) * 10_000 }

func TestGatherPolicy(t *testing.T) {
	const deep, shallow = 64 * 100 << 10, 64 * 16 << 10
	for name, c := range map[string]struct {
		logged, gathered int64 // bytes per tick
		deferred         int64 // the part of logged that stays in the tails
		waiting          int64
		idleEvery        tickClock
		least, most      float64 // the share of the time with gathering
	}{
		"a disk that limits bytes":         {logged: 600e3, gathered: 1100e3, waiting: deep, least: 0.97, most: 0.999},
		"tails that hide the second write": {logged: 1200e3, deferred: 1200e3, gathered: 1100e3, waiting: deep, least: 0.97, most: 0.999},
		"a disk with slow syncs":           {logged: 600e3, gathered: 100e3, waiting: deep, least: 0.001, most: 0.01},
		"a little slower":                  {logged: 600e3, gathered: 550e3, waiting: deep, least: 0.001, most: 0.03},
		"one batch in each partition":      {logged: 600e3, gathered: 1100e3, waiting: shallow},
		"bursts on an idle disk":           {logged: 600e3, gathered: 1100e3, waiting: deep, idleEvery: 2},
	} {
		const hour = 360_000
		var p gatherPolicy
		var on float64
		load := diskLoad{}
		for now := tickClock(0); now < hour; now++ {
			if load.applied = c.gathered; !p.on {
				load.applied, load.unwritten = c.logged, load.unwritten+c.deferred
			}
			if load.bytes, load.groups = c.waiting, 64; c.idleEvery > 0 && now%c.idleEvery == 0 {
				load.bytes, load.groups = 0, 0
			}
			if p.tick(load, &now) {
				on++
			}
		}
		if on < c.least*hour || on > c.most*hour {
			t.Errorf("%s: it gathers for %.4f of the time, want %v to %v", name, on/hour, c.least, c.most)
		}
		for now := tickClock(hour); now <= hour+2*gatherPeriod; now++ {
			p.tick(diskLoad{}, &now)
		}
		if p.on || p.ticks > 0 {
			t.Errorf("%s: it does not end with the load: %+v", name, p)
		}
	}
}
