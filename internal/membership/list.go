package membership

import (
	"fmt"
	"iter"
	"math"

	"galgo/internal/vsr"
)

// List is the membership of one group: its nodes, ordered by replica index. All members must have the same list. A List
// is immutable, and cheap to copy.
type List struct {
	nodes string // one byte for each member
}

// NoReplica is the replica index of a node that is not a member. No group accepts a message from it.
const NoReplica uint8 = math.MaxUint8

// NewList returns the membership of the given nodes, in that order. It panics if a node is repeated or out of range.
func NewList(nodes ...NodeID) List {
	l := List{string(nodes)}
	if l.Set().Len() != len(nodes) {
		panic(fmt.Sprintf("membership: bug: the members %d are not distinct node ids below %d", nodes, NodesMax))
	}
	return l
}

var ascending = func() List {
	nodes := make([]NodeID, NodesMax)
	for i := range nodes {
		nodes[i] = NodeID(i)
	}
	return NewList(nodes...)
}()

// All returns the membership of all nodes of a cluster, in the order of their ids.
func All(nodes int) List { return List{ascending.nodes[:nodes]} }

// Len returns the number of members.
func (l List) Len() int { return len(l.nodes) }

// Single reports whether the group has only one member.
func (l List) Single() bool { return len(l.nodes) == 1 }

// Set returns the members as a set.
func (l List) Set() (set NodeSet) {
	for r := range len(l.nodes) {
		set |= SetOf(NodeID(l.nodes[r]))
	}
	return set
}

// Node returns the node of a replica.
func (l List) Node(replica uint8) NodeID { return NodeID(l.nodes[replica]) }

// Replica returns the replica index of a node, or NoReplica.
func (l List) Replica(node NodeID) uint8 {
	for r := range len(l.nodes) {
		if NodeID(l.nodes[r]) == node {
			return uint8(r)
		}
	}
	return NoReplica
}

// Replicas returns a bit for each replica whose node is in a set.
func (l List) Replicas(set NodeSet) (replicas uint32) {
	for r := range len(l.nodes) {
		if set.Has(NodeID(l.nodes[r])) {
			replicas |= 1 << r
		}
	}
	return replicas
}

// Ranking yields the members in the order in which they should be the primary of a group; see vsr.Ranking.
func (l List) Ranking(group vsr.GroupID) iter.Seq[NodeID] {
	return func(yield func(NodeID) bool) {
		for r := range vsr.Ranking(group, l.Len()) {
			if !yield(l.Node(r)) {
				return
			}
		}
	}
}

// Frame returns a message of the consensus core as the network carries it.
func (l List) Frame(m *vsr.Message) Frame { return NewFrame(l.Node(m.From), l.Node(m.To), *m) }

// Message returns a frame as the consensus core takes it.
func (l List) Message(f *Frame) vsr.Message {
	m := f.Message
	m.From, m.To = l.Replica(f.From()), l.Replica(f.To())
	return m
}
