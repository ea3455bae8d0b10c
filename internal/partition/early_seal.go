package partition

// Retention drops only sealed segments, and a quiet partition may never fill one. The primary
// therefore seals the active segment early, with OpSeal: when its oldest message has expired, when
// all its messages are deleted, or when the topic's limits call for smaller segments than the
// configured size.

// rollFraction keeps early seals from creating too many segments in a partition that keeps growing,
// because consumers hold back retention or because it has no limit. A segment that is sealed by
// size has at least 1/rollFraction of the partition's bytes.
const rollFraction = 1024

// rollSegmentsMax limits seals by age: a partition with at least this many segments ignores
// Retention.RollAge.
const rollSegmentsMax = 1 << 14

// TieredRollBytes is the default size of the segments of a topic with local_retention. They must fit a disk that is much smaller
// than the partition, so they outgrow this size only at 1/rollSegmentsMax of it.
const TieredRollBytes = 128 << 20

// leastRolled returns the size below which no segment of a partition is sealed by size.
func (r *Retention) leastRolled(bytes uint64) uint64 {
	if r.Tiered {
		return min(bytes/rollFraction, max(TieredRollBytes, bytes/rollSegmentsMax))
	}
	return bytes / rollFraction
}

// Sealable returns the base offset of the active segment, and whether to seal it now. Expiry seals
// it only when all older segments can be dropped or thinned, so that short segments do not pile up while a
// consumer holds back retention.
func (m *Machine) Sealable(r Retention) (base uint64, due bool) {
	s, ok := m.log.active()
	switch {
	case !ok:
		return 0, false
	case s.Last < m.log.deletedBelow:
		return s.Base, true
	case r.Aborted > 0 && len(m.Transactions.aborted.After(s.Base)) >= r.Aborted: // Only sealed segments are rewritten.
		return s.Base, true
	case s.mayHaveExpired(Retention{Now: r.Now, Uptime: r.Uptime, Expiry: r.RollAge}) && m.log.store.Len() < rollSegmentsMax:
		return s.Base, true
	case !s.mayHaveExpired(r):
		return 0, false
	}
	h := holds{m, &r}
	if h.from(byDrop) < s.Base && !h.isSparse(s) {
		return 0, false // It could be neither dropped nor thinned.
	}
	below, _ := h.released()
	return s.Base, max(m.log.store.Low(), below) == s.Base
}

// Roll returns the base offset of the segment that would take the next batch, and whether to seal
// that segment first. It counts the batches in flight, so that segments keep their size however
// fast producers send. The caller appends the OpSeal to the replicated log.
func (m *Machine) Roll(r *Retention) (base uint64, due bool) {
	open := m.frontier.open
	return open.base, r.RollBytes > 0 && open.size >= max(r.RollBytes, r.leastRolled(m.log.store.Bytes()))
}

func (m *Machine) applySeal(e *Entry) Result {
	m.log.store.Seal(decoded(m, e, DecodeSeal))
	return Result{}
}
