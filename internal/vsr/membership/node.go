package membership

import (
	"fmt"
	"iter"
	"math"
	"math/bits"
	"slices"

	"galgo/internal/vsr"
)

// NodeID identifies a node of the cluster. Settings, client protocols and file formats call it the replica id.
type NodeID uint8

// NodesMax is the largest number of nodes in a cluster. All ids are below it.
const NodesMax = vsr.NodesMax

// NodeSet has a bit for each node. It is immutable and comparable. Ids from NodesMax on are in no set.
type NodeSet struct{ low, high uint64 }

// Everyone has all ids.
var Everyone = NodeSet{math.MaxUint64, math.MaxUint64}

// SetOf returns the set of some nodes.
func SetOf(nodes ...NodeID) (s NodeSet) {
	for _, node := range nodes {
		s = s.With(node)
	}
	return s
}

// SetOfBits is the inverse of Bits.
func SetOfBits(low, high uint64) NodeSet { return NodeSet{low, high} }

// Bits returns the bits of the nodes 0 to 63, and of the others.
func (s NodeSet) Bits() (low, high uint64) { return s.low, s.high }

// only relies on a shift by 64 or more giving 0. For an id below 64, the subtraction wraps around to such a count.
func only(node NodeID) NodeSet { return NodeSet{1 << node, 1 << (node - 64)} }

// With returns the set with one more node.
func (s NodeSet) With(node NodeID) NodeSet { return s.Union(only(node)) }

// Without returns the set without a node.
func (s NodeSet) Without(node NodeID) NodeSet { return s.Minus(only(node)) }

// Union returns the nodes that are in either set.
func (s NodeSet) Union(o NodeSet) NodeSet { return NodeSet{s.low | o.low, s.high | o.high} }

// Intersect returns the nodes that are in both sets.
func (s NodeSet) Intersect(o NodeSet) NodeSet { return NodeSet{s.low & o.low, s.high & o.high} }

// Minus returns the nodes that are not in o.
func (s NodeSet) Minus(o NodeSet) NodeSet { return NodeSet{s.low &^ o.low, s.high &^ o.high} }

// Has reports whether a node is in the set.
func (s NodeSet) Has(node NodeID) bool { return !s.Intersect(only(node)).Empty() }

// Empty reports whether the set has no node.
func (s NodeSet) Empty() bool { return s.low|s.high == 0 }

// Len returns the number of nodes.
func (s NodeSet) Len() int { return bits.OnesCount64(s.low) + bits.OnesCount64(s.high) }

// Nodes yields the nodes in ascending order.
func (s NodeSet) Nodes() iter.Seq[NodeID] {
	return func(yield func(NodeID) bool) {
		for i, left := range [...]uint64{s.low, s.high} {
			for ; left != 0; left &= left - 1 {
				if !yield(NodeID(64*i + bits.TrailingZeros64(left))) {
					return
				}
			}
		}
	}
}

func (s NodeSet) String() string { return fmt.Sprint(slices.Collect(s.Nodes())) }

// Liveness is what a node knows about the nodes of its cluster. Each group derives its vsr.Liveness from it.
type Liveness struct {
	Responsive, Degraded NodeSet
	Full                 NodeSet // These respond, but take no messages for lack of disk space.
}

// LacksSpace reports whether full disks leave the members of a group without a quorum that can store messages. A degraded
// node does not count, because it may be waiting for a transfer that does not fit on its disk.
func (l Liveness) LacksSpace(members List) bool {
	if l.Full.Empty() {
		return false
	}
	nodes := members.Set()
	return !nodes.Intersect(l.Full).Empty() && nodes.Intersect(l.Responsive).Minus(l.Full).Minus(l.Degraded).Len() < vsr.QuorumsOf(members.Len()).Replication
}
