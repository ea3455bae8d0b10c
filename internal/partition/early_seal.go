package partition

import "slices"

// Retention drops only sealed segments, and a quiet partition may never fill one. So the primary
// seals the open segment early, with OpSeal, when its oldest message has expired.

// Sealable returns the base offset of the open segment if it is due to be sealed. That is so only
// when all segments before it can go: short segments do not pile up behind a consumer that holds
// them.
func (m *Machine) Sealable(r Retention) (base uint64, due bool) {
	s := m.newest()
	if !r.Seal || s == nil || s.sealed || !s.mayHaveExpired(r) {
		return 0, false
	}
	return s.base, max(m.low, m.Disposable(r)) == s.base
}

// applySeal ends the open segment: the next batch begins another.
func (m *Machine) applySeal(e *Entry) Result {
	base := decoded(m, e, DecodeSeal)
	if s := m.newest(); s != nil && !s.sealed && s.base == base {
		// The write of the last batch cuts a full segment to its size. Here it may be long done.
		s.sealed, s.cutting = true, true
		m.uncut = append(m.uncut, s)
	}
	return Result{}
}

// nextUncut returns a segment that was sealed early and whose file is still to be cut behind its
// last message; nil if there is none.
func (m *Machine) nextUncut() *segment {
	for len(m.uncut) > 0 {
		if s := m.uncut[0]; s.cutting && !s.gone.Load() {
			return s
		}
		m.uncut = slices.Delete(m.uncut, 0, 1)
	}
	return nil
}

// DroppedShort reports whether the last operation has dropped a segment that was not full. Its files
// stay, and stay open, until a checkpoint, for which a quiet partition writes too little.
func (m *Machine) DroppedShort() bool {
	return slices.ContainsFunc(m.trash, func(s *segment) bool { return s.removed == m.op && m.short(s) })
}

func (m *Machine) short(s *segment) bool { return s.size < m.cfg.SegmentSize }
