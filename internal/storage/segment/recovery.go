package segment

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/buffer"
)

// Recover brings the files in line with the manifest that New was given, which is that of the checkpoint at op. The
// caller then replays the operations that the write-ahead log holds above op.
//
// Recover removes everything that the manifest does not list: bytes after the recovery point, segments that were
// started after it, and segments that were waiting for removal. The replay writes those messages again. Only the
// batches in Config.DirectWrites stay, because the write-ahead log has no copy of them.
//
// logFrom is the lowest op of the group that the write-ahead log still holds, or 0 if it holds none. If the log does
// not reach back to the checkpoint, a replay cannot restore what Recover removes. A valid batch after the recovery
// point then proves that a newer checkpoint was lost, and Recover fails with ErrUnexplained.
//
// An uploaded segment whose .log file is absent or empty becomes Cold.
//
// After a *CorruptionError, no file has been changed. Recover lists the directory, and reads a file only to decide
// whether it may truncate it.
func (st *Store) Recover(op, logFrom uint64) error {
	entries, err := st.cfg.Disk.List(st.cfg.Dir)
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		return fmt.Errorf("segment: group %d: list %s: %w", st.cfg.Group, st.cfg.Dir, err)
	}
	st.dirTried = err == nil
	st.staged = slices.ContainsFunc(entries, func(e disk.Entry) bool { return IsStaged(e.Name) })
	st.dirMade = st.bytes > st.tier.uploaded // a checkpoint lists segments that need files only after the directory's name was synced
	st.newNames = st.dirTried                // an earlier process may have removed files without syncing the directory
	r := recovery{st: st, op: op, replayable: logFrom != 0 && logFrom <= op+1}
	if err := r.inspect(entries); err != nil {
		return err
	}
	if err := r.apply(); err != nil {
		return err
	}
	return r.recreateNewest()
}

// recovery compares the files of a group with its checkpoint. inspect decides what to truncate and
// remove, and apply does it.
type recovery struct {
	st          *Store
	op          uint64              // of the checkpoint
	replayable  bool                // the write-ahead log holds every operation above the checkpoint
	logs        map[*segment]uint64 // sizes of the .log files found
	indexed     map[Name]bool       // index files with more entries than the checkpoint lists
	truncations []truncation
	removals    []namedFile
}

// truncation is a file and the size to which it must be truncated.
type truncation struct {
	name string
	size uint64
}

// inspect decides what to truncate and remove. It fails on a file that neither the checkpoint nor
// the write-ahead log accounts for. It changes no file.
func (r *recovery) inspect(entries []disk.Entry) error {
	files, others := sortNames(entries)
	for _, name := range others {
		if isRecalled(name) { // files with other names are left alone
			r.removals = append(r.removals, namedFile{file: name})
		}
	}
	r.logs = make(map[*segment]uint64, len(r.st.segments))
	r.indexed = make(map[Name]bool)
	for _, f := range files {
		if err := r.inspectFile(f); err != nil {
			return err
		}
	}
	for _, s := range r.st.withFiles() {
		size, ok := r.logs[s]
		if size == 0 && s.upload.Exists() {
			r.st.tier.move(s, Cold)
			continue
		}
		if size < s.size && r.st.cfg.AllowMissing {
			r.st.missing = append(r.st.missing, s.position(size, 0))
			continue
		}
		if !ok && s.size > 0 {
			return r.corruption(ErrMissing, s.logName, 0, "the checkpoint lists the file, but it does not exist")
		}
		if size < s.size {
			return r.corruption(ErrMissing, s.logName, size, fmt.Sprintf("the file ends here, but the checkpoint has %d bytes", s.size))
		}
	}
	for _, f := range files {
		if s := r.segmentOf(f); s != nil && s.residence == Cold {
			r.removals = append(r.removals, f)
		}
	}
	return nil
}

func (r *recovery) inspectFile(f namedFile) error {
	s := r.segmentOf(f)
	switch {
	case s != nil && f.Index:
		r.indexed[f.Name] = f.size > uint64(indexPos(s.onDisk))
		r.truncateTo(f, uint64(indexPos(s.onDisk)))
		return nil
	case s != nil:
		r.logs[s] = f.size
		if f.size > s.size && !r.replayable {
			if err := r.checkBeyond(f, s.size, s.last+1, s.time); err != nil {
				return err
			}
		}
		r.truncateTo(f, max(s.size, s.directEnd))
		return nil
	case r.obsolete(f):
	case r.newer(f):
		if end := r.st.cfg.directEnd(f.Generation, f.Base, f.Edition); end > 0 && !f.Index {
			r.truncateTo(f, end)
			return nil
		}
		if !f.Index && !r.replayable {
			if err := r.checkBeyond(f, 0, f.Base, 0); err != nil {
				return err
			}
		}
		// Empty the file before removing it. If the removal never becomes durable, the file can
		// reappear after a later power loss. By then, a topic that does not wait for syncs may have
		// stored other messages at these offsets.
		r.truncations = append(r.truncations, truncation{path.Join(r.st.cfg.Dir, f.file), 0})
	case f.size == 0: // an emptied file that has reappeared
	default:
		return r.corruption(ErrUnexplained, path.Join(r.st.cfg.Dir, f.file), 0,
			fmt.Sprintf("the checkpoint covers offsets %d to %d, but has no segment that starts at %d", r.st.low, r.st.next, f.Base))
	}
	r.removals = append(r.removals, f)
	return nil
}

// segmentOf returns the segment of the checkpoint to which a file belongs, or nil.
func (r *recovery) segmentOf(f namedFile) *segment {
	if f.Generation != r.st.generation {
		return nil
	}
	for _, s := range [...]*segment{r.covering(f.Base), r.st.rewriter.seg} {
		if s != nil && s.size > 0 && s.base == f.Base && s.edition == f.Edition {
			return s
		}
	}
	return nil
}

// covering returns the first segment of the checkpoint that ends at or after an offset, or nil.
func (r *recovery) covering(offset uint64) *segment {
	if i := r.st.Find(offset); i < len(r.st.segments) {
		return r.st.segments[i]
	}
	return nil
}

// obsolete reports whether the segment of a file was dropped or replaced before the checkpoint.
func (r *recovery) obsolete(f namedFile) bool {
	switch s := r.covering(f.Base); {
	case f.Edition > 0:
		return !r.newer(f)
	case f.Generation != r.st.generation:
		return f.Generation < r.st.generation
	default:
		return f.Base < r.st.low || s != nil && s.edition > 0
	}
}

// newer reports whether the segment of a file was started after the checkpoint.
func (r *recovery) newer(f namedFile) bool {
	if f.Edition > 0 {
		return f.Edition > r.op || r.st.rewriter.seg != nil && r.st.rewriter.seg.edition == f.Edition
	}
	return f.Generation > r.st.generation || f.Base >= r.st.next
}

func (r *recovery) truncateTo(f namedFile, size uint64) {
	if f.size > size {
		r.truncations = append(r.truncations, truncation{path.Join(r.st.cfg.Dir, f.file), size})
	}
}

// checkBeyond fails if a file has a valid record at the recovery point. That record was committed,
// and the write-ahead log cannot replay it.
func (r *recovery) checkBeyond(f namedFile, pos, next, time uint64) error {
	name := path.Join(r.st.cfg.Dir, f.file)
	file, err := r.st.cfg.source(byName).open(name)
	if err != nil {
		return fmt.Errorf("segment: group %d: open %s: %w", r.st.cfg.Group, name, err)
	}
	defer file.Close()
	w := walker{
		seg: newSegment(&r.st.cfg, f.Generation, f.Base, f.Edition), file: file, partition: uint64(r.st.cfg.Partition), pos: pos, end: f.size, next: next, time: time,
		encryptor: r.st.cfg.encryptor(f.Generation), readSize: batch.HeaderSize, buffer: buffer.Make,
	}
	b, _, err := w.record()
	if _, corrupt := errors.AsType[*CorruptionError](err); err != nil && !corrupt {
		return err
	}
	if b == nil || pos > 0 && r.mayBeUnlogged(f, len(b)) {
		return nil
	}
	return r.corruption(ErrUnexplained, name, pos, fmt.Sprintf("a valid batch at offset %d follows the checkpoint at op %d, and the write-ahead log cannot replay it", next, r.op))
}

// mayBeUnlogged reports whether a valid record of this size can be at the recovery point without
// having been committed. It may be a direct write whose operation was then lost or replaced, or old
// content of a reused file. Extra index entries rule out both, because they are written only for
// committed batches.
//
// During an import any size is excused, because any batch of a replaced operation can be at that point. For a mirror that lasts,
// but it can hide only the loss of copied batches, which are copied again; see Importer.FinishCopy.
func (r *recovery) mayBeUnlogged(f namedFile, size int) bool {
	f.Index = true
	gathered := !r.st.cfg.NeverGathered && size >= GatherFloor
	reused := f.size >= r.st.cfg.SegmentSize && !r.st.cfg.Preallocate
	return f.Edition == 0 && (reused || r.st.cfg.Importing || size >= DirectWriteFloor || r.st.cfg.wantsDirectWrite(size) || gathered) && !r.indexed[f.Name]
}

func (r *recovery) corruption(kind error, file string, pos uint64, reason string) error {
	return &CorruptionError{Kind: kind, Group: r.st.cfg.Group, File: file, Pos: pos, Reason: reason}
}

// apply truncates and removes the files that inspect has selected, and syncs the changes.
func (r *recovery) apply() error {
	cfg := &r.st.cfg
	for _, t := range r.truncations {
		if err := truncateFile(cfg.Disk, t); err != nil {
			return fmt.Errorf("segment: group %d: truncate %s to %d bytes: %w", cfg.Group, t.name, t.size, err)
		}
	}
	for _, f := range r.removals {
		name := path.Join(cfg.Dir, f.file)
		if err := cfg.Disk.Remove(name); err != nil {
			return fmt.Errorf("segment: group %d: remove %s: %w", cfg.Group, name, err)
		}
	}
	if len(r.removals) == 0 {
		return nil
	}
	if err := cfg.Disk.SyncDir(cfg.Dir); err != nil {
		return fmt.Errorf("%w: group %d: %s: %w", ErrSync, cfg.Group, cfg.Dir, err)
	}
	return nil
}

func truncateFile(d disk.Disk, t truncation) error {
	f, err := d.Open(t.name)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Truncate(int64(t.size)); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("%w: %w", ErrSync, err)
	}
	return nil
}

// recreateNewest creates an empty .log file for the active segment and for the replacement if theirs
// is missing, so that new batches can be written.
func (r *recovery) recreateNewest() (err error) {
	for _, s := range [...]*segment{r.st.segments.active(), r.st.rewriter.seg} {
		if _, there := r.logs[s]; s != nil && s.size > 0 && !there && err == nil {
			err = (&RepairJob{File: s.logName, cfg: &r.st.cfg, seg: s}).Run()
		}
	}
	return err
}

// FoundStaged reports whether Recover has found files of an unfinished Transfer.
func (st *Store) FoundStaged() bool { return st.staged }

// MissingBelow returns the position after the newest sealed segment whose file Recover has found missing, or the zero
// Position. RemoveDropped may have removed any segment before it: it does not sync the directory, so a power loss
// brings back some of the files.
func (st *Store) MissingBelow() Position {
	for _, at := range slices.Backward(st.missing) {
		if i := st.segments.find(target{value: at.Base}); at.Pos == 0 && i < len(st.segments) && st.segments[i].sealed && st.segments[i].edition == at.Edition {
			return Position{Generation: at.Generation, Base: st.segments[i].last + 1}
		}
	}
	return Position{}
}

// Missing returns the positions at which the files end that Recover has found missing or too short;
// see Config.AllowMissing.
func (st *Store) Missing() []Position { return st.missing }
