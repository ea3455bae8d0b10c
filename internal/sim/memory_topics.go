package sim

import (
	"maps"
	"slices"

	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// On a single node, a topic with durability memory may lose its last messages when the node loses power
// or a sync fails. The model then drops them as well.

// groupMade records whether the topic of a new group has durability memory. A later update of the
// topic may change its durability, but takes effect only at a node's next start.
func (m *model) groupMade(id uint64) {
	v := m.metadata.View()
	if p, ok := v.PartitionOf(id); ok {
		if t, ok := v.TopicOf(p); ok {
			m.group(vsr.GroupID(id)).volatile = t.Options.Durability() == schema.DurabilityMemory
		}
	}
}

// forgetLost truncates the model of a group to the ops that survived a power loss.
func (m *model) forgetLost(g *groupModel, op vsr.Op) {
	m.w.cover.Forgotten += int(g.head() - op)
	m.w.logf("group %d has lost ops %d to %d, as it may", g.id, op+1, g.head())
	g.chosen, g.forgot = g.chosen[:op], true
	for len(g.sends) > 0 && g.sends[len(g.sends)-1].op > op {
		lost := g.sends[len(g.sends)-1]
		g.sends = g.sends[:len(g.sends)-1]
		g.gaps.lost = append(g.gaps.lost, lost.generation)
		lost.send.stored = slices.DeleteFunc(lost.send.stored, func(at storedSend) bool { return at.op > op })
	}
	if n := len(g.uploads); n > 0 && g.uploads[n-1].op > op {
		g.uploads = slices.DeleteFunc(g.uploads, func(s *uploadedSegment) bool { return s.op > op })
		if !m.w.excused(excuseShortLog, m.w.nodes[0].corrupt) {
			m.w.fail("durability", "group %d restarts with op %d, and has forgotten an upload", g.id, op)
		}
	}
	g.compaction.forget(op)
	g.forgetImports(op)
	g.gaps.forget(op)
	m.w.cover.QueueOpsForgotten += g.queues.forget(op)
	maps.DeleteFunc(g.ends, func(_ uint64, end storedEnd) bool { return end.op > op })
	g.purges = slices.DeleteFunc(g.purges, func(p storedPurge) bool { return p.op > op })
	g.truncations = slices.DeleteFunc(g.truncations, func(t storedTruncation) bool { return t.op > op })
	// order-free: the consumers are independent.
	for k := range g.offsets {
		g.offsets[k] = slices.DeleteFunc(g.offsets[k], func(o storedOffset) bool { return o.op > op })
	}
	// order-free: the consumer groups are independent.
	for k := range g.fences {
		g.fences[k] = slices.DeleteFunc(g.fences[k], func(c ownerFence) bool { return c.op > op })
	}
	_, g.next = g.at(op)
	g.time = 0
	g.acked, g.due = min(g.acked, op), min(g.due, op)
	g.acks = slices.DeleteFunc(g.acks, func(a timedOp) bool { return a.op > op })
	for _, s := range m.w.clientSet.sends {
		if s.group == g.id {
			s.floor = min(s.floor, op)
		}
	}
	for _, n := range m.w.nodes {
		n.served[g.id] = min(n.served[g.id], op)
	}
}
