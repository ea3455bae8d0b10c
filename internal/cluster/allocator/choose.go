package allocator

import (
	"cmp"
	"slices"

	"galgo/internal/membership"
	"galgo/internal/metadata"
	"galgo/internal/vsr"
)

// ChooseNodes is a metadata.ChooseNodes. It takes different zones first, then the nodes with the fewest replicas of the
// topic, then those with the lowest load. A node that is down, joining or full is chosen only if the others, or their
// zones, do not suffice. It returns nil if too few nodes are not draining.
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
		n.load = load{float64(n.Used), float64(v.ReplicasOn(n.ID).Recorded)}
	}
	c.measure()
	preferred := filter(c.staying, func(n *node) bool { return n.ready() && n.fits(0, in.Limits.Full) })
	up := filter(c.staying, func(n *node) bool { return n.Up })
	for _, t := range topics {
		topic, ofTopic := topicOf(v, t)
		size := roundSize(in.Replicas(topic, len(c.staying)))
		for range t.Count {
			// Ties that always fell the same way would make a few fixed sets of nodes, and a repair could use only one.
			seed := v.GroupsIssued() + uint64(len(all))
			order := func(a, b *node) int {
				return cmp.Or(ofTopic[a.ID]-ofTopic[b.ID], c.byLevel(a, b), cmp.Compare(scatter(seed, a), scatter(seed, b)))
			}
			var chosen []*node
			for _, candidates := range [][]*node{preferred, up, c.staying} {
				chosen = c.extend(chosen, size, candidates, order)
			}
			if len(chosen) < size {
				return nil
			}
			for _, n := range chosen {
				ofTopic[n.ID]++
				n.load[replicas]++
			}
			all = append(all, idsOf(chosen))
		}
	}
	return all
}

// topicOf returns the topic with its future options, and how many of its replicas each node has.
func topicOf(v *metadata.View, t metadata.NewPartitions) (topic *metadata.Topic, counts [metadata.NodesMax]int) {
	topic = new(metadata.Topic)
	if t.Topic != nil {
		*topic = *t.Topic
		for p := range v.Partitions(topic) {
			a, _ := v.Assignment(p.Group)
			for m := range futureMembers(a).All() {
				counts[m.Node]++
			}
		}
	}
	topic.Options = t.Options
	return topic, counts
}

func futureMembers(a metadata.Assignment) membership.List {
	if a.Reassigning() && !a.Cancelled {
		return a.Wanted
	}
	return a.Recorded
}
