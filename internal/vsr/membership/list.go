package membership

import (
	"fmt"
	"iter"
	"math"
	"slices"

	"galgo/internal/vsr"
)

// List is the members of a group in one epoch, ordered by replica index. It is immutable and comparable. Every partition
// has one, so it is packed: nine bytes for each member.
type List struct{ packed string }

// MemberSize is that of a packed member.
const MemberSize = vsr.MemberSize

// NoReplica is the replica index of a node that has no member.
const NoReplica uint8 = math.MaxUint8

// ListOf returns the list of some members.
func ListOf(members ...vsr.Member) List {
	b := make([]byte, 0, 5*MemberSize)
	for _, m := range members {
		b = m.Append(b)
	}
	return List{string(b)}
}

// NewList returns the list of the given nodes, with the member id 0. It panics if a node is repeated or out of range.
func NewList(nodes ...NodeID) List {
	members := make([]vsr.Member, len(nodes))
	for i, node := range nodes {
		members[i].Node = uint8(node)
	}
	l := ListOf(members...)
	if l.Set().Len() != len(nodes) {
		panic(fmt.Sprintf("membership: bug: the members %d are not distinct node ids below %d", nodes, NodesMax))
	}
	return l
}

var ascending = NewList(slices.Collect(Everyone.Nodes())...)

// All returns the list of the first nodes of a cluster, in the order of their ids.
func All(nodes int) List { return List{ascending.packed[:nodes*MemberSize]} }

// UnpackList returns the list of bytes from Append, without a copy.
func UnpackList(packed string) List { return List{packed} }

// Append appends the packed members.
func (l List) Append(b []byte) []byte { return append(b, l.packed...) }

// Len returns the number of members.
func (l List) Len() int { return len(l.packed) / MemberSize }

// At returns the member with a replica index.
func (l List) At(replica int) vsr.Member {
	return vsr.DecodeMember([]byte(l.packed[replica*MemberSize:][:MemberSize]))
}

// All yields the members in order.
func (l List) All() iter.Seq[vsr.Member] {
	return func(yield func(vsr.Member) bool) {
		for i := 0; i < l.Len() && yield(l.At(i)); i++ {
		}
	}
}

// Slice returns a copy of the members, or nil if there are none.
func (l List) Slice() []vsr.Member {
	if l.Len() == 0 {
		return nil
	}
	return slices.AppendSeq(make([]vsr.Member, 0, l.Len()), l.All())
}

// On returns the member on a node.
func (l List) On(node NodeID) (vsr.Member, bool) {
	if replica := l.Replica(node); replica != NoReplica {
		return l.At(int(replica)), true
	}
	return vsr.Member{}, false
}

// Has reports whether a replica is a member.
func (l List) Has(m vsr.Member) bool {
	found, ok := l.On(NodeID(m.Node))
	return ok && found == m
}

// Set returns the nodes of the members.
func (l List) Set() (set NodeSet) {
	for r := range uint8(l.Len()) {
		set = set.With(l.Node(r))
	}
	return set
}

// Node returns the node of a replica.
func (l List) Node(replica uint8) NodeID { return NodeID(l.packed[int(replica)*MemberSize]) }

// Replica returns the replica index of a node, or NoReplica.
func (l List) Replica(node NodeID) uint8 {
	for r := range uint8(l.Len()) {
		if l.Node(r) == node {
			return r
		}
	}
	return NoReplica
}

// Replicas returns a bit for each replica whose node is in a set.
func (l List) Replicas(set NodeSet) (replicas uint32) {
	if set.Empty() { // The usual set of silent nodes, for which each use of a group asks.
		return 0
	}
	for r := range uint8(l.Len()) {
		if set.Has(l.Node(r)) {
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

func (l List) String() string { return fmt.Sprint(l.Slice()) }
