package allocator

import (
	"cmp"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// The preferred primary of a group follows from its id and the order of its members. So the allocator spreads the
// primaries by choosing that order. The ids alone spread them only if every node has every partition.

// withPreferredPrimary rotates the nodes of a group so that one of them is its preferred primary.
func withPreferredPrimary(primary membership.NodeID, nodes []membership.NodeID, group vsr.GroupID) []membership.NodeID {
	at := slices.Index(nodes, primary)
	return membership.ByReplicaIndex(slices.Concat(nodes[at:], nodes[:at]), group)
}

// choosePrimaries returns the order for the members of new partitions of one topic, whose groups count up from first. The nodes
// get primaries of the topic as evenly as the members allow, and the rest goes to those with the fewest of all topics.
func (c *cluster) choosePrimaries(first vsr.GroupID, members [][]membership.NodeID, ofTopic [topology.NodesMax]int) [][]membership.NodeID {
	m := matching{byID: &c.byID, members: members, ofTopic: ofTopic}
	for p, nodes := range members {
		// Ties keep the order of the ids. If every node has every partition, that shares out the primaries of a failed node best.
		members[p] = membership.NewList(nodes...).PreferredFirst(first + vsr.GroupID(p))
		m.add(p)
	}
	for primary, partitions := range m.led {
		for _, p := range partitions {
			members[p] = withPreferredPrimary(membership.NodeID(primary), members[p], first+vsr.GroupID(p))
		}
	}
	return members
}

// topicOnNode is the key of round.topicPrimaries.
type topicOnNode struct {
	topic *metadata.Topic
	node  *node
}

func (r *round) countPrimary(g *group, primary *node, add int) {
	primary.primaries += add
	r.topicPrimaries[topicOnNode{g.topic, primary}] += add
}

// choosePrimary returns the order for the wanted members of a partition. The preferred primary is the member with the fewest
// other primaries of the topic, and then of all topics. The current one wins a tie.
func (r *round) choosePrimary(g *group, wanted []*node) []membership.NodeID {
	compare := func(a, b *node) int {
		return cmp.Or(r.topicPrimaries[topicOnNode{g.topic, a}]-r.topicPrimaries[topicOnNode{g.topic, b}], a.primaries-b.primaries)
	}
	current := r.preferredOf(g)
	r.countPrimary(g, current, -1)
	primary := slices.MinFunc(wanted, compare)
	if slices.Contains(wanted, current) && compare(current, primary) == 0 {
		primary = current
	}
	r.countPrimary(g, primary, 1)
	return withPreferredPrimary(primary.ID, idsOf(wanted), vsr.GroupID(g.Group))
}

func (r *round) preferredOf(g *group) *node {
	return r.byID[futureMembers(g.Assignment).Preferred(vsr.GroupID(g.Group))]
}

// unevenPrimariesMin is a difference between the primaries of two nodes that is always tolerated, so that deleting or moving
// a few partitions moves no others.
const unevenPrimariesMin = 2

// evenPrimaries reorders the members of partitions whose preferred primary has many more primaries than another member, of
// the topic or in total. That copies nothing. It waits for all other moves, because those choose their primaries too.
//
// Each move lowers the sum of the squares of the topic's counts, or keeps it and lowers that of the totals. So the moves end.
func (r *round) evenPrimaries() {
	ready := len(filter(r.nodes, (*node).ready))
	if ready == 0 || len(r.Requests) > 0 || r.view.CountReassignments() > 0 {
		return
	}
	tolerated := func(partitions int) int {
		return max(int(r.Limits.Uneven*float64(partitions)/float64(ready)), unevenPrimariesMin)
	}
	var buffer [5]*node
	for i := 0; i < len(r.groups) && !r.opIsFull(); i++ {
		g := &r.groups[i]
		members, size := r.appendHolders(buffer[:0], g.Recorded), g.Recorded.Len()
		if g.isMetadata() || g.Disputed || size != roundSize(size) || len(members) < size ||
			slices.ContainsFunc(members, func(n *node) bool { return !n.ready() }) {
			continue
		}
		source := r.preferredOf(g)
		helps := func(target *node) bool {
			ofTopic := r.topicPrimaries[topicOnNode{g.topic, source}] - r.topicPrimaries[topicOnNode{g.topic, target}]
			return ofTopic > tolerated(int(g.topic.Partitions)) || ofTopic > 0 && source.primaries-target.primaries > tolerated(len(r.groups)-1)
		}
		if slices.ContainsFunc(members, helps) && !r.view.IsPinned(g.Group) {
			r.request(g, members, CausePrimaries)
		}
	}
}
