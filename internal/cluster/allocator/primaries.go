package allocator

import (
	"slices"

	"galgo/internal/membership"
	"galgo/internal/metadata"
	"galgo/internal/vsr"
)

// The preferred primary of a group follows from its id and the order of its members. So the allocator spreads the
// primaries by choosing that order. The ids alone spread them only if every node has every partition.

// preferring rotates the nodes of a group so that one of them is its preferred primary.
func preferring(primary membership.NodeID, nodes []membership.NodeID, group vsr.GroupID) []membership.NodeID {
	at := slices.Index(nodes, primary)
	return membership.ByReplicaIndex(slices.Concat(nodes[at:], nodes[:at]), group)
}

// orderMoved returns the order for the wanted members of a partition. The member with the fewest primaries of other
// partitions becomes the preferred one, and the current one wins a tie.
func (r *round) orderMoved(g *group, wanted []*node) []membership.NodeID {
	group := vsr.GroupID(g.Group)
	current := r.byID[g.Recorded.Preferred(group)]
	current.primaries--
	primary := slices.MinFunc(wanted, byPrimaries)
	if slices.Contains(wanted, current) && current.primaries == primary.primaries {
		primary = current
	}
	primary.primaries++
	return preferring(primary.ID, idsOf(wanted), group)
}

// orderNew returns the order for the members of new partitions of one topic, whose groups count up from first. The nodes
// get primaries of the topic as evenly as the members allow, and the rest goes to those with the fewest of all topics.
func (c *cluster) orderNew(first vsr.GroupID, members [][]membership.NodeID, ofTopic [metadata.NodesMax]int) [][]membership.NodeID {
	m := matching{byID: &c.byID, members: members, ofTopic: ofTopic}
	for p, nodes := range members {
		// Ties keep the order of the ids. If every node has every partition, that shares out the primaries of a failed node best.
		members[p] = membership.NewList(nodes...).PreferredFirst(first + vsr.GroupID(p))
		m.add(p)
	}
	for primary, partitions := range m.led {
		for _, p := range partitions {
			members[p] = preferring(membership.NodeID(primary), members[p], first+vsr.GroupID(p))
		}
	}
	return members
}

// unevenPrimariesMin is a difference between the primaries of two nodes that is always tolerated, so that deleting a few
// partitions moves no others.
const unevenPrimariesMin = 2

// evenPrimaries reorders the members of partitions whose preferred primary has many more than another member. That copies
// nothing. It waits for all other moves, because those choose their primaries too.
func (r *round) evenPrimaries() {
	ready := filter(r.nodes, (*node).ready)
	if len(ready) == 0 || len(r.Requests) > 0 || r.view.CountReassignments() > 0 {
		return
	}
	tolerated := max(int(r.Limits.Uneven*float64(len(r.groups)-1)/float64(len(ready))), unevenPrimariesMin)
	exceeds := func(source *node, others []*node) bool {
		return source.primaries-slices.MinFunc(others, byPrimaries).primaries > tolerated
	}
	slices.SortStableFunc(ready, func(a, b *node) int { return byPrimaries(b, a) })
	for _, source := range ready {
		for g := range source.candidates(r.view.Op()) {
			if r.opIsFull() || !exceeds(source, ready) {
				break
			}
			if g.requested || g.Disputed || g.Recorded.Preferred(vsr.GroupID(g.Group)) != source.ID || r.view.IsPinned(g.Group) {
				continue
			}
			members := filter(r.holders(g.Recorded), (*node).ready)
			if size := g.Recorded.Len(); size == roundSize(size) && len(members) == size && exceeds(source, members) {
				r.request(g, members, CauseUneven)
			}
		}
	}
}

func byPrimaries(a, b *node) int { return a.primaries - b.primaries }
