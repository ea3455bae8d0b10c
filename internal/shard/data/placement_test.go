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
	d.Confirm(partition.WriteHeader{Group: 1}, nil, func(partition.OffsetReply) { visible = d.groups.byID[1].machine.NextOffset() })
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
