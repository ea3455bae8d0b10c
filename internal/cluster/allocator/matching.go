package allocator

import (
	"cmp"
	"slices"

	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// matching chooses the primaries of the new partitions of one topic among their members. Taking the member with the fewest
// each time would leave some nodes without a primary of a small topic, and others with two. So it uses augmenting paths.
type matching struct {
	byID    *[topology.NodesMax]*node
	holders []*node                  // the nodes that are members so far
	members [][]membership.NodeID    // by partition; the first wins a tie
	led     [topology.NodesMax][]int // the partitions of each node
	ofTopic [topology.NodesMax]int   // including those that the topic had before
}

func (m *matching) compare(a, b *node) int {
	return cmp.Or(m.ofTopic[a.ID]-m.ofTopic[b.ID], a.primaries-b.primaries)
}

// add chooses the primary of a partition, and may change earlier choices. A breadth-first search finds the node with the fewest
// primaries that can get one more: a member, or a node that takes over a partition from a member, and so on.
func (m *matching) add(partition int) {
	type step struct {
		partition int
		from      *node // nil for the new partition
	}
	var steps [topology.NodesMax]step
	var reached []*node
	var seen membership.NodeSet
	var best *node
	visit := func(s step) {
		for _, id := range m.members[s.partition] {
			if n := m.byID[id]; !seen.Has(id) {
				seen, reached, steps[id] = seen.With(id), append(reached, n), s
				if best == nil || m.compare(n, best) < 0 {
					best = n
				}
			}
		}
	}
	visit(step{partition, nil})
	m.holders = append(m.holders, filter(reached, func(n *node) bool { return !slices.Contains(m.holders, n) })...)
	for i, fewest := 0, slices.MinFunc(m.holders, m.compare); i < len(reached) && m.compare(best, fewest) > 0; i++ {
		for _, p := range m.led[reached[i].ID] {
			visit(step{p, reached[i]})
		}
	}
	m.ofTopic[best.ID]++
	best.primaries++
	for n := best; n != nil; n = steps[n.ID].from {
		s := steps[n.ID]
		m.led[n.ID] = append(m.led[n.ID], s.partition)
		if s.from != nil {
			m.led[s.from.ID] = slices.DeleteFunc(m.led[s.from.ID], func(p int) bool { return p == s.partition })
		}
	}
}
