package engine

import (
	"testing"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
	"galgo/internal/metadata/topology"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// storedVoters returns a cluster of three, and the metadata's primary with one of its followers.
func storedVoters(t *testing.T) (c *cluster, admin *session, primary, follower *world) {
	c, admin = fixedVoters(t)
	c.raise()
	return c, admin, c.nodes[c.leader(0)], c.nodes[(c.leader(0)+1)%3]
}

func fixedVoters(t *testing.T) (c *cluster, admin *session) {
	worldChooseNodes = func(*metadata.View, []metadata.NewPartitions) [][]membership.NodeID { return nil }
	t.Cleanup(func() { worldChooseNodes = nil })
	c, admin, _ = topicOf(t)
	return c, admin
}

func (c *cluster) commitPoint(w *world) (point uint64, leads bool) {
	w.engine.CommitPoint(func(op uint64, ok bool) { point, leads = op, ok })
	c.round()
	return point, leads
}

func TestTheCommitPointOfASlowPrimaryCoversWhatItsFollowersHaveApplied(t *testing.T) {
	c, admin, primary, follower := storedVoters(t)
	hasChange := func(w *world) bool { return w.engine.View().Registry().ChangedOp() > 0 }
	primary.diskHung = true
	change := &subjects.Configuration{To: subjects.Settings{Compatibility: subjects.Full}}
	primary.engine.Metadata(metadata.Request{Operation: schema.OperationAlterSubject, Client: admin.id, Session: admin.epoch, Request: 100, Body: change.Append(nil)}, func(metadata.Response) {})
	c.until("a follower applies the change", func() bool { return hasChange(follower) })
	applied := follower.engine.View().Op()
	point, leads := c.commitPoint(primary)
	_, followerLeads := c.commitPoint(follower)
	if hasChange(primary) {
		t.Fatal("while its disk hangs, the primary has the change")
	}
	if point < applied || !leads || followerLeads {
		t.Fatalf("a follower is at op %d, and the commit point is %d; the primary leads: %t, the follower: %t", applied, point, leads, followerLeads)
	}
	primary.diskHung = false
	c.until("the primary applies its commit point", func() bool { return primary.engine.View().Op() >= point })
}

func TestASlowPrimaryDoesNotLeadAnEpochThatItsFollowersHaveLeft(t *testing.T) {
	c, _, primary, follower := storedVoters(t)
	assignment := func() topology.Assignment { a, _ := primary.engine.View().Assignment(0); return a }
	request := topology.ReassignOp{Step: topology.ReassignRequest, Groups: []topology.ReassignEntry{assignment().Entry(membership.NodeID((c.leader(0) + 1) % 3))}}
	primary.engine.Metadata(metadata.Request{Operation: schema.OperationReassign, Body: request.Encode()}, func(metadata.Response) {})
	for !assignment().Reassigning() {
		if !c.pass() {
			t.Fatal("the reassignment was refused")
		}
	}
	primary.diskHung = true
	c.lost = func(m vsr.Message) bool { return m.Epoch > 0 } // Nobody tells the primary.
	c.until("a follower enters the next epoch", func() bool {
		primary.work(0, sched.QueueTransfer) // The hash of its state shows that the follower is ready.
		return follower.engine.meta.Voters().Len() == 1
	})
	if _, leads := c.commitPoint(primary); leads || primary.engine.meta.Voters().Len() != 3 {
		t.Errorf("the former primary leads (%t), with the voters %v", leads, primary.engine.meta.Voters())
	}
}

func TestANewDiskConfirmsNoPrimaryBeforeItHasTheLog(t *testing.T) {
	c, _, _ := topicOf(t)
	primary := c.leader(0)
	replaced, other := (primary+1)%3, (primary+2)%3
	c.lost = isolated(other) // It might know of a later view.
	c.lose(replaced)
	c.start(replaced, true)
	e := c.nodes[replaced].engine
	c.until("the new disk hears the primary", func() bool { _, known := e.MetadataLeader(); return known })
	if node, follows := e.FollowedPrimary(); follows {
		t.Fatalf("it confirms node %d", node)
	}
	c.lost = func(vsr.Message) bool { return false }
	c.until("it confirms the primary", func() bool { node, follows := e.FollowedPrimary(); return follows && int(node) == c.leader(0) })
}
