package kafka

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/protocol/kafka/gaps"
)

// dueGapsMax limits dueGaps, which never learns that a partition was deleted.
const dueGapsMax = 1 << 14

// dueGaps holds, by group, the end at which the primary has said that the next record follows a gap. That stays true
// until the end moves, so a waiting consumer costs one read barrier, and not one for each fetch.
type dueGaps map[uint64]int64

func (g *dueGaps) note(group uint64, end int64) {
	if *g == nil || len(*g) >= dueGapsMax {
		*g = dueGaps{}
	}
	(*g)[group] = end
}

// cover reports whether the offset of a fetch is known to wait for a gap.
func (g *dueGaps) cover(p *fetched) bool {
	end, due := (*g)[p.log.Group()]
	return due && end == p.has.high && p.mayBeInGap()
}

// mayBeInGap reports whether a gap at the end of the partition can reach the offset. No gap leaves its offset epoch.
func (p *fetched) mayBeInGap() bool {
	return p.offset > p.has.high && p.log.Partition().InEpoch(uint64(p.offset))
}

// findGaps gives each partition that has been read its gaps, or else an error in place of its records.
func (f *fetching) findGaps() {
	for i := range f.parts {
		if p := &f.parts[i]; p.code == 0 {
			if p.gaps = f.gapsOf(p); p.gaps == nil {
				p.code, p.has, p.to, p.shared = f.code(galgo.CodeTransientNotAccepted), noOffsets, p.from, nil
			}
		}
	}
}

// gapsOf returns nil unless this node has statistics that are as new as the read. A gap comes with a batch, so their ends show that.
// Thinning moves no end, so a response with records always takes new ones, from where it has read the records.
func (f *fetching) gapsOf(p *fetched) *gaps.Field {
	covers := func(l *partitionLog) bool {
		return l.Group() == p.log.Group() && l.Base() == p.log.Base() && !l.Stats.Unknown && l.Stats.Remote == p.log.Stats.Remote &&
			l.Stats.Generation == l.Partition().PurgeGeneration && int64(l.Stats.HighWatermark()) >= p.has.high
	}
	l := &p.log
	if !covers(l) || p.to > p.from || len(p.shared) > 0 {
		newer, code := f.openLog(p.partitionName, metadata.RulePoll)
		if l = &newer; code != 0 || !covers(l) {
			return nil
		}
	}
	field := gapsFieldOf(l)
	// A mirror gets the same records again after a loss.
	field.Due = f.link.gaps.cover(p) && !f.conn.View().IsMirroredGroup(l.Group())
	return &field
}

func gapsFieldOf(l *partitionLog) gaps.Field {
	base, last := l.Base(), l.Stats.Losses
	return gaps.Field{
		Base: base, Previous: base + last.Previous, From: base + last.From, To: base + last.To, Thinned: base + min(last.Thinned, l.Stats.HighWatermark()), ThinnedAt: last.ThinnedAt,
	}
}
