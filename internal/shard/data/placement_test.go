package data

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

func TestBehindABarrierEachBatchFromBeforeAMoveIsVisibleOrRefused(t *testing.T) {
	moves := uint32(0)
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.CheckPlacement = func(_ vsr.GroupID, req *partition.SendRequest) galgo.Code {
			if req.Placement != 0 && moves >= req.Placement {
				return partition.CodeKeysMoved
			}
			return galgo.CodeOK
		}
	})
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	send := func(placement uint32) *galgo.Code {
		code := new(galgo.CodeTransientNotCommitted)
		d.Send(partition.SendRequest{Group: 1, Batch: record(10), Placement: placement}, func(r partition.SendReply) { *code = r.Code })
		return code
	}
	inFlight := send(1)
	d.Turn()
	moves++
	late, visible := send(1), uint64(0)
	d.Confirm(partition.WriteHeader{Group: 1}, partition.ReadBarrier{}, nil, func(partition.OffsetReply) { visible = d.groups.byID[1].machine.NextOffset() })
	drive(d, exec)
	checked := send(2)
	drive(d, exec)
	if *inFlight != galgo.CodeOK || visible != 2 || *late != partition.CodeKeysMoved || *checked != galgo.CodeOK {
		t.Errorf("in flight: %v, with %d messages behind the barrier; late: %v; checked again: %v", *inFlight, visible, *late, *checked)
	}
}

func TestASeekFromBeforeAFenceIsVoidAndTheRestOfItsOpGoesOn(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.Clocks = func() (int64, int64) { return 1, 1 }
		c.CheckPlacement = func(_ vsr.GroupID, req *partition.SendRequest) galgo.Code {
			if req.Placement == 1 {
				return partition.CodeKeysMoved
			}
			return galgo.CodeOK
		}
	})
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	for placement, start := range []uint64{0, 1, 0} {
		seek, reply := queue.GuardedSeek(0, uint32(placement)), partition.OffsetReply{}
		steps := []queue.Step{{Action: queue.Start}, {Action: queue.Seek, From: 1}, seek}
		d.WriteQueue(1, queue.Op{Steps: steps}, func(r partition.OffsetReply) { reply = r })
		drive(d, exec)
		if reply.Code != galgo.CodeOK || reply.Queue.Status.StartOffset() != start || seek.WasVoid(reply.Queue.Results[2]) != (start == 1) || steps[2] != seek {
			t.Errorf("the placement %d gives %v and %+v, want the start %d", placement, reply.Code, reply.Queue, start)
		}
	}
}

// lateCluster holds each batch without a placement, for as long as pending is true.
type lateCluster struct {
	*idleCluster
	pending bool
	µs      uint64
}

func newLateCluster(t *testing.T) *lateCluster {
	l := &lateCluster{pending: true, µs: 1}
	l.idleCluster = createdCluster(t, 1, func(c *Config) {
		c.Clock = l
		c.CheckPlacement = func(_ vsr.GroupID, req *partition.SendRequest) galgo.Code {
			if req.Placement == 0 && l.pending {
				return partition.CodeKeysPending
			}
			return galgo.CodeOK
		}
	})
	l.run(2 * idleElection)
	return l
}

func (l *lateCluster) Now() uint64 { return l.µs }

const unanswered = galgo.CodeInvalidCommand

func (l *lateCluster) send(placement uint32) *partition.SendReply {
	reply := &partition.SendReply{Code: unanswered}
	l.shards[1].Send(partition.SendRequest{Group: 1, Batch: record(10), Placement: placement}, func(r partition.SendReply) { *reply = r })
	return reply
}

func TestALateBatchKeepsItsPlaceAndLetsBarriersPass(t *testing.T) {
	l, passed := newLateCluster(t), false
	replies := []*partition.SendReply{l.send(0)}
	for len(replies) < l.shards[1].groups.queueMax {
		replies = append(replies, l.send(2))
	}
	l.run(idleHeartbeat)
	l.µs += lateWaitMax
	l.shards[1].Confirm(partition.WriteHeader{Group: 1}, partition.ReadBarrier{}, nil, func(r partition.OffsetReply) { passed = r.Code == galgo.CodeOK })
	l.run(2 * idleElection)
	if !passed || replies[0].Code != unanswered || replies[1].Code != unanswered {
		t.Fatalf("the barrier has passed: %t; the late batch has got %v, and the next %v", passed, replies[0].Code, replies[1].Code)
	}
	l.pending = false
	l.run(idleHeartbeat)
	for want, got := range replies {
		if got.Code != galgo.CodeOK || got.Base != uint64(want) {
			t.Errorf("batch %d gets %+v", want, *got)
		}
	}
}

// awaitQueued returns where a barrier that overtakes nothing will leave the offset that is visible behind it.
func awaitQueued(t *testing.T, d *Shard) (visible *uint64) {
	visible = new(uint64)
	d.Confirm(partition.WriteHeader{Group: 1, Client: galgo.ClientID{2}}, partition.ReadBarrier{AfterQueued: true}, nil, func(r partition.OffsetReply) {
		if r.Code != galgo.CodeOK {
			t.Errorf("the barrier gets %v", r.Code)
		}
		*visible = d.Machine(1).NextOffset()
	})
	return visible
}

func TestABarrierCanWaitBehindALateBatch(t *testing.T) {
	l := newLateCluster(t)
	l.send(0)
	l.run(idleHeartbeat)
	visible := awaitQueued(t, l.shards[1])
	l.run(idleHeartbeat)
	l.pending = false
	l.run(idleHeartbeat)
	if *visible != 1 {
		t.Errorf("%d messages are behind it", *visible)
	}
}

func TestABarrierCanWaitBehindSlowedProducers(t *testing.T) {
	c, d := slowedCluster(t)
	var last uint64
	for range d.groups.queueMax {
		d.Send(partition.SendRequest{Group: 1, Client: galgo.ClientID{1}, Batch: record(10)}, func(r partition.SendReply) { last = r.Base })
	}
	visible, overtaken := awaitQueued(t, d), false
	d.Confirm(partition.WriteHeader{Group: 1, Client: galgo.ClientID{2}}, partition.ReadBarrier{}, nil, func(partition.OffsetReply) { overtaken = *visible == 0 })
	c.run(4 * idleElection)
	if last == 0 || *visible != last+1 || !overtaken {
		t.Errorf("%d messages are behind it, and the last batch has offset %d; it lets others pass: %t", *visible, last, overtaken)
	}
}

func TestALateBatchHoldsItsPartitionUpForALimitedTime(t *testing.T) {
	l := newLateCluster(t)
	late, alsoLate, next := l.send(0), l.send(0), l.send(2)
	l.run(idleHeartbeat)
	l.µs += lateWaitMax + 1
	l.run(idleHeartbeat)
	if late.Code != galgo.CodeTransientNotAccepted || alsoLate.Code != late.Code || next.Code != galgo.CodeOK {
		t.Errorf("the late batches get %v and %v, and the next %v", late.Code, alsoLate.Code, next.Code)
	}
}

func TestASingleNodeTicksForALateBatch(t *testing.T) {
	placed := partition.CodeKeysPending
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.CheckPlacement = func(vsr.GroupID, *partition.SendRequest) galgo.Code { return placed }
	})
	d.Create(spec(1))
	got := d.store(1, 10)
	for range 10_000 {
		drive(d, exec)
		d.Tick()
	}
	drive(d, exec)
	if !d.Ticking() {
		t.Fatal("the event loop may sleep")
	}
	placed = galgo.CodeOK
	d.Tick()
	drive(d, exec)
	if *got != galgo.CodeOK || d.Machine(1).NextOffset() != 1 {
		t.Errorf("the batch gets %v", *got)
	}
}

func TestABarrierOfASingleNodeFollowsTheQueuedBatches(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	d.store(1, 10)
	visible := uint64(0)
	d.Confirm(partition.WriteHeader{Group: 1}, partition.ReadBarrier{}, nil, func(partition.OffsetReply) { visible = d.Machine(1).NextOffset() })
	drive(d, exec)
	if visible != 2 {
		t.Errorf("%d messages are behind it", visible)
	}
}
