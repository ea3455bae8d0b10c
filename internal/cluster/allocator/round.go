package allocator

import (
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

type group struct {
	topology.Assignment
	GroupReport
	topic     *metadata.Topic // nil for the metadata
	size      int             // the number of members that it should have, before it is rounded
	requested bool            // in this round
}

func (g *group) isMetadata() bool { return g.Group == uint64(vsr.MetadataGroup) }

// round is one call of Decide.
type round struct {
	*cluster
	Decision
	groups []group
	// topicPrimaries is like node.primaries, for each topic.
	topicPrimaries map[topicOnNode]int
	outage         bool
	// backlog is set if an urgent reassignment waits for other copies, with which evening the load would compete.
	backlog bool
}

func newRound(v *metadata.View, in *Input) *round {
	r := &round{cluster: newCluster(v, in), topicPrimaries: map[topicOnNode]int{}}
	r.outage = r.inOutage()
	sizes, topics := []int{schema.ReplicasPossible(len(r.staying))}, []*metadata.Topic{nil} // in the order of View.Assignments
	for s := range v.Streams() {
		for t := range v.Topics(s) {
			sizes = append(sizes, slices.Repeat([]int{in.Replicas(t, len(r.staying))}, int(t.Partitions))...)
			topics = append(topics, slices.Repeat([]*metadata.Topic{t}, int(t.Partitions))...)
		}
	}
	r.groups = make([]group, 0, len(sizes))
	for a := range v.Assignments() {
		r.groups = append(r.groups, group{Assignment: a, GroupReport: in.Group(a.Group), topic: topics[len(r.groups)], size: sizes[len(r.groups)]})
		if g := &r.groups[len(r.groups)-1]; !g.isMetadata() { // Every node has the metadata, so its voters are no load.
			r.addPartition(g)
		}
	}
	r.measure()
	return r
}

func (r *round) addPartition(g *group) {
	var buffer [5]*node
	holders := r.appendHolders(buffer[:0], g.Recorded)
	for _, n := range holders {
		n.load[bytes] += float64(g.Bytes)
		n.load[replicas]++
		if !g.Reassigning() {
			n.partitions = append(n.partitions, g)
		}
	}
	r.countPrimary(g, r.preferredOf(g), 1)
	if g.Reassigning() && !g.Cancelled {
		r.account(g, r.holders(g.Wanted))
	}
}

// holders returns the nodes whose current disk has one of the members.
func (c *cluster) holders(members membership.List) []*node { return c.appendHolders(nil, members) }

func (c *cluster) appendHolders(nodes []*node, members membership.List) []*node {
	for m := range members.All() {
		if n := c.byID[m.Node]; m.ID >= n.FirstMemberID {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func isUp(n *node) bool { return n.Up }

// isQuorum reports whether so many members of a list can both elect a primary and commit.
func isQuorum(count int, of membership.List) bool {
	q := vsr.QuorumsOf(of.Len())
	return count >= int(max(q.Replication, q.ViewChange))
}

// account charges the nodes with the reassignment of a partition. Any member may be the source of a copy.
func (r *round) account(g *group, wanted []*node) {
	holders := r.holders(g.Recorded)
	sources := filter(holders, isUp)
	least := float64(r.Limits.Copies) / topology.ReassignGroupsMax
	copies := min(max(float64(g.Bytes)/float64(r.Limits.CopyBytes), least), 1)
	for _, n := range wanted {
		if slices.Contains(holders, n) {
			continue
		}
		n.load[bytes] += float64(g.Bytes)
		n.load[replicas]++
		n.arriving += g.Bytes
		n.copiesIn += copies
		for _, source := range sources {
			source.copiesOut += copies / float64(len(sources))
		}
	}
	for _, n := range holders {
		if !slices.Contains(wanted, n) {
			n.load[bytes] -= float64(g.Bytes)
			n.load[replicas]--
			n.leaving += g.Bytes
		}
	}
}

func (r *round) mayReceive(n *node) bool  { return n.copiesIn < float64(r.Limits.Copies) }
func (r *round) isSaturated(n *node) bool { return n.copiesOut >= float64(r.Limits.Copies) }
func (r *round) opIsFull() bool           { return len(r.Requests) == topology.ReassignGroupsMax }

func (r *round) request(g *group, wanted []*node, cause Cause) {
	g.requested = true
	var members []membership.NodeID
	if g.isMetadata() {
		members = idsOf(wanted)
	} else {
		r.account(g, wanted)
		members = r.choosePrimary(g, wanted)
	}
	r.Requests = append(r.Requests, Request{g.Entry(members...), cause, r.view.RequestStep(g.Group)})
}

func (r *round) reviewReassignments() {
	for i := range r.groups {
		g := &r.groups[i]
		if !g.Reassigning() {
			continue
		}
		if !g.Cancelled && r.isHopeless(g) && len(r.Cancellations) < topology.ReassignGroupsMax {
			r.Cancellations = append(r.Cancellations, g.Entry())
		}
		wait := WaitCopy
		switch future := futureMembers(g.Assignment); {
		case !isQuorum(len(filter(r.holders(g.Recorded), isUp)), g.Recorded):
			wait = WaitQuorum
		case len(filter(r.holders(future), isUp)) < future.Len():
			wait = WaitMember
		case !g.Progress.IsZero() && r.Now.Sub(g.Progress) >= r.Limits.Stall:
			wait = WaitStalled
		}
		r.WaitingGroups = append(r.WaitingGroups, WaitingGroup{g.Group, r.causeOfReassignment(g), wait})
	}
}

// causeOfReassignment derives the cause from the present state, because the metadata does not store it.
func (r *round) causeOfReassignment(g *group) Cause {
	leavesFullDisk := func(n *node) bool { return r.isFull(n) && !g.Wanted.Set().Has(n.ID) }
	switch cause := r.causeOf(g); {
	case r.view.IsPinned(g.Group):
		return CausePinned
	case cause != CauseNone:
		return cause
	case g.Wanted.Set() == g.Recorded.Set():
		return CausePrimaries
	case slices.ContainsFunc(r.holders(g.Recorded), leavesFullDisk):
		return CauseFull
	}
	return CauseUneven
}

// isHopeless reports whether a new member is dead or draining, or whether the wanted members have no quorum without the
// dead ones. A dead member that stays does not otherwise justify losing what has been copied.
func (r *round) isHopeless(g *group) bool {
	holders, alive := r.holders(g.Recorded), 0
	for _, n := range r.holders(g.Wanted) {
		dead := !n.Up && n.downFor >= r.Limits.Stall
		if (dead || n.draining()) && !slices.Contains(holders, n) {
			return true
		}
		if !dead {
			alive++
		}
	}
	return !isQuorum(alive, g.Wanted)
}

func (r *round) reviewNodes() {
	for _, n := range r.nodes {
		var wait Wait
		switch counts := r.view.ReplicasOn(n.ID); {
		case n.draining() && counts == topology.ReplicaCounts{}:
			r.changeNode(n, topology.NodeRemove, 0)
		case n.State == topology.NodeJoining && (n.stable || n.Up && r.view.MembersOnFormerDisks(n.ID, n.FirstMemberID) > 0):
			r.changeNode(n, topology.NodeSetState, topology.NodeActive)
		case n.State == topology.NodeJoining:
			wait = WaitUp
		case n.draining() || r.isLost(n) && counts.Recorded > 0:
			wait = WaitDrained
		case !n.Up && r.outage:
			wait = WaitOutage
		case !n.Up:
			wait = WaitReturn
		case r.isFull(n) && n.leaving > 0:
			wait = WaitDrained
		case r.isFull(n):
			wait = WaitRoom
		}
		if wait != "" {
			r.WaitingNodes = append(r.WaitingNodes, WaitingNode{n.ID, wait})
		}
	}
}

func (r *round) changeNode(n *node, step topology.NodeStep, to topology.NodeState) {
	r.NodeOps = append(r.NodeOps, topology.NodeOp{Step: step, From: n.State, State: to, NodeInfo: topology.NodeInfo{Disk: n.Disk}})
}
