package segment

import "slices"

// reuse recycles .log files. Syncing overwritten blocks is much cheaper than syncing newly
// allocated ones. So while a partition uses direct writes, the logs of segments that retention has
// dropped become spares, and later the logs of new segments.
//
//   - A file becomes a spare only when it could be removed, that is, when the durable checkpoint
//     does not list it. It keeps its old name until it is used, so recovery removes it like any
//     other obsolete file.
//   - A spare stays in its partition and generation. Its old records have lower offsets than any
//     new record, so a reader of either segment rejects the records of the other.
//   - The remaining old records are truncated when the segment is full, or by Quiesce.
type reuse struct {
	on      bool
	begun   int        // segments started since the last removal; that many spares, plus one, are kept
	spares  []*segment // dropped segments whose .log files wait for reuse
	dropped []*segment // former spares whose .log files must be removed
}

// sparesMax bounds the spares of a partition, so that a large deletion still frees disk space.
const sparesMax = 8

// KeepSpares turns the reuse of .log files on, until DropSpares or Quiesce.
func (st *Store) KeepSpares() { st.reuse.on = !st.cfg.Preallocate }

// DropSpares turns the reuse of .log files off, and schedules the spares for removal.
func (st *Store) DropSpares() {
	r := &st.reuse
	r.on, r.spares, r.dropped = false, nil, append(r.dropped, r.spares...)
}

// Quiesce calls DropSpares, and schedules the truncation of any bytes after the last message of the
// active segment: old records of a reused file, or direct writes of replaced operations. Every
// directly written batch must be applied, or durably removed from the write-ahead log.
func (st *Store) Quiesce() {
	st.DropSpares()
	st.reuse.begun = 0
	if s := st.segments.active(); s != nil && s.hasExcess() {
		s.truncateDue = true
	}
}

// idleTruncation returns the segment whose truncation Quiesce has scheduled, or nil.
func (st *Store) idleTruncation() *segment {
	if s := st.segments.active(); s != nil && s.truncateDue {
		return s
	}
	return nil
}

// hasExcess reports whether the .log file may have bytes after the committed ones.
func (s *segment) hasExcess() bool { return s.reused || s.directEnd > s.size }

// notReusable reports whether the .log file of a dropped segment must be removed. Recovery recognises a reused file by
// its full size. Compaction must not leave the values that it has removed in a file.
func (c *Config) notReusable(s *segment) bool {
	return c.short(s) || s.replaced || s.edition > 0 || s.residence != Local
}

// worthKeeping picks the segments of a removal whose .log files become spares.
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

// addSpares takes over the .log files that a removal has kept.
func (r *reuse) addSpares(kept []*segment, generation uint64) {
	for _, s := range kept {
		if r.on && s.generation == generation {
			r.spares = append(r.spares, s)
		} else {
			r.dropped = append(r.dropped, s)
		}
	}
}

// spareFor assigns a spare to a segment that has no file yet. It returns nil if the segment needs
// no spare, or if there is none.
func (r *reuse) spareFor(s *segment) *segment {
	if s.created || s.createTried || s.edition > 0 || len(r.spares) == 0 {
		return nil
	}
	spare := r.spares[0]
	r.spares, s.reused = slices.Delete(r.spares, 0, 1), true
	return spare
}

// renameSpare renames the spare of a chunk to the .log file of its segment. If that fails, openLog
// creates a new file as usual, and the spare is removed later.
func (j *WriteJob) renameSpare(c *chunk) {
	if c.spare == nil || c.seg.createTried {
		return
	}
	c.seg.createTried = true
	if j.cfg.Disk.Rename(c.spare.logName, c.seg.logName) == nil {
		c.spare, c.seg.created, j.madeFile = nil, true, true
	}
}
