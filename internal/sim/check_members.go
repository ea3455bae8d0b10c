package sim

import (
	"fmt"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/replica"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// learnReconfiguration checks that a group changes its members once for each reassignment, and only as that says.
func (m *model) learnReconfiguration(n *node, g *groupModel, p *vsr.Prepare) {
	next, err := vsr.DecodeReconfiguration(p)
	if err != nil {
		m.w.fail("epochs", "op %d of group %d: %v", p.Op, g.id, err)
		return
	}
	if len(m.epochs[g.id]) == 0 {
		m.epochs[g.id] = []membership.List{m.w.firstMembersOf(g.id)}
	}
	members := membership.ListOf(next.Members...)
	a, exists := m.metadata.View().Assignment(uint64(g.id))
	wanted := members == a.Wanted || a.Cancelled && members == a.Recorded
	if int(next.Epoch) != len(m.epochs[g.id]) || exists && (next.Epoch != a.Epoch+1 || !wanted) {
		m.w.fail("epochs", "op %d of group %d begins epoch %d with %v, after %d epochs; the metadata has %+v", p.Op, g.id, next.Epoch, members, len(m.epochs[g.id]), a)
	}
	m.w.logf("group %d has epoch %d from op %d: %v", g.id, next.Epoch, p.Op, members)
	m.epochs[g.id] = append(m.epochs[g.id], members)
	g.begins(vsr.TermOf(next.Epoch, next.View))
	m.w.cover.Reconfigurations++
	if exists {
		m.w.growth.faults.reached(moveCommitted, a, n, p.Op)
	}
}

// learnAssignment follows a change of the metadata that concerns nodes or members.
func (m *model) learnAssignment(before *metadata.View, c metadata.Change) {
	was, _ := before.Assignment(c.Group)
	a, ok := m.metadata.View().Assignment(c.Group)
	switch group := vsr.GroupID(c.Group); {
	case c.Kind == metadata.NodesChanged:
		m.w.growth.nodesChanged()
	case c.Kind == metadata.GroupCreated && ok:
		m.epochs[group] = []membership.List{a.Recorded}
		if a.Recorded.Len() < min(3, m.w.plan.replicas) && m.w.plan.spread.keepers.Empty() {
			m.w.fail("epochs", "group %d is created with the members %v, although the cluster has three nodes", group, a.Recorded)
		}
	case c.Kind == metadata.AssignmentChanged:
		m.w.logf("the assignment of group %d is %+v", group, a)
		if a.Epoch > was.Epoch {
			m.w.checks.isOnQuorum(group, a)
			m.w.growth.faults.reached(moveRecorded, a, nil, 0)
		} else if a.Cancelled {
			m.w.cover.Cancellations++
		} else {
			m.w.growth.faults.reached(moveRequested, a, nil, 0)
		}
	}
}

// isOnQuorum checks that a replication quorum is durably in an epoch when the metadata records it, because the other
// replicas are deleted then (G7). A disk that was lost or corrupted since the primary's report still counts.
func (k *checks) isOnQuorum(group vsr.GroupID, a topology.Assignment) {
	entered, lost := 0, 0
	for m := range a.Recorded.All() {
		n := k.w.nodes[m.Node]
		if n.corrupt || m.ID < n.admission.memberID || n.admission.pending {
			lost++
		} else if s, err := n.durableState(n.disk.Durable(), group); err == nil && s.Epoch == a.Epoch {
			entered++
		} else if n.holed && wal.Inspect(n.disk.Durable(), logDirOf(group, n.shards), nil, func(wal.Item) error { return nil }) != nil { // Only a start reads past that corruption.
			lost++
		}
	}
	if quorum := vsr.QuorumsOf(a.Recorded.Len()).Replication; entered < quorum && !k.w.excused(excuseLostMember, entered+lost >= quorum) {
		k.w.fail("epochs", "the metadata records epoch %d of group %d, but only %d of %v are durably in it", a.Epoch, group, entered, a.Recorded)
	}
}

// enters checks that a replica brings no log view from its former epoch (G2). It may already have the log of a later view.
func (k *checks) enters(n *node, s *replica.Status) {
	term := vsr.TermOf(s.State.Epoch, s.State.LogView)
	if !slices.ContainsFunc(k.w.model.group(s.Group).viewStarts, func(v viewStart) bool { return v.term == term }) {
		k.w.fail("epochs", "%v enters epoch %d of group %d with the log view %d, which has not begun there", n, s.State.Epoch, s.Group, s.State.LogView)
	}
}

// identifies forgets the history of a replica that another has followed on the same disk. That one must have a higher member
// id, or the other checks take it for the same.
func (k *checks) identifies(n *node, s *replica.Status) {
	was, had := k.members[n.id][s.Group]
	if had && was == s.MemberID {
		return
	}
	if k.members[n.id][s.Group] = s.MemberID; !had {
		return
	}
	if s.MemberID < was {
		k.w.fail("epochs", "%v has member %d of group %d after member %d", n, s.MemberID, s.Group, was)
	}
	k.w.cover.Successors++
	k.w.atlas.removed(n, s.Group)
	delete(k.seen[n.id], s.Group)
	delete(k.shown[n.id], s.Group)
	delete(k.durable[n.id], s.Group)
	delete(k.acked[n.id], s.Group)
	delete(n.served, s.Group)
	delete(n.applied, s.Group)
	delete(n.had, s.Group)
}

// sendsInEpoch checks that a message of a later epoch than 0 leaves only when that is durable (G3), and that only a member
// claims to be one (G4).
func (k *checks) sendsInEpoch(n *node, m *membership.Frame) {
	if m.Epoch == 0 {
		return
	}
	s, _ := n.status(m.Group)
	self := vsr.Member{Node: uint8(n.id), ID: s.MemberID}
	if members := k.w.model.epochs[m.Group][m.Epoch]; !m.Learner && (!members.Has(self) || self.ID == 0 && !k.w.growth.isFounder(n)) {
		k.w.fail("epochs", "%v sends %s as member %d, but the epoch has %v, and the disk is a founder's: %v", n, describe(m), self.ID, members, k.w.growth.isFounder(n))
	}
	k.isDurable(n, m)
}

// checkMovedRemoved checks that no node keeps files of a partition that has moved away.
func (w *world) checkMovedRemoved() {
	for _, n := range w.nodes {
		for _, name := range n.disk.Names() {
			var group vsr.GroupID
			if _, err := fmt.Sscanf(name, "groups/%d/", &group); err == nil && w.model.exists(group) && !n.isMember(group) && !w.excused(excuseLeftFile, n.faulted) {
				w.fail("epochs", "%v is no member of group %d, but still has %s", n, group, name)
			}
		}
	}
}
