package backend

import (
	"galgo/internal/membership"
	"galgo/internal/vsr"
)

// PreferredLeader returns the node that is the primary of a group while all nodes are healthy. Every group is on all nodes.
func PreferredLeader(group uint64, nodes int) (first membership.NodeID) {
	for first = range membership.All(nodes).Ranking(vsr.GroupID(group)) {
		break
	}
	return first
}
