package engine

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// leads is the node that leads a group now, or -1.
func (c *cluster) leads(group uint64) int {
	for i, w := range c.nodes {
		if w != nil && c.status(i, group).Primary {
			return i
		}
	}
	return -1
}

func (c *cluster) stepDown(i int, req backend.StepDown) (reply []backend.SteppedDown) {
	c.t.Helper()
	answered := false
	c.nodes[i].engine.StepDown(req, func(r []backend.SteppedDown) { reply, answered = r, true })
	c.until("the node answers", func() bool { return answered })
	return reply
}

// A node gives up all groups that it leads. Others lead them at once, without waiting for an
// election timeout, and every send that was under way is stored once.
func TestStepDown(t *testing.T) {
	c, _, g := topicOf(t)
	want := c.sendMany(g, nil, 5)
	for range 3 * len(c.nodes) {
		at := c.leader(g)
		for range 2 * clusterTiming.HeartbeatTicks {
			c.round()
		}
		replies := make([]partition.SendReply, 3)
		for n := range replies {
			payload := fmt.Sprint("flying", len(want))
			want = append(want, payload)
			replies[n].Code = unanswered
			c.nodes[at].engine.Send(partition.SendRequest{Group: g, Batch: batchOf(payload)}, func(r partition.SendReply) { replies[n] = r })
		}
		c.pass()
		reply := c.stepDown(at, backend.StepDown{All: true})
		found := false
		for _, s := range reply {
			found = found || s.Group == g && s.Outcome == backend.StepDownBegun && int(s.Successor) != at
		}
		if !found {
			t.Fatalf("node %d: %+v", at, reply)
		}
		rounds := 0
		c.until("another leads", func() bool { rounds++; return c.leads(g) >= 0 && c.leads(g) != at })
		if rounds > clusterTiming.ElectionTicks/2 {
			t.Errorf("another leads after %d ticks", rounds)
		}
		for n := range replies {
			c.until("what was under way is answered", func() bool { return replies[n].Code != unanswered })
			if replies[n].Code != galgo.CodeOK {
				t.Errorf("send %d: code %v", n, replies[n].Code)
			}
		}
	}
	c.equal(g, want)
	if r := c.stepDown((c.leader(g)+1)%3, backend.StepDown{Group: g}); r[0].Outcome != backend.StepDownNotPrimary {
		t.Errorf("a backup: %+v", r)
	}
	if r := c.stepDown(0, backend.StepDown{Group: 1 << 40}); r[0].Outcome != backend.StepDownUnknown {
		t.Errorf("no such group: %+v", r)
	}
}

// A primary that hears none of its backups keeps its place.
func TestStepDownWithoutASuccessor(t *testing.T) {
	c, _, g := topicOf(t)
	c.sendMany(g, nil, 2)
	at := c.leader(g)
	c.lost = isolated(at)
	for range 2*clusterTiming.HeartbeatTicks + 1 {
		c.round()
	}
	if r := c.stepDown(at, backend.StepDown{Group: g}); r[0].Outcome != backend.StepDownNoSuccessor {
		t.Errorf("%+v", r)
	}
}

// After a failure primaries return to their home nodes, and all messages are still there.
//
// It fails without any of these:
//   - a primary returns only after its view has lasted for a while
//   - and only to a replica that is heard and caught up
//   - the number of primaries that return at a time is limited
func TestPrimariesMoveBack(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, group := c.begin()
	var groups []uint64
	for i := range 6 {
		c.createTopic(admin, fmt.Sprint("t", i))
		groups = append(groups, group(fmt.Sprint("t", i), 0))
	}
	away := func() (n int) {
		for _, g := range groups {
			if at := c.leader(g); at >= 0 && at != int(g%3) {
				n++
			}
		}
		return n
	}
	c.until("all are led from home", func() bool { return away() == 0 })
	c.kill(0)
	for _, g := range groups {
		c.send(g, "without node 0")
	}
	if away() != 2 {
		t.Fatalf("%d are led elsewhere, want 2", away())
	}
	placement := func(settled uint64, most int) *replica.Placement {
		return &replica.Placement{Healthy: membership.SetOf(0, 1, 2), ViewAge: []uint64{settled, settled, settled}, Steps: 1, Take: func() bool { return most > 0 }}
	}
	balance := func(settled uint64, most int) {
		for _, w := range c.nodes {
			if w != nil {
				w.engine.Replicas().Rebalance(placement(settled, most))
			}
		}
		for range 4 * clusterTiming.HeartbeatTicks {
			c.round()
		}
	}
	if balance(1, 10); away() != 2 {
		t.Error("primaries move although a node is away")
	}
	c.start(0, false)
	for _, g := range groups {
		c.all(g, 1)
	}
	for range 4 * clusterTiming.HeartbeatTicks {
		c.round()
	}
	if balance(1<<40, 10); away() != 2 {
		t.Error("primaries move before the view has settled")
	}
	if balance(1, 0); away() != 2 {
		t.Error("more primaries move than may")
	}
	balance(1, 10)
	c.until("all are led from home again", func() bool { return away() == 0 })
	for _, g := range groups {
		c.send(g, "again")
		c.equal(g, []string{"without node 0", "again"})
	}
}

// A primary does not move back while too few replicas are heard to elect its successor.
func TestPrimaryStaysWithoutAQuorumOfVoters(t *testing.T) {
	c := newCluster(t, 5, worldConfig())
	admin, group := c.begin()
	c.createTopic(admin, "t")
	g := group("t", 0)
	preferred := int(g % 5)
	c.send(g, "first")
	c.kill(preferred)
	c.send(g, "second")
	c.start(preferred, false)
	c.all(g, 2)
	primary := c.leader(g)
	c.lost = func(m vsr.Message) bool { return int(m.From) != preferred && int(m.From) != primary }
	for range 2*clusterTiming.HeartbeatTicks + 2 {
		c.round()
	}
	before, _ := c.nodes[primary].engine.Status(vsr.GroupID(g))
	c.nodes[primary].engine.Replicas().Rebalance(&replica.Placement{Healthy: membership.SetOf(0, 1, 2, 3, 4), ViewAge: make([]uint64, 5), Steps: 1, Take: func() bool { return true }})
	c.round()
	if after, _ := c.nodes[primary].engine.Status(vsr.GroupID(g)); !before.Primary || after.State != before.State {
		t.Errorf("before: %+v\nafter: %+v", before, after)
	}
}

// A node reports the state of each of its groups.
func TestGroupsOfANode(t *testing.T) {
	c, _, g := topicOf(t)
	want := c.sendMany(g, nil, 3)
	c.all(g, len(want))
	for i, w := range c.nodes {
		var replica membership.NodeID
		var got []backend.GroupStatus
		answered := false
		w.engine.Groups(func(r membership.NodeID, all []backend.GroupStatus) { replica, got, answered = r, all, true })
		c.until("the node answers", func() bool { return answered })
		if replica != membership.NodeID(i) || len(got) != 2 || got[0].Group != uint64(vsr.MetadataGroup) || got[1].Group != g {
			t.Fatalf("node %d as %d: %+v", i, replica, got)
		}
		s := got[1]
		if s.CommitMin < 3 || s.Head < 3 || !s.Led || s.Primary != (c.leader(g) == i) || int(s.Leader) != c.leader(g) || s.View != s.LogView {
			t.Errorf("node %d: %+v", i, s)
		}
	}
}
