package segment

import (
	"fmt"
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk"
)

// Recovery relies on these sizes in bytes, because it does not know the settings of the previous process; see
// recovery.mayBeUnlogged.
const (
	// DirectWriteFloor is the smallest Config.DirectWriteMin that a server accepts.
	DirectWriteFloor = 64 << 10
	// GatherFloor is the smallest batch in a gathered write: a direct write of several batches, which release 0.4.0 makes
	// whatever Config.DirectWriteMin is.
	GatherFloor = 8 << 10
)

// Extent is the range of a segment that holds a batch, or the batches of an import.
type Extent struct {
	Generation, Base uint64 // of the segment
	Pos, Size        uint64 // bytes
	Edition          uint64 // of the segment; 0 for a direct write, which goes to the active segment
}

// WantsDirectWrite reports whether a batch of this size is large enough for a direct write.
func (st *Store) WantsDirectWrite(size int) bool { return st.cfg.wantsDirectWrite(size) }

func (c *Config) wantsDirectWrite(size int) bool {
	return c.DirectWriteMin > 0 && size >= c.DirectWriteMin
}

// directEnd returns the position at which the last extent of Config.DirectWrites in a segment ends,
// or 0 if the segment has none.
func (c *Config) directEnd(generation, base, edition uint64) (end uint64) {
	for _, p := range c.DirectWrites {
		if p.Generation == generation && p.Base == base && p.Edition == edition {
			end = max(end, p.Pos+p.Size)
		}
	}
	return end
}

// DirectWriteJob writes a large batch to its final position in a segment before its operation is
// appended to the write-ahead log. The WAL then stores only the Extent, so the batch is written
// once instead of twice. Any number of these jobs may be in flight, alongside any other job. Four
// rules make this safe:
//
//  1. A direct write goes only to a segment that a committed operation has started, and whose
//     directory entry is durable. It never creates a file, and so never leaves one behind.
//  2. A direct write never overwrites another. A view change may replace an operation, but the
//     write-ahead log refers to the old batch until its own truncation is durable. The replacing
//     batch therefore goes through the WAL, and reaches the segment when it is applied.
//  3. The batch is not written again when it is applied. A power loss could tear that second
//     write, and there is no other copy.
//  4. Recover and Install keep the extents in Config.DirectWrites.
type DirectWriteJob struct {
	Extent
	cfg  *Config
	name string
	body []byte
	// file stays open from the write until SyncDirectWrites, so that the sync reports the errors of
	// the write.
	file *openFile
}

// BeginDirectWrite returns the job that writes the batches of an operation, or nil if they must go
// through the write-ahead log. ahead is the size of the batches that precede them in the WAL and are
// not yet applied. No purge or seal may be among those operations.
func (st *Store) BeginDirectWrite(body []byte, ahead uint64) *DirectWriteJob {
	s := st.segments.active()
	if !st.cfg.wantsDirectWrite(len(body)) || s == nil || st.failure != nil || st.closed {
		return nil
	}
	pos := s.size + ahead
	if pos >= st.cfg.SegmentSize || !s.nameDurable {
		return nil
	}
	if s.truncateDue {
		return nil
	}
	if several := batch.Batch(body).Length() < uint64(len(body)); several && pos+uint64(len(body)) > st.cfg.SegmentSize {
		return nil // the last of them may belong in the next segment
	}
	if pos < s.directEnd {
		return nil
	}
	s.directEnd = pos + uint64(len(body))
	st.directInFlight++
	return &DirectWriteJob{Extent: s.extent(pos, len(body)), cfg: &st.cfg, name: s.logName, body: body}
}

// Run writes the batch. Set writeBack if a sync follows immediately: Run then also reserves disk
// space and starts the write-back, both of which may block on the device. After an error, the batch
// must go through the write-ahead log. After success, the job must be passed to SyncDirectWrites.
func (j *DirectWriteJob) Run(writeBack bool) error {
	f, err := j.cfg.Files.acquire(j.name)
	if err != nil {
		return err
	}
	if writeBack && !j.cfg.Preallocate {
		disk.Reserve(f.File, int64(j.Pos+j.Size))
	}
	if s := j.cfg.encryptor(j.Generation); s != nil {
		err = s.write(f, splitBatches(j.body), int64(j.Pos))
	} else {
		err = f.WriteAt(j.body, int64(j.Pos))
	}
	if err != nil {
		f.release()
		return err
	}
	if writeBack {
		disk.WriteBack(f.File, int64(j.Pos), int64(j.Size))
	}
	j.file = f
	return nil
}

// DirectWriteDone reports that Run has returned, with or without an error.
func (st *Store) DirectWriteDone(j *DirectWriteJob) {
	st.directInFlight--
	j.body = nil
}

// SyncDirectWrites makes the batches of the jobs durable, with one sync per segment. It skips jobs
// that it has already synced. An error wraps ErrSync.
func SyncDirectWrites(jobs []*DirectWriteJob) error {
	var synced *openFile
	for _, j := range jobs {
		if j.file != nil && j.file != synced {
			if err := j.file.Sync(); err != nil {
				return fmt.Errorf("%w: group %d: %s: %w", ErrSync, j.cfg.Group, j.name, err)
			}
			synced = j.file
		}
		j.file.release()
		j.file = nil
	}
	return nil
}

func (s *segment) extent(pos uint64, size int) Extent {
	return Extent{s.generation, s.base, pos, uint64(size), s.edition}
}

// checkExtent panics if a batch was written to another position than the one that Append assigns to
// it.
func (s *segment) checkExtent(b *Batch, pos uint64) {
	if want := s.extent(pos, len(b.Body)); b.Direct != want {
		panic(fmt.Sprintf("segment: group %d: op %d was written directly to %+v, but belongs at %+v; this is a bug in galgo", s.group, b.Op, b.Direct, want))
	}
}

// markDirectWritten marks the directly written batches at the start of the unwritten tail as
// written. They can then be evicted from memory even while a slow sync delays the next WriteJob.
// That job writes their index entries, and adds their segment to the next sync.
func (st *Store) markDirectWritten() {
	for _, r := range st.tail.unwritten() {
		if !r.direct {
			return
		}
		end := r.pos + uint64(len(r.body))
		if n := len(st.directRanges); n > 0 && st.directRanges[n-1].seg == r.seg {
			st.directRanges[n-1].end = end
		} else if r.seg.takesWrites() {
			st.directRanges = append(st.directRanges, directRange{seg: r.seg, pos: r.pos, end: end})
		}
		st.tail.markWritten(st.tail.written + 1)
	}
}

// directRange is a run of directly written batches that are marked as written, but that no WriteJob
// has processed yet.
type directRange struct {
	seg      *segment
	pos, end uint64
}

// directRanges is a list of such ranges, oldest first.
type directRanges []directRange

// drop removes the parts of the ranges that are in segment s and before position end.
func (d *directRanges) drop(s *segment, end uint64) {
	for i := range *d {
		if r := &(*d)[i]; r.seg == s {
			r.pos = max(r.pos, end)
		}
	}
	*d = slices.DeleteFunc(*d, func(r directRange) bool { return r.pos >= r.end })
}
