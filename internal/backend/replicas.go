package backend

import (
	"context"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// ReplicaSet says which nodes have a consensus group.
type ReplicaSet struct {
	// Nodes begins with the preferred primary. During a move it has the future members, and then those that leave.
	Nodes            []membership.NodeID
	Adding, Removing membership.NodeSet
	// InSync has the members that this node can reach, and that are not catching up. It is for operators, and decides
	// nothing. A node does not say in which partitions it is catching up, so it is then left out of all.
	InSync membership.NodeSet
}

// Has reports whether a node is among Nodes.
func (s *ReplicaSet) Has(node membership.NodeID) bool { return slices.Contains(s.Nodes, node) }

// Future returns the nodes without those that leave.
func (s *ReplicaSet) Future() []membership.NodeID { return s.Nodes[:len(s.Nodes)-s.Removing.Len()] }

// ReplicaMap finds the replicas of consensus groups, without asking another node.
type ReplicaMap struct {
	view   *metadata.View
	keepUp membership.NodeSet
}

// ReplicaMap combines the health of the nodes with a view of the metadata.
func (r Membership) ReplicaMap(view *metadata.View) ReplicaMap {
	m := ReplicaMap{view: view}
	for i, n := range r.Nodes {
		if (n.Status == NodeHealthy || i == r.Self) && !n.CatchingUp {
			m.keepUp = m.keepUp.With(n.Replica)
		}
	}
	return m
}

// Of returns the replicas of a group. Those of group 0 are the voters of the metadata. A deleted partition may have none.
func (m ReplicaMap) Of(group uint64) ReplicaSet {
	a, _ := m.view.Assignment(group)
	future := a.Recorded
	if a.Reassigning() && !a.Cancelled {
		future = a.Wanted
	}
	s := ReplicaSet{Nodes: future.PreferredFirst(vsr.GroupID(group)), Adding: future.Set().Minus(a.Recorded.Set()), Removing: a.Nodes().Minus(future.Set())}
	s.Nodes = slices.AppendSeq(s.Nodes, s.Removing.Nodes())
	for member := range a.Recorded.All() {
		// A member with a lower id was on a disk that has been replaced.
		if n, ok := m.view.Node(membership.NodeID(member.Node)); ok && member.ID >= n.FirstMemberID && m.keepUp.Has(n.ID) {
			s.InSync = s.InSync.With(n.ID)
		}
	}
	return s
}

// Mover carries out what an operator wants for single partitions. See resize.Service.
type Mover interface {
	// Move returns nil or a *galgo.Error for each move. It does not wait for the copies.
	Move(ctx context.Context, moves []PartitionMove) []error
	// Elect asks the primaries of partitions to hand over to their preferred nodes, as far as those are caught up. It does
	// not wait.
	Elect(groups []uint64)
}

// PartitionMove is an operator's wish for the nodes of one partition.
type PartitionMove struct {
	Group uint64
	// Step is topology.ReassignPin, ReassignCancel or ReassignUnpin. ReassignUnlessPinned only puts Nodes first among
	// the current members, and so copies nothing.
	Step topology.ReassignStep
	// Nodes are those of a pin, beginning with the preferred primary. If they are fewer than the topic's replicas, the
	// current members make up the rest.
	Nodes []membership.NodeID
	// Replicas is the number that the caller gives the topic if the move begins, or 0.
	Replicas int
}
