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
		m.uncut = append(slices.DeleteFunc(m.uncut, (*segment).needsNoCut), s)
	}
	return Result{}
}

// needsNoCut reports whether a segment can leave Machine.uncut.
func (s *segment) needsNoCut() bool { return !s.cutting || s.gone.Load() }

// sealDue reports whether a seal makes a write due: only to cut old records or replaced batches.
// All else waits for the next write or checkpoint. Thousands of quiet partitions may be sealed in
// one pass, and a write holds two files open until a checkpoint.
func (m *Machine) sealDue() bool {
	return slices.ContainsFunc(m.uncut, func(s *segment) bool { return !s.needsNoCut() && s.hasExcess() })
}

// addCuts adds the cuts of sealed segments whose batches are written. A checkpoint must leave none
// to do: the host takes a write behind a checkpoint for one of an op above it.
func (j *WriteJob) addCuts(m *Machine) {
	for _, s := range m.uncut {
		taken := slices.ContainsFunc(j.chunks, func(c chunk) bool { return c.seg == s })
		if !s.needsNoCut() && !taken && s.last < m.WrittenBelow() {
			j.chunks = append(j.chunks, chunk{seg: s, pos: s.size, end: s.size})
		}
	}
}

// DroppedShort reports whether a segment that was sealed early is dropped, and waits for a checkpoint.
// Its files stay until then, and a quiet partition writes too little to cause one.
func (m *Machine) DroppedShort() bool {
	return slices.ContainsFunc(m.trash, func(s *segment) bool { return s.removed > m.settled && s.sealed && m.short(s) })
}

func (m *Machine) short(s *segment) bool { return s.size < m.cfg.SegmentSize }
