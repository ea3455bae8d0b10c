package partition

// Retention drops only sealed segments, and a quiet partition may never fill one. So the primary
// seals the open segment early, with OpSeal: when its oldest message has expired, when all its messages are
// trimmed, and when the limits of the topic ask for smaller segments than it was made with.

// rollFraction keeps early seals from making very many segments: in a partition that consumers hold, or that has
// no limit, a segment takes at least this fraction of the partition's bytes.
const rollFraction = 1024

// rollSegmentsMax does the same for seals by age: a partition with so many segments gets none.
const rollSegmentsMax = 1 << 14

// Sealable returns the base offset of the open segment if it is due to be sealed. By expiry that is so only
// when all segments before it can go: short segments do not pile up behind a consumer that holds
// them.
func (m *Machine) Sealable(r Retention) (base uint64, due bool) {
	s, ok := m.log.active()
	switch {
	case !r.Seal || !ok:
		return 0, false
	case s.Last < m.log.deletedBelow:
		return s.Base, true
	case s.mayHaveExpired(Retention{Now: r.Now, Uptime: r.Uptime, Expiry: r.RollAge}) && m.log.store.Len() < rollSegmentsMax:
		return s.Base, true
	case !s.mayHaveExpired(r):
		return 0, false
	}
	below, _ := m.Disposable(r)
	return s.Base, max(m.log.store.Low(), below) == s.Base
}

// Roll returns the base offset of the segment that would take the next batch, if that segment is to be sealed
// first. It counts the batches in flight, so that segments keep their size however fast producers are. The caller
// puts the seal into the log.
func (m *Machine) Roll(r *Retention) (base uint64, due bool) {
	open := m.frontier.open
	return open.base, r.Seal && r.RollBytes > 0 && open.size >= max(r.RollBytes, m.log.store.Bytes()/rollFraction)
}

func (m *Machine) applySeal(e *Entry) Result {
	m.log.store.Seal(decoded(m, e, DecodeSeal))
	return Result{}
}
