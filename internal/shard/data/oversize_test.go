package data

import (
	"runtime"
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const oversizeAbove = 1000

// slowReader takes the turn for oversize batches, and keeps it until the result is called.
func slowReader(t *testing.T) (finish func()) {
	buffer.SetOversize(oversizeAbove)
	t.Cleanup(func() { buffer.SetOversize(0) })
	response := buffer.Grow(nil, 5*oversizeAbove)
	return func() {
		runtime.KeepAlive(response)
		response = nil
	}
}

// smallCluster returns a quiesced cluster whose primary is replica 1, and in which one node has little memory.
func smallCluster(t *testing.T, small membership.NodeID, directFrom int) *idleCluster {
	c := createdCluster(t, 1, func(cfg *Config) {
		cfg.DirectFrom = directFrom
		if cfg.Node == small {
			cfg.OversizeAbove = oversizeAbove
		}
	})
	c.run(2 * idleElection)
	c.wantQuiesced()
	return c
}

// The other replicas are idle long before the turn comes.
func TestLoadIsRepeatedUntilItsTurn(t *testing.T) {
	for _, directFrom := range []int{1, 0} {
		c, finish := smallCluster(t, 2, directFrom), slowReader(t)
		small := c.shards[2]
		c.shards[1].store(1, 10) // A direct write needs a segment whose name is durable.
		c.run(idleHeartbeat)
		err := checkpointed(t, small, c.execs[2])
		if err != nil {
			t.Fatal(err)
		}
		c.shards[1].store(1, 5*oversizeAbove)
		c.run(2*idleElection + quiesceTicks)
		g := small.groups.byID[1]
		_, direct := small.log.BodyRefOf(1, g.replica.Core().Head())
		if g.machine.NextOffset() != 1 || direct != (directFrom > 0) {
			t.Fatalf("%d messages are applied, want only the small one; written directly: %v", g.machine.NextOffset(), direct)
		}
		finish()
		for g.machine.NextOffset() == 1 {
			c.run(idleHeartbeat)
		}
		c.run(2 * idleElection)
		c.wantQuiesced()
	}
}

// A "gone" for an op below the checkpoint would have the peer fetch that checkpoint.
func TestOpWithoutATurnIsNotGone(t *testing.T) {
	c := smallCluster(t, 1, 0)
	source := c.shards[1]
	source.store(1, 5*oversizeAbove)
	c.run(idleHeartbeat)
	core := source.groups.byID[1].replica.Core()
	request := func() {
		refs := []vsr.Ref{{Op: core.Head(), Identity: core.HeadIdentity()}}
		source.Deliver(membership.Frame{Message: vsr.Message{Kind: vsr.MessageRequestPrepares, From: 0, To: 1, Group: 1, Boot: 1, Rest: &vsr.Rest{Refs: refs}}})
		drive(source, c.execs[1])
	}
	finish := slowReader(t)
	request()
	if c.nets[1].take(vsr.MessageGone) > 0 {
		t.Error("an op that has got no turn is reported as gone")
	}
	finish()
	for c.nets[1].take(vsr.MessageRepairPrepare) == 0 {
		request()
	}
}

// The scrub of a single node pauses in this way after a batch has got no turn.
func TestSingleNodeRetries(t *testing.T) {
	d, _ := newData(t, memdisk.New(memdisk.Options{}), func(*Config) {})
	retried := false
	d.host.Retries().AddAfter(noMemoryPauses, func() { retried = true })
	for range 100 * noMemoryPauses {
		d.Tick()
	}
	if !retried {
		t.Error("a retry never runs")
	}
}
