package sim

import (
	"math/rand/v2"

	"galgo/internal/membership"
	"galgo/internal/vsr"
)

// partMembers is the random stream for the order of the members of groups.
const partMembers part = 1 << 58

// membershipOf returns the membership of a group. In a run that shuffles, a node has different replica indexes in
// different groups, so code that takes one for the other fails.
func (p *plan) membershipOf(group vsr.GroupID) membership.List {
	if p.shuffle == 0 {
		return membership.All(p.replicas)
	}
	var nodes []membership.NodeID
	for _, id := range rand.New(rand.NewPCG(p.shuffle, uint64(group))).Perm(p.replicas) {
		nodes = append(nodes, membership.NodeID(id))
	}
	return membership.NewList(nodes...)
}

// primaryIn returns the node that leads a view of a group.
func (p *plan) primaryIn(group vsr.GroupID, view vsr.View) membership.NodeID {
	return p.membershipOf(group).Node(uint8(int(view) % p.replicas))
}

// firstPrimary returns the node that leads a new group.
func (p *plan) firstPrimary(group vsr.GroupID) membership.NodeID {
	return p.primaryIn(group, firstView(group, p.replicas))
}
