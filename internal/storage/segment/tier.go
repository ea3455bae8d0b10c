package segment

import "slices"

// Tier is the part of a store that knows which segments are uploaded, and which of those have files on this replica. See
// "Cold segments" in docs/internals/storage.md.
type Tier struct {
	st *Store

	uploaded, cold uint64          // bytes of the retained segments
	coldLen        int             // the number of Cold ones
	leaving        []*segment      // in the order of their eviction
	needed         Range           // see Need
	sealed         []SealedSegment // the last result of Sealed; nil once one of them has changed
	recallJobs     int             // in flight

	// Enabled says that the topic has local_retention. Its files are then not preallocated, because they are sealed early.
	Enabled bool
}

// Tier returns that part of the store.
func (st *Store) Tier() *Tier { return &st.tier }

// Bytes returns the sizes of the uploaded segments, of the Cold ones among them, and of the other sealed segments.
func (t *Tier) Bytes() (uploaded, cold, backlog uint64) {
	backlog = t.st.bytes - t.uploaded
	if s := t.st.segments.active(); s != nil {
		backlog -= s.size
	}
	return t.uploaded, t.cold, backlog
}

// HasUploads reports whether any segment is uploaded.
func (t *Tier) HasUploads() bool { return t.uploaded > 0 }

// LocalBytes returns the size of the segments that are not Cold.
func (t *Tier) LocalBytes() uint64 { return t.st.bytes - t.cold }

// LocalLen returns their number.
func (t *Tier) LocalLen() int { return t.st.Len() - t.coldLen }

// Sealed returns the sealed segments, oldest first. The result is shared, and never changes.
func (t *Tier) Sealed() []SealedSegment {
	all := t.st.segments
	if all.active() != nil {
		all = all[:len(all)-1]
	}
	t.sealed = slices.Grow(t.sealed, len(all)-len(t.sealed))
	for _, s := range all[len(t.sealed):] {
		t.sealed = append(t.sealed, t.describe(s))
	}
	return slices.Clip(t.sealed)
}

func (t *Tier) describe(s *segment) SealedSegment {
	return SealedSegment{Info: s.info(), Residence: s.residence, Needed: t.isNeeded(s), Confirmed: s.confirmed, Packed: t.st.pin.packs(s)}
}

// At describes the sealed segment of a position, if there is one.
func (t *Tier) At(at Position) (_ SealedSegment, ok bool) {
	if s := t.find(at); s != nil {
		return t.describe(s), true
	}
	return SealedSegment{}, false
}

// IsLocal reports whether an offset is outside the segments that are read from the object store.
func (t *Tier) IsLocal(offset uint64) bool {
	i := t.st.Find(offset)
	return i == t.st.Len() || offset < t.st.low || t.st.segments[i].residence == Local
}

// find also works in a closed store, because applying an op must not depend on that.
func (t *Tier) find(at Position) *segment {
	if i := t.st.Find(at.Base); i < t.st.Len() {
		if s := t.st.segments[i]; s.sealed && s.position(0, 0).SameSegment(at) {
			return s
		}
	}
	return nil
}

// Start returns the start of the segment that was uploaded.
func (u Upload) Start() Position { return Info{Base: u.Base, Edition: u.Edition}.Start(u.Generation) }

// Record applies an upload to its segment. It does nothing and returns false unless that has the size, and an upload of the
// series replaces, or none if that is 0 (O2).
func (t *Tier) Record(op uint64, u Upload, size, replaces uint64) bool {
	s := t.find(u.Start())
	if s == nil || s.size != size || s.upload.Series != replaces {
		return false
	}
	if replaces == 0 {
		t.uploaded += size
	}
	s.upload, s.uploadedAt, t.sealed = u, op, nil
	if s.absent {
		t.leave(s)
	}
	t.publishEnds()
	return true
}

// Adopt seals the active segment, and appends uploaded ones without files. They must continue the store.
func (im Importer) Adopt(op uint64, segments []Info) {
	im.sealActive()
	for _, info := range segments {
		s := storedSegment(&im.cfg, im.generation, info)
		s.uploadedAt, im.segments = op, append(im.segments, s)
		im.next, im.time = s.next(), s.time
		im.include(s)
		im.tier.uploaded += s.size
		im.tier.move(s, Cold)
	}
	im.tier.publishEnds()
	im.tail.hideThrough(im.next-1, im.time)
	im.publish()
}

// move changes the residence of a retained segment.
func (t *Tier) move(s *segment, to Residence) {
	if s.residence == Cold {
		t.cold, t.coldLen = t.cold-s.size, t.coldLen-1
	}
	if to == Cold {
		t.cold, t.coldLen = t.cold+s.size, t.coldLen+1
	}
	s.residence, s.patches, s.newIndex, t.sealed = to, nil, nil, nil
	s.confirmed, s.absent, s.abandoned, s.salvageable = false, false, false, false
	s.cold.Store(to != Local)
	t.movedEnd(s)
	t.st.usage.cold.Store(t.cold)
}

// forget takes segments that have just been dropped out of the counts. Their files go like those of any other.
func (t *Tier) forget(dropped []*segment) {
	for _, s := range dropped {
		if s.upload.Exists() {
			t.uploaded -= s.size
		}
		if s.residence == Cold {
			t.cold, t.coldLen = t.cold-s.size, t.coldLen-1
		}
	}
	t.leaving, t.sealed = slices.DeleteFunc(t.leaving, func(s *segment) bool { return s.gone.Load() }), nil
	t.publishEnds()
	t.st.usage.cold.Store(t.cold)
}

// Need keeps the files of the segments with these offsets, in place of those of the last call. It reports whether all uploaded
// ones among them are confirmed.
func (t *Tier) Need(offsets Range) bool {
	if before := t.neededSegments(); t.needed != offsets {
		t.needed, t.sealed = offsets, nil
		for _, s := range before {
			s.confirmed = s.confirmed && t.isNeeded(s)
		}
	}
	return !slices.ContainsFunc(t.neededSegments(), func(s *segment) bool { return s.upload.Exists() && !s.confirmed })
}

func (t *Tier) neededSegments() []*segment {
	from := t.st.Find(t.needed.From)
	to := from
	for to < t.st.Len() && t.isNeeded(t.st.segments[to]) {
		to++
	}
	return t.st.segments[from:to]
}

// Confirm notes that the file of a segment has the sum of an upload. It reports whether the segment is Local and needed, and has
// that upload.
func (t *Tier) Confirm(at Position, u Upload) bool {
	s := t.find(at)
	if s == nil || s.upload != u || s.residence != Local || !t.isNeeded(s) {
		return false
	}
	s.confirmed, t.sealed = true, nil
	return true
}

// LocalFrom returns the offset after the last segment that is not Local, or 0.
func (t *Tier) LocalFrom() uint64 {
	return t.endOfLast(t.uploaded, func(s *segment) bool { return s.residence != Local })
}

func (t *Tier) isNeeded(s *segment) bool { return s.base < t.needed.To && s.last >= t.needed.From }

// Evict makes a segment Leaving if it has the upload, and is not needed, packed or being recalled. It reports whether the segment
// is then Leaving or Cold. A RemoveJob takes its files as soon as O3 allows.
func (t *Tier) Evict(at Position, u Upload) bool {
	s := t.find(at)
	if s == nil || !u.Exists() || s.upload != u || t.isNeeded(s) || s.recalling {
		return false
	}
	if t.st.pin.packs(s) {
		return false
	}
	t.leave(s)
	return true
}

func (t *Tier) leave(s *segment) {
	if s.residence == Local || s.residence == Damaged {
		t.move(s, Leaving)
		t.leaving = append(t.leaving, s)
	}
}

// AbandonLeaving is for a disk that has no room for a checkpoint, and so could never remove the files that wait for one. The
// Leaving segments get no more writes. Those that have had no batch since the durable checkpoint lose their files at once:
// the write-ahead log does not refer to them, and has their uploads (O3).
func (t *Tier) AbandonLeaving() {
	for _, s := range t.leaving {
		t.abandon(s)
	}
}

func (t *Tier) abandon(s *segment) {
	s.abandoned, s.truncateDue = true, false
	t.st.directRanges.drop(s, s.size)
}

// AcceptMissing reports whether an upload from the write-ahead log explains one of Store.Missing, and then completes the eviction.
func (t *Tier) AcceptMissing(at Position) bool {
	s := t.find(at)
	if s == nil || at.Pos > 0 || !s.upload.Exists() || s.recalling {
		return false
	}
	t.leave(s)
	if s.residence == Leaving {
		t.abandon(s)
	}
	return true
}

// NoteAbsent makes a segment Leaving, now or when it gets its upload, because a transfer has removed its file. The store may
// outlast that transfer.
func (t *Tier) NoteAbsent(at Position) {
	i := t.st.Find(at.Base)
	if i == t.st.Len() {
		return
	}
	switch s := t.st.segments[i]; {
	case s.recalling || !s.position(0, 0).SameSegment(at):
	case s.upload.Exists():
		t.leave(s)
	default:
		s.absent = true
	}
}

// Damage makes a Local segment Damaged if it is uploaded, and reports whether it did.
func (t *Tier) Damage(at Position) bool {
	s := t.find(at)
	if s == nil || !s.upload.Exists() || s.residence != Local {
		return false
	}
	t.move(s, Damaged)
	t.st.Evict(0) // A wrong batch may be in memory too.
	return true
}

// SetSalvageable says whether polls may take the valid batches of a Damaged segment from its file. They must not if one of
// those may differ from the upload (O8).
func (t *Tier) SetSalvageable(at Position, salvageable bool) {
	if s := t.find(at); s != nil && s.residence == Damaged {
		s.salvageable = salvageable
	}
}

// AwaitsCheckpoint reports whether the files of a segment can be neither removed nor recalled before the next checkpoint.
func (t *Tier) AwaitsCheckpoint(at Position) bool {
	s := t.find(at)
	return s != nil && t.isUnsaved(s)
}

// isUnsaved reports whether a start would not find the upload in its checkpoint. Until it would, the segment may also have
// unwritten batches, and the write-ahead log may refer to its file.
func (t *Tier) isUnsaved(s *segment) bool { return s.uploadedAt > t.st.durableOp }

// removable returns some Leaving segments whose files may go (O3).
func (t *Tier) removable() (due []*segment) {
	for _, s := range t.leaving {
		unchanged := s.appendedAt <= t.st.durableOp && !s.dirty
		if len(due) < removeBatchMax && (!t.isUnsaved(s) || s.abandoned && unchanged) {
			due = append(due, s)
		}
	}
	return due
}

// removed notes that the files of evicted segments are gone.
func (t *Tier) removed(evicted []*segment) {
	for _, s := range evicted {
		if !s.gone.Load() {
			t.move(s, Cold)
		}
	}
	t.leaving = slices.DeleteFunc(t.leaving, func(s *segment) bool { return s.residence == Cold })
}

// removeEvicted removes the files of a segment. Either may be back after a power loss, which Recover accepts.
func (c *Config) removeEvicted(s *segment) error {
	s.awaitIndexRebuild()
	c.Files.dropSegment(s)
	defer c.Files.invalidate(s)
	if err := removeIfExists(c.Disk, s.logName); err != nil {
		return err
	}
	return removeIfExists(c.Disk, s.indexName)
}
