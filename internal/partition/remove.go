package partition

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"

	"galgo/internal/storage/disk"
)

// removeBatchMax bounds the segments of one RemoveJob, so that writes get their turn between the jobs of a large deletion.
const removeBatchMax = 16

// RemoveJob removes segment files that no durable checkpoint names any more.
type RemoveJob struct {
	cfg      *Config
	segments []*segment
	kept     []*segment // those of them whose logs stay, as spares
	spares   []*segment // whose logs go now
	whole    bool       // the group was deleted: remove its directory too
}

// CheckpointDurable records that the checkpoint at op is durable and that no older one will be
// opened again.
func (m *Machine) CheckpointDurable(op uint64) {
	if op > m.op {
		panic(fmt.Sprintf("partition: group %d: checkpoint at op %d settled, applied is %d", m.cfg.Group, op, m.op))
	}
	m.durableOp = max(m.durableOp, op)
}

// NextRemove returns the removal that is due, nil if there is none or a job is in
// flight. Purged and truncated segments are due when a checkpoint without them is
// settled: after a crash before that, the checkpoint that is opened still names them.
func (m *Machine) NextRemove() *RemoveJob {
	if m.busy() || m.removing != nil {
		return nil
	}
	n := 0
	for n < min(len(m.obsolete), removeBatchMax) && m.obsolete[n].droppedAt <= m.durableOp {
		n++
	}
	if n == 0 && len(m.reuse.dropped) == 0 {
		return nil
	}
	for _, s := range m.obsolete[:n] {
		s.release()
	}
	full := slices.DeleteFunc(slices.Clone(m.obsolete[:n]), m.short) // a start knows a reused file by its length
	m.removing = &RemoveJob{cfg: &m.cfg, segments: m.obsolete[:n:n], kept: m.worthKeeping(full), spares: slices.Clone(m.reuse.dropped)}
	return m.removing
}

// Obsolete returns how many segments were purged or truncated and still have their files.
// A checkpoint frees their space.
func (m *Machine) Obsolete() int { return len(m.obsolete) }

// AwaitsCheckpoint reports whether segments are dropped whose files stay until the next checkpoint.
func (m *Machine) AwaitsCheckpoint() bool {
	return len(m.obsolete) > 0 && m.obsolete[len(m.obsolete)-1].droppedAt > m.durableOp
}

// Remove ends the machine of a deleted group and returns the job that removes
// its files; nil if a job is in flight, then call it again. Plans made before
// answer ErrStale.
func (m *Machine) Remove() *RemoveJob {
	if m.inFlight() {
		return nil
	}
	m.end()
	m.removing = &RemoveJob{cfg: &m.cfg, segments: slices.Concat(m.obsolete, m.segments), whole: true}
	return m.removing
}

// Close ends the machine and closes its files. It removes nothing and syncs nothing.
// It fails while a job is in flight. Plans made before answer ErrStale.
func (m *Machine) Close() error {
	if m.inFlight() {
		return fmt.Errorf("partition: group %d: closed with a job in flight, wait for it", m.cfg.Group)
	}
	m.end()
	return nil
}

func (m *Machine) inFlight() bool { return m.job != nil || m.removing != nil || m.directInFlight > 0 }

func (m *Machine) end() {
	m.closed = true
	for _, s := range slices.Concat(m.segments, m.obsolete) {
		s.gone.Store(true)
		s.release()
		m.cfg.Files.dropSegment(s)
	}
}

// Run removes the files, oldest first, so that after a crash the newest ones are left,
// without a gap. It may be called again after it failed. The directory is not synced:
// a file that a power loss brings back is older than the checkpoint, and Open removes it.
func (j *RemoveJob) Run() error {
	for _, s := range j.segments {
		s.removalStarted.Store(true)
		s.awaitIndexRebuild()
	}
	if j.whole {
		for _, s := range j.segments { // a reader may have opened them again since the machine has ended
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
				return fmt.Errorf("partition: group %d: remove %s: %w", j.cfg.Group, name, err)
			}
		}
	}
	return nil
}

// RemoveDone takes the result of a RemoveJob's Run. After an error the removal is due
// again.
func (m *Machine) RemoveDone(j *RemoveJob, err error) {
	if m.removing != j {
		panic(fmt.Sprintf("partition: group %d: a removal is done that is not in flight", m.cfg.Group))
	}
	m.removing = nil
	if err == nil && !j.whole {
		m.obsolete = slices.Delete(m.obsolete, 0, len(j.segments))
		m.reuse.dropped = slices.Delete(m.reuse.dropped, 0, len(j.spares))
		m.addSpares(j.kept)
	}
	m.publish()
}

// RemoveDir removes the segment files of a group, oldest first, and its directory. It
// succeeds if there is no such directory. Files that no partition makes are left, with
// the directory, and the error names one.
func RemoveDir(d disk.Disk, dir string) error {
	entries, err := d.List(dir)
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("partition: list %s: %w", dir, err)
	}
	ours, foreign := sortNames(entries)
	if i := slices.Index(foreign, restoreName); i >= 0 { // left by a start that was interrupted
		foreign = slices.Delete(foreign, i, i+1)
		if err := d.Remove(path.Join(dir, restoreName)); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return fmt.Errorf("partition: remove %s: %w", path.Join(dir, restoreName), err)
		}
	}
	for _, f := range ours {
		if err := d.Remove(path.Join(dir, f.file)); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return fmt.Errorf("partition: remove %s: %w", path.Join(dir, f.file), err)
		}
	}
	if len(foreign) > 0 {
		return fmt.Errorf("partition: %s holds %s, which no partition makes: move it away to have the directory removed", dir, foreign[0])
	}
	if err := d.Remove(dir); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return fmt.Errorf("partition: remove %s: %w", dir, err)
	}
	if err := d.SyncDir(path.Dir(dir)); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrSync, path.Dir(dir), err)
	}
	return nil
}

// namedFile is a segment file found in a directory.
type namedFile struct {
	SegmentName
	file string
	size uint64
}

// sortNames splits the entries of a directory into segment files, oldest first and each
// index before its log, and the names of all other entries.
func sortNames(entries []disk.Entry) (ours []namedFile, foreign []string) {
	for _, e := range entries {
		n, ok := ParseSegmentName(e.Name)
		if !ok || e.Dir {
			foreign = append(foreign, e.Name)
			continue
		}
		ours = append(ours, namedFile{n, e.Name, uint64(e.Size)})
	}
	slices.SortFunc(ours, func(a, b namedFile) int {
		c := cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.Base, b.Base))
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
