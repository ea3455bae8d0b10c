package kafka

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
