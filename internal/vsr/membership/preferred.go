package membership

import (
	"slices"

	"galgo/internal/vsr"
)

// preferredIndex returns the replica index of the member that is the primary of a group while all are healthy.
func preferredIndex(group vsr.GroupID, members int) int {
	for first := range vsr.Ranking(group, members) {
		return int(first)
	}
	return 0
}

// Preferred returns the node that is the primary of a group while all members are healthy. The list must not be empty.
func (l List) Preferred(group vsr.GroupID) NodeID {
	return l.Node(uint8(preferredIndex(group, l.Len())))
}

// PreferredFirst returns the nodes of the members, rotated so that the preferred primary is the first. Kafka's tools
// compare that one with the leader to see whether a cluster is balanced.
func (l List) PreferredFirst(group vsr.GroupID) []NodeID {
	nodes := make([]NodeID, l.Len())
	first := preferredIndex(group, len(nodes))
	for i := range nodes {
		nodes[i] = l.Node(uint8((first + i) % len(nodes)))
	}
	return nodes
}

// ByReplicaIndex is the inverse of PreferredFirst: it rotates nodes so that the first becomes the preferred primary.
func ByReplicaIndex(nodes []NodeID, group vsr.GroupID) []NodeID {
	at := len(nodes) - preferredIndex(group, len(nodes))
	return slices.Concat(nodes[at:], nodes[:at])
}
