package sim

import (
	"slices"

	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// gapOffsets replaces partition.GapSize, because the checks visit every offset.
const gapOffsets = 40

// machineBoot returns engine.Options.MachineBoot. Only a single node has topics that do not sync.
func (n *node) machineBoot() uint64 {
	if n.w.plan.replicas > 1 {
		return 0
	}
	return 1 + uint64(n.w.cover.PowerLosses)
}

// gapModel follows the offsets that a partition skips.
type gapModel struct {
	histories []storedHistory
	skipped   []storedGap
	// lost has the generations in which the partition has lost messages, and has stored none since.
	lost []uint64
}

type storedHistory struct {
	op                   vsr.Op
	generation, resumeAt uint64
}

type storedGap struct {
	op                   vsr.Op
	generation, from, to uint64
}

func (m *model) learnHistory(g *groupModel, p *vsr.Prepare) error {
	h, err := partition.DecodeHistory(p.Body)
	if mayHaveLost := m.w.plan.replicas == 1 && (m.w.cover.PowerLosses > 0 || m.w.nodes[0].troubled); h.ResumeAt > g.next && g.imports.ended == 0 && (g.copy == nil || !g.copy.lost) && !mayHaveLost {
		m.w.fail("gaps", "op %d of group %d skips from offset %d to %d, but nothing can have been lost", p.Op, g.id, g.next, h.ResumeAt)
	}
	g.gaps.histories = append(g.gaps.histories, storedHistory{p.Op, g.generation(), h.ResumeAt})
	return err
}

// learnGap precedes each send. It fails the run if the send gets the offset of a message that was lost.
func (m *model) learnGap(g *groupModel, p *vsr.Prepare) {
	gaps, generation, to := &g.gaps, g.generation(), g.next
	if n := len(gaps.histories); n > 0 && gaps.histories[n-1].generation == generation {
		to = max(to, gaps.histories[n-1].resumeAt)
	}
	described, exists := m.metadata.View().PartitionOf(uint64(g.id))
	switch {
	case to > g.next:
		m.w.cover.Gaps++
		gaps.skipped = append(gaps.skipped, storedGap{p.Op, generation, g.next, to})
		g.next = to
	case slices.Contains(gaps.lost, generation) && exists && described.PurgeGeneration == generation:
		m.w.fail("gaps", "op %d of group %d gives out offset %d, which a lost message may have had", p.Op, g.id, g.next)
	}
	gaps.lost = slices.DeleteFunc(gaps.lost, func(lost uint64) bool { return lost <= generation })
}

// isSkipped reports whether an offset is in a gap as of an op, or was copied without a message.
func (g *groupModel) isSkipped(op vsr.Op, offset uint64) bool {
	if offset < g.copiedAt(op) {
		return g.copy.recordAt(offset) == nil
	}
	return slices.ContainsFunc(g.gaps.skipped, func(s storedGap) bool {
		return s.op <= op && s.from <= offset && offset < s.to && s.generation == g.generationAt(op)
	})
}

// forget takes the model back to an op.
func (gaps *gapModel) forget(op vsr.Op) {
	gaps.histories = slices.DeleteFunc(gaps.histories, func(h storedHistory) bool { return h.op > op })
	gaps.skipped = slices.DeleteFunc(gaps.skipped, func(s storedGap) bool { return s.op > op })
}
