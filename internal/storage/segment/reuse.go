package segment

import "slices"

// A sync of blocks that were written before is much cheaper than one of new blocks. So while a
// partition places batches, the files of segments that retention has dropped become its next
// segments.
//
//   - A file is a spare only when it could be removed: a settled checkpoint does not name it. It
//     keeps its old name until it is used, so a start removes it as any other of its kind.
//   - It stays in its partition and generation. Its old records have lower offsets than any new
//     one, so a reader of either segment refuses those of the other.
//   - What is left of the old records is cut when the segment is full, or the partition rests.
type reuse struct {
	on      bool
	begun   int        // segments since the last removal: as many files are worth keeping, and one more
	spares  []*segment // whose logs wait to be written again
	dropped []*segment // spares whose logs are to be removed after all
}

// sparesMax bounds the spares of a partition, so that a large deletion makes room.
const sparesMax = 8

// KeepSpares has files kept for new segments from now on, until DropSpares or Rest.
func (st *Store) KeepSpares() { st.reuse.on = !st.cfg.Preallocate }

// DropSpares makes the removal of the kept files due.
func (st *Store) DropSpares() {
	r := &st.reuse
	r.on, r.spares, r.dropped = false, nil, append(r.dropped, r.spares...)
}

// Quiesce is DropSpares, and makes it due to cut what the newest segment has behind its last message:
// old records, or batches of replaced operations. Each batch that was placed must be applied, or
// durably dropped from the log.
func (st *Store) Quiesce() {
	st.DropSpares()
	st.reuse.begun = 0
	if s := st.segments.active(); s != nil && s.hasExcess() {
		s.truncateDue = true
	}
}

// idleTruncation returns the segment that Rest wants cut; nil if there is none.
func (st *Store) idleTruncation() *segment {
	if s := st.segments.active(); s != nil && s.truncateDue {
		return s
	}
	return nil
}

// hasExcess reports whether the file may have bytes behind the committed ones.
func (s *segment) hasExcess() bool { return s.reused || s.directEnd > s.size }

// worthKeeping picks the segments of a removal whose logs become spares.
func (r *reuse) worthKeeping(due []*segment) (kept []*segment) {
	for _, s := range due {
		if r.on && s.nameDurable && len(r.spares)+len(kept) < min(r.begun+1, sparesMax) {
			kept = append(kept, s)
		}
	}
	if len(due) > 0 {
		r.begun = 0
	}
	return kept
}

// addSpares takes the logs that a removal has left.
func (r *reuse) addSpares(kept []*segment, generation uint64) {
	for _, s := range kept {
		if r.on && s.generation == generation {
			r.spares = append(r.spares, s)
		} else {
			r.dropped = append(r.dropped, s)
		}
	}
}

// spareFor gives a spare to a segment that has no file yet; nil if it needs none, or there is none.
func (r *reuse) spareFor(s *segment) *segment {
	if s.created || s.createTried || len(r.spares) == 0 {
		return nil
	}
	spare := r.spares[0]
	r.spares, s.reused = slices.Delete(r.spares, 0, 1), true
	return spare
}

// renameSpare makes the spare of a chunk the log of its segment. If that fails, openLog makes a
// file as ever, and the spare is removed later.
func (j *WriteJob) renameSpare(c *chunk) {
	if c.spare == nil || c.seg.createTried {
		return
	}
	c.seg.createTried = true
	if j.cfg.Disk.Rename(c.spare.logName, c.seg.logName) == nil {
		c.spare, c.seg.created, j.madeFile = nil, true, true
	}
}
