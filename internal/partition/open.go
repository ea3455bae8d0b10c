package partition

import (
	"errors"
	"fmt"
	"path"

	"galgo/internal/batch"
	"galgo/internal/storage/disk"
)

// Open makes the machine of a group whose files may be on this disk. The machine has the
// state of the checkpoint; c is nil if there is none, and the machine is at operation 0.
// The host then applies the operations that the log holds above the checkpoint.
//
// Open cuts everything in the files that is not in the checkpoint: bytes behind the recovery
// point, segments begun after it, and segments that were to be removed. Applying the log
// writes the messages again. Only the batches of Config.Placed stay.
//
// logFrom is the lowest operation of the group that the log still holds, 0 if it holds none.
// If the log does not reach down to the checkpoint, it cannot bring back what is cut. Then a
// sound record behind the recovery point means that the checkpoint is not the newest one, and
// Open refuses.
//
// The error is a *CorruptionError for files, and wraps ErrForeign for a checkpoint of another
// group; in both cases nothing was changed. Open reads the directory, and reads a file only
// to see whether it may be cut.
func Open(cfg Config, c *Checkpoint, logFrom uint64) (*Machine, error) {
	m, err := New(cfg)
	if err != nil {
		return nil, err
	}
	if c != nil {
		if err := m.load(c); err != nil {
			return nil, err
		}
	}
	entries, err := m.cfg.Disk.List(m.cfg.Dir)
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		return nil, fmt.Errorf("partition: group %d: list %s: %w", m.cfg.Group, m.cfg.Dir, err)
	}
	m.dirTried = err == nil
	m.dirMade = len(m.segments) > 0 // a checkpoint with segments was made after the directory's name was synced
	m.newNames = m.dirTried         // an earlier start may have removed files without syncing the directory
	r := recovery{m: m, replayable: logFrom != 0 && logFrom <= m.op+1}
	if err := r.inspect(entries); err != nil {
		return nil, err
	}
	if err := r.apply(); err != nil {
		return nil, err
	}
	if err := r.recreateNewest(); err != nil {
		return nil, err
	}
	return m, nil
}

// load takes over the state of a checkpoint.
func (m *Machine) load(c *Checkpoint) error {
	if c.Group != m.cfg.Group || c.Incarnation != m.cfg.Incarnation {
		return fmt.Errorf("%w: it is of group %d incarnation %d, wanted is group %d incarnation %d",
			ErrForeign, c.Group, c.Incarnation, m.cfg.Group, m.cfg.Incarnation)
	}
	if len(c.consumers) > m.cfg.Consumers || len(c.producers) > m.cfg.Producers {
		return fmt.Errorf("partition: group %d: checkpoint has %d consumers and %d producers, settings allow %d and %d: they must not shrink",
			m.cfg.Group, len(c.consumers), len(c.producers), m.cfg.Consumers, m.cfg.Producers)
	}
	m.op = c.Op
	m.next, m.low, m.time, m.generation = c.Next, c.Low, c.Time, c.Generation
	m.deletedBelow = c.Low + c.deleted
	for i := range c.segments {
		s := &c.segments[i]
		seg := newSegment(&m.cfg, c.Generation, s.base)
		seg.size, seg.last, seg.time, seg.sealed = s.size, s.last, s.time, s.sealed
		seg.indexed, seg.onDisk = s.indexed, s.entries
		seg.created, seg.nameDurable, seg.directEnd = true, true, m.cfg.directEnd(c.Generation, s.base)
		m.segments = append(m.segments, seg)
		m.bytes += s.size
		m.messages += s.last - s.base + 1
	}
	m.Recovered()
	m.tail.before = c.Time
	m.consumers.sorted = append([]storedOffset(nil), c.consumers...)
	m.ownerEpochs.sorted = append([]ownerEpoch(nil), c.ownerEpochs...)
	for i := range c.producers {
		if n := len(c.producers[i].ring); n > m.cfg.ProducerRing {
			return fmt.Errorf("partition: group %d: checkpoint has %d numbers of a producer, settings allow %d: they must not shrink", m.cfg.Group, n, m.cfg.ProducerRing)
		}
	}
	m.producers.load(c.producers)
	m.producers.retired = c.retired.load()
	m.frontier.reset(m)
	m.publish()
	return nil
}

// recovery compares the files of a group with its checkpoint: inspect decides what to cut,
// cut does it.
type recovery struct {
	m           *Machine
	replayable  bool                 // the log has every operation above the checkpoint
	logs        map[uint64]uint64    // sizes of the logs found, by base offset
	indexed     map[SegmentName]bool // indexes with entries that the checkpoint does not have
	truncations []truncation
	removals    []namedFile
}

// truncation is a file to be cut to a length.
type truncation struct {
	name string
	size uint64
}

// inspect decides what to cut, and refuses files that neither the checkpoint nor the log
// accounts for. It changes nothing.
func (r *recovery) inspect(entries []disk.Entry) error {
	files, _ := sortNames(entries) // files that no partition makes are left alone
	r.logs = make(map[uint64]uint64, len(r.m.segments))
	r.indexed = make(map[SegmentName]bool)
	for _, f := range files {
		if err := r.inspectFile(f); err != nil {
			return err
		}
	}
	for _, s := range r.m.segments {
		size, ok := r.logs[s.base]
		if size < s.size && r.m.cfg.AllowMissing {
			r.m.missing = append(r.m.missing, s.position(size, 0))
			continue
		}
		if !ok {
			return r.corruption(ErrMissing, s.logName, 0, "the file is not there, the checkpoint names it")
		}
		if size < s.size {
			return r.corruption(ErrMissing, s.logName, size, fmt.Sprintf("the file ends here, the checkpoint has %d bytes", s.size))
		}
	}
	return nil
}

func (r *recovery) inspectFile(f namedFile) error {
	s := r.segmentOf(f)
	switch {
	case s != nil && f.Index:
		r.indexed[f.SegmentName] = f.size > uint64(indexPos(s.onDisk))
		r.truncateTo(f, uint64(indexPos(s.onDisk)))
		return nil
	case s != nil:
		r.logs[s.base] = f.size
		if f.size > s.size && !r.replayable {
			if err := r.checkBeyond(f, s.size, s.last+1, s.time); err != nil {
				return err
			}
		}
		r.truncateTo(f, max(s.size, s.directEnd))
		return nil
	case r.obsolete(f):
	case r.newer(f):
		if end := r.m.cfg.directEnd(f.Generation, f.Base); end > 0 && !f.Index {
			r.truncateTo(f, end)
			return nil
		}
		if !f.Index && !r.replayable {
			if err := r.checkBeyond(f, 0, f.Base, 0); err != nil {
				return err
			}
		}
		// Emptied before it is removed. If the removal never becomes durable, the file comes
		// back when the log of a memory topic has long gone another way.
		r.truncations = append(r.truncations, truncation{path.Join(r.m.cfg.Dir, f.file), 0})
	case f.size == 0: // it has come back
	default:
		return r.corruption(ErrUnexplained, path.Join(r.m.cfg.Dir, f.file), 0,
			fmt.Sprintf("the checkpoint has offsets %d to %d and no segment at %d", r.m.low, r.m.next, f.Base))
	}
	r.removals = append(r.removals, f)
	return nil
}

// segmentOf returns the segment of the checkpoint to which a file belongs; nil if none.
func (r *recovery) segmentOf(f namedFile) *segment {
	if f.Generation != r.m.generation {
		return nil
	}
	i := r.m.segmentOf(target{value: f.Base})
	if i == len(r.m.segments) || r.m.segments[i].base != f.Base {
		return nil
	}
	return r.m.segments[i]
}

// obsolete reports whether a file was purged or truncated before the checkpoint was made.
func (r *recovery) obsolete(f namedFile) bool {
	return f.Generation < r.m.generation || f.Generation == r.m.generation && f.Base < r.m.low
}

// newer reports whether a file was begun after the checkpoint was made.
func (r *recovery) newer(f namedFile) bool {
	return f.Generation > r.m.generation || f.Base >= r.m.next
}

func (r *recovery) truncateTo(f namedFile, size uint64) {
	if f.size > size {
		r.truncations = append(r.truncations, truncation{path.Join(r.m.cfg.Dir, f.file), size})
	}
}

// checkBeyond refuses a file that has a sound record where the checkpoint ends: the record
// was committed, and the log does not have it.
func (r *recovery) checkBeyond(f namedFile, pos, next, time uint64) error {
	name := path.Join(r.m.cfg.Dir, f.file)
	file, err := r.m.cfg.Disk.Open(name)
	if err != nil {
		return fmt.Errorf("partition: group %d: open %s: %w", r.m.cfg.Group, name, err)
	}
	defer file.Close()
	w := walker{
		seg: newSegment(&r.m.cfg, f.Generation, f.Base), file: file, partition: uint64(r.m.cfg.Partition), pos: pos, end: f.size, next: next, time: time,
		encryptor: r.m.cfg.encryptor(f.Generation), readSize: batch.HeaderSize, buffer: func(n int) []byte { return make([]byte, n) },
	}
	b, _, err := w.record()
	if _, corrupt := errors.AsType[*CorruptionError](err); err != nil && !corrupt {
		return err
	}
	if b == nil || pos > 0 && r.mayBeUnlogged(f, len(b)) {
		return nil
	}
	return r.corruption(ErrUnexplained, name, pos, fmt.Sprintf("a sound record at offset %d lies beyond the checkpoint at op %d, and the log cannot redo it", next, r.m.op))
}

// mayBeUnlogged reports whether a record of this size may have been placed, and its operation
// then lost or replaced; or may be a part of what a reused file held before. Index entries are
// written only for what is committed.
func (r *recovery) mayBeUnlogged(f namedFile, size int) bool {
	f.Index = true
	reused := f.size >= r.m.cfg.SegmentSize && !r.m.cfg.Preallocate
	return (reused || size >= DirectWriteFloor || r.m.cfg.wantsDirectWrite(size)) && !r.indexed[f.SegmentName]
}

func (r *recovery) corruption(kind error, file string, pos uint64, reason string) error {
	return &CorruptionError{Kind: kind, Group: r.m.cfg.Group, File: file, Pos: pos, Reason: reason}
}

// apply does what inspect decided, and makes it durable.
func (r *recovery) apply() error {
	cfg := &r.m.cfg
	for _, t := range r.truncations {
		if err := truncateFile(cfg.Disk, t); err != nil {
			return fmt.Errorf("partition: group %d: cut %s to %d bytes: %w", cfg.Group, t.name, t.size, err)
		}
	}
	for _, f := range r.removals {
		name := path.Join(cfg.Dir, f.file)
		if err := cfg.Disk.Remove(name); err != nil {
			return fmt.Errorf("partition: group %d: remove %s: %w", cfg.Group, name, err)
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
