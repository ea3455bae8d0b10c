package segment

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"

	"galgo/internal/storage/disk"
)

// removeBatchMax bounds the segments of one RemoveJob, so that a large deletion does not delay
// writes for long.
const removeBatchMax = 16

// RemoveJob removes segment files that no durable checkpoint lists any more, and those of evicted segments.
type RemoveJob struct {
	cfg      *Config
	segments []*segment
	kept     []*segment // the subset of segments whose .log files stay as spares
	spares   []*segment // former spares whose .log files are removed now
	evicted  []*segment
	whole    bool // the group was deleted: remove its directory too
}

// CheckpointDurable records that the checkpoint at op is durable, and that no older checkpoint will
// be opened again. The files of segments that were dropped at or before op can now be removed.
func (st *Store) CheckpointDurable(op uint64) { st.durableOp = max(st.durableOp, op) }

// NextRemove returns the next removal, or nil if none is due or a job is in flight. The files of a
// dropped segment are due once a checkpoint without that segment is durable. Until then, recovery
// from a crash would open a checkpoint that still lists them.
func (st *Store) NextRemove() *RemoveJob {
	if st.busy() || st.removing != nil || st.tier.recallJobs > 0 {
		return nil
	}
	if evicted := st.tier.removable(); len(evicted) > 0 {
		for _, s := range evicted {
			s.release() // A failed write leaves the files open, and so their blocks in use.
		}
		st.removing = &RemoveJob{cfg: &st.cfg, evicted: evicted}
		return st.removing
	}
	if st.pin != nil {
		return nil
	}
	n := 0
	for n < min(len(st.obsolete), removeBatchMax) && st.obsolete[n].droppedAt <= st.durableOp {
		n++
	}
	if n == 0 && len(st.reuse.dropped) == 0 {
		return nil
	}
	for _, s := range st.obsolete[:n] {
		s.release()
	}
	full := slices.DeleteFunc(slices.Clone(st.obsolete[:n]), st.cfg.notReusable)
	st.removing = &RemoveJob{cfg: &st.cfg, segments: st.obsolete[:n:n], kept: st.reuse.worthKeeping(full), spares: slices.Clone(st.reuse.dropped)}
	return st.removing
}

// Obsolete returns the number of dropped segments whose files still exist. A checkpoint frees their
// disk space.
func (st *Store) Obsolete() int { return len(st.obsolete) }

// AwaitsCheckpoint reports whether any dropped or evicted segment needs a new checkpoint before its files can
// be removed.
func (st *Store) AwaitsCheckpoint() bool {
	return len(st.obsolete) > 0 && st.obsolete[len(st.obsolete)-1].droppedAt > st.durableOp || slices.ContainsFunc(st.tier.leaving, st.tier.isUnsaved)
}

// Remove closes the store of a deleted group, and returns the job that removes its files. It
// returns nil while a job is in flight or the files are pinned; call it again later. Existing plans
// then fail with ErrStale.
func (st *Store) Remove() *RemoveJob {
	if st.inFlight() || st.pin != nil {
		return nil
	}
	st.end()
	st.tail.clear() // The job may wait long behind those of other groups, and no limit counts these bytes any more.
	st.rewriter.tail.clear()
	st.publish()
	st.removing = &RemoveJob{cfg: &st.cfg, segments: st.withFiles(), whole: true}
	return st.removing
}

// Close closes the store and its files, without removing or syncing anything. It fails while a job
// is in flight. Existing plans then fail with ErrStale.
func (st *Store) Close() error {
	if st.inFlight() {
		return fmt.Errorf("segment: group %d: cannot close the store while a job is in flight", st.cfg.Group)
	}
	st.end()
	return nil
}

// withFiles returns all segments that may have files.
func (st *Store) withFiles() []*segment {
	all := slices.Concat(st.obsolete, st.segments)
	if st.rewriter.seg != nil {
		all = append(all, st.rewriter.seg)
	}
	return all
}

func (st *Store) inFlight() bool {
	return st.job != nil || st.removing != nil || st.directInFlight > 0 || st.tier.recallJobs > 0
}

func (st *Store) end() {
	st.closed = true
	st.pin.Unpin()
	for _, s := range st.withFiles() {
		s.gone.Store(true)
		s.release()
		st.cfg.Files.dropSegment(s)
	}
}

// Run removes the files, oldest first, so that a crash leaves the newest files without a gap. It
// may be retried after an error. It does not sync the directory: a file that reappears after a
// power loss is older than the checkpoint, so Recover removes it.
func (j *RemoveJob) Run() error {
	for _, s := range j.evicted {
		if err := j.cfg.removeEvicted(s); err != nil {
			return err
		}
	}
	for _, s := range j.segments {
		s.removalStarted.Store(true)
		s.awaitIndexRebuild()
	}
	if j.whole {
		for _, s := range j.segments { // a reader may have reopened the files since the store was closed
			j.cfg.Files.dropSegment(s)
		}
		return RemoveDir(j.cfg.Disk, j.cfg.Dir)
	}
	for _, s := range slices.Concat(j.spares, j.segments) {
		for _, name := range []string{s.indexName, s.logName} {
			j.cfg.Files.drop(name)
			if name == s.logName && slices.Contains(j.kept, s) {
				continue
			}
			if err := j.cfg.Disk.Remove(name); err != nil && !errors.Is(err, disk.ErrNotExist) {
				return fmt.Errorf("segment: group %d: remove %s: %w", j.cfg.Group, name, err)
			}
		}
	}
	return nil
}

// RemoveDone reports the result of a RemoveJob's Run. After an error, the removal is due again.
func (st *Store) RemoveDone(j *RemoveJob, err error) {
	if st.removing != j {
		panic(fmt.Sprintf("segment: group %d: a removal was reported done, but is not in flight; this is a bug in galgo", st.cfg.Group))
	}
	st.removing = nil
	if err == nil && !j.whole {
		st.obsolete = slices.Delete(st.obsolete, 0, len(j.segments))
		st.reuse.dropped = slices.Delete(st.reuse.dropped, 0, len(j.spares))
		st.reuse.addSpares(j.kept, st.generation)
		st.tier.removed(j.evicted)
	}
	st.publish()
}

// RemoveDir removes the segment files of a group, oldest first, and then its directory. It succeeds
// if the directory does not exist. If the directory holds other files, it leaves them and the
// directory, and returns an error that names one of them.
func RemoveDir(d disk.Disk, dir string) error {
	entries, err := d.List(dir)
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("segment: list %s: %w", dir, err)
	}
	ours, foreign := sortNames(entries)
	for _, name := range foreign {
		if leftByTransfer(name) {
			if err := removeIfExists(d, path.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	foreign = slices.DeleteFunc(foreign, leftByTransfer)
	for _, f := range ours {
		if err := d.Remove(path.Join(dir, f.file)); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return fmt.Errorf("segment: remove %s: %w", path.Join(dir, f.file), err)
		}
	}
	if len(foreign) > 0 {
		return fmt.Errorf("segment: %s holds %s, which is not a segment file: move it away so that the directory can be removed", dir, foreign[0])
	}
	if err := d.Remove(dir); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return fmt.Errorf("segment: remove %s: %w", dir, err)
	}
	if err := d.SyncDir(path.Dir(dir)); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrSync, path.Dir(dir), err)
	}
	return nil
}

// leftByTransfer reports whether a file belongs to an unfinished recall or transfer, of this release or an
// earlier one.
func leftByTransfer(name string) bool {
	return IsStaged(name) || isRecalled(name) || name == "restore.tmp"
}

// namedFile is a segment file found in a directory.
type namedFile struct {
	Name
	file string
	size uint64
}

// sortNames splits the entries of a directory into segment files, oldest first and each index
// before its .log file, and the names of all other entries.
func sortNames(entries []disk.Entry) (ours []namedFile, foreign []string) {
	for _, e := range entries {
		n, ok := ParseName(e.Name)
		if !ok || e.Dir {
			foreign = append(foreign, e.Name)
			continue
		}
		ours = append(ours, namedFile{n, e.Name, uint64(e.Size)})
	}
	slices.SortFunc(ours, func(a, b namedFile) int {
		c := cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.Base, b.Base), cmp.Compare(a.Edition, b.Edition))
		if c == 0 && a.Index != b.Index {
			if a.Index {
				return -1
			}
			return 1
		}
		return c
	})
	return ours, foreign
}
