package membership

import (
	"fmt"
	"iter"
	"math/bits"
	"slices"
)

// NodeID identifies a node of the cluster. Settings, client protocols and file formats call it the replica id.
type NodeID uint8

// NodesMax is the largest number of nodes in a cluster. All ids are below it.
const NodesMax = 32

// NodeSet has a bit for each node.
type NodeSet uint32

// SetOf returns the set of one node.
func SetOf(node NodeID) NodeSet { return 1 << node }

// Has reports whether a node is in the set.
func (s NodeSet) Has(node NodeID) bool { return s&SetOf(node) != 0 }

// Len returns the number of nodes.
func (s NodeSet) Len() int { return bits.OnesCount32(uint32(s)) }

// Nodes yields the nodes in ascending order.
func (s NodeSet) Nodes() iter.Seq[NodeID] {
	return func(yield func(NodeID) bool) {
		for left := uint32(s); left != 0; left &= left - 1 {
			if !yield(NodeID(bits.TrailingZeros32(left))) {
				return
			}
		}
	}
}

// Liveness is what a node knows about the nodes of its cluster. Each group derives its vsr.Liveness from it.
type Liveness struct{ Responsive, Degraded NodeSet }

func (s NodeSet) String() string { return fmt.Sprint(slices.Collect(s.Nodes())) }
