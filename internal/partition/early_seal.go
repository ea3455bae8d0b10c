package partition

import "slices"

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
	s := m.newest()
	switch {
	case !r.Seal || s == nil || s.sealed:
		return 0, false
	case s.last < m.deletedBelow:
		return s.base, true
	case s.mayHaveExpired(Retention{Now: r.Now, Uptime: r.Uptime, Expiry: r.RollAge}) && len(m.segments) < rollSegmentsMax:
		return s.base, true
	case !s.mayHaveExpired(r):
		return 0, false
	}
	below, _ := m.Disposable(r)
	return s.base, max(m.low, below) == s.base
}

// Roll returns the base offset of the segment that would take the next batch, if that segment is to be sealed
// first. It counts the batches in flight, so that segments keep their size however fast producers are. The caller
// puts the seal into the log.
func (m *Machine) Roll(r *Retention) (base uint64, due bool) {
	open := m.frontier.open
	return open.base, r.Seal && r.RollBytes > 0 && open.size >= max(r.RollBytes, m.bytes/rollFraction)
}

// applySeal ends the open segment: the next batch begins another.
func (m *Machine) applySeal(e *Entry) Result {
	base := decoded(m, e, DecodeSeal)
	if s := m.newest(); s != nil && !s.sealed && s.base == base {
		// The write of the last batch cuts a full segment to its size. Here it may be long done.
		s.sealed, s.truncateDue = true, true
		m.sealedEarly = append(slices.DeleteFunc(m.sealedEarly, (*segment).noTruncationDue), s)
	}
	return Result{}
}

// noTruncationDue reports whether a segment can leave Machine.uncut.
func (s *segment) noTruncationDue() bool { return !s.truncateDue || s.gone.Load() }

// sealNeedsWrite reports whether a seal makes a write due: only to cut old records or replaced batches.
// All else waits for the next write or checkpoint. Thousands of quiet partitions may be sealed in
// one pass, and a write holds two files open until a checkpoint.
func (m *Machine) sealNeedsWrite() bool {
	return slices.ContainsFunc(m.sealedEarly, func(s *segment) bool { return !s.noTruncationDue() && s.hasExcess() })
}

// addTruncations adds the cuts of sealed segments whose batches are written. A checkpoint must leave none
// to do: the host takes a write behind a checkpoint for one of an op above it.
func (j *WriteJob) addTruncations(m *Machine) {
	for _, s := range m.sealedEarly {
		taken := slices.ContainsFunc(j.chunks, func(c chunk) bool { return c.seg == s })
		if !s.noTruncationDue() && !taken && s.last < m.WrittenBelow() {
			j.chunks = append(j.chunks, chunk{seg: s, pos: s.size, end: s.size})
		}
	}
}

func (m *Machine) short(s *segment) bool { return s.size < m.cfg.SegmentSize }
