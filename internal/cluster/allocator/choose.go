package allocator

import (
	"cmp"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// ChooseNodes is a metadata.ChooseNodes. It takes different zones first, then the nodes with the fewest replicas of the
// topic, and for its last partitions then those with the lowest load. A node that is down, joining or full is chosen only
// if the others, or their zones, do not suffice. It returns nil if too few nodes are not draining. The order of the chosen
// nodes spreads the preferred primaries.
//
// It does not call Input.Group, and visits only the partitions of these topics.
func (in Input) ChooseNodes(v *metadata.View, topics []metadata.NewPartitions) (all [][]membership.NodeID) {
	if v.ReplicaRules(0, 0).TwoFounders { // A group of two needs both members, so a node that is still joining must not be one.
		founders, _ := v.Assignment(uint64(vsr.MetadataGroup))
		for _, t := range topics {
			all = append(all, slices.Repeat([][]membership.NodeID{slices.Collect(founders.Recorded.Set().Nodes())}, t.Count)...)
		}
		return all
	}
	c := newCluster(v, &in)
	for _, n := range c.nodes {
		counts := v.ReplicasOn(n.ID)
		n.load, n.primaries = load{float64(n.Used), float64(counts.Recorded)}, counts.Preferred
	}
	c.measure()
	suitable := filter(c.staying, func(n *node) bool { return n.ready() && n.fits(0, in.Limits.Full) })
	up := filter(c.staying, func(n *node) bool { return n.Up })
	for _, t := range topics {
		topic, ofTopic := topicOf(v, t)
		size := roundSize(in.Replicas(topic, len(c.staying)))
		var members [][]membership.NodeID
		for i := range t.Count {
			// Ties that always fell the same way would make a few fixed sets of nodes, and a repair could use only one.
			seed := v.GroupsIssued() + uint64(len(all)+len(members))
			// Loads are rarely equal, so they would have that effect too. They only need to decide who gets the remainder.
			isRemainder := t.Count-i <= len(c.staying)
			order := func(a, b *node) int {
				byLoad := 0
				if isRemainder {
					byLoad = c.byLevel(a, b)
				}
				return cmp.Or(ofTopic.replicas[a.ID]-ofTopic.replicas[b.ID], byLoad, cmp.Compare(scatter(seed, a), scatter(seed, b)))
			}
			var chosen []*node
			for _, candidates := range [][]*node{suitable, up, c.staying} {
				chosen = c.extend(chosen, size, candidates, order)
			}
			if len(chosen) < size {
				return nil
			}
			for _, n := range chosen {
				ofTopic.replicas[n.ID]++
				n.load[replicas]++
			}
			members = append(members, idsOf(chosen))
		}
		// Ops in the pipeline may shift the ids. That rotates the preferred primary of each partition to its next member.
		first := vsr.GroupID(v.GroupsIssued()) + vsr.GroupID(len(all)) + 1
		all = append(all, c.choosePrimaries(first, members, ofTopic.primaries)...)
	}
	return all
}

// topicCounts says how many replicas and preferred primaries of one topic each node has.
type topicCounts struct{ replicas, primaries [topology.NodesMax]int }

// topicOf returns the topic with its future options, and its counts.
func topicOf(v *metadata.View, t metadata.NewPartitions) (topic *metadata.Topic, counts topicCounts) {
	topic = new(metadata.Topic)
	if t.Topic != nil {
		*topic = *t.Topic
		for p := range v.Partitions(topic) {
			a, _ := v.Assignment(p.Group)
			members := futureMembers(a)
			for m := range members.All() {
				counts.replicas[m.Node]++
			}
			counts.primaries[members.Preferred(vsr.GroupID(p.Group))]++
		}
	}
	topic.Options = t.Options
	return topic, counts
}

func futureMembers(a topology.Assignment) membership.List {
	if a.Reassigning() && !a.Cancelled {
		return a.Wanted
	}
	return a.Recorded
}
