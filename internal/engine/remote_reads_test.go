package engine

import (
	"testing"

	"galgo/internal/backend"
	"galgo/internal/metadata/schema"
)

// heldDeletions is the other nodes, as far as a purge asks them.
type heldDeletions struct {
	backend.Remote
	done func()
}

func (r *heldDeletions) AwaitDeletions(_ backend.Read, done func()) { r.done = done }

// From level 4 on, a purge stops waiting for a local replica that is catching up. That includes one that began before.
func TestPurgeDuringAnUpgradeWaitsForTheOtherNodes(t *testing.T) {
	const group = 1
	c, _ := fixedVoters(t)
	locator, others, acknowledged := &c.nodes[0].engine.Locator, new(heldDeletions), false
	leaveReplica := locator.afterPurges(group, func() { acknowledged = true })

	c.raise()
	c.until("the node has the level", func() bool { return locator.View().Level() == schema.LevelKnown })
	locator.Connect(others)
	locator.localStats(group).CatchingUp.Store(true)
	leaveReplica()
	if acknowledged || others.done == nil {
		t.Fatalf("acknowledged: %t; the other nodes were asked: %t", acknowledged, others.done != nil)
	}
	others.done()
	if !acknowledged {
		t.Error("the purge is not acknowledged, although another node has applied it")
	}
}

// From level 4 on, the reads of a replica that is catching up go to other nodes, which must know what to include.
func TestReadAfterAnUpgradeIncludesWhatWasAcknowledgedBefore(t *testing.T) {
	const group, op = 1, 1000
	c, _ := fixedVoters(t)
	e := c.nodes[0].engine
	e.Acknowledged(group, op)
	c.raise()
	if progress, ok := e.Locator.Progress(group); !ok || progress.Op != op {
		t.Errorf("a read must include op %d (%t), want %d", progress.Op, ok, op)
	}
}
