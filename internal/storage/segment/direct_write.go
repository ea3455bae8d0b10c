package segment

import (
	"fmt"
	"slices"

	"galgo/internal/storage/disk"
)

// A large batch is placed: it is written to its position in the segment before its operation
// goes into the log, and the log only says where it lies. Four rules keep that safe.
//
//  1. A batch is placed only in a segment that committed operations have begun, and whose
//     name is durable. So placing makes no file, and leaves none behind.
//  2. No batch is placed over another. A view change may replace an operation, but the log
//     needs the old batch until its truncation is durable. The new operation goes through the
//     log, and reaches the segment when it is applied.
//  3. A placed batch is not written again when it is applied: a power loss may tear what is
//     being written, and there is no other copy.
//  4. Open and Restore keep the bytes that Config.Placed names.

// DirectWriteFloor is the least Config.DirectWriteMin that a server may be given, in bytes. A start
// relies on it, whatever the setting was before: see recovery.mayBeUnlogged.
const DirectWriteFloor = 64 << 10

// Extent is where a placed batch lies.
type Extent struct {
	Generation, Base uint64 // of the segment
	Pos, Size        uint64 // bytes
}

// WantsDirectWrite reports whether a batch of so many bytes is worth placing.
func (st *Store) WantsDirectWrite(size int) bool { return st.cfg.wantsDirectWrite(size) }

func (c *Config) wantsDirectWrite(size int) bool {
	return c.DirectWriteMin > 0 && size >= c.DirectWriteMin
}

// directEnd returns where the last batch of Config.Placed ends in a segment; 0 if none lies
// there.
func (c *Config) directEnd(generation, base uint64) (end uint64) {
	for _, p := range c.DirectWrites {
		if p.Generation == generation && p.Base == base {
			end = max(end, p.Pos+p.Size)
		}
	}
	return end
}

// DirectWriteJob writes one batch to its position. Any number may be in flight, beside any other job.
type DirectWriteJob struct {
	Extent
	cfg  *Config
	name string
	body []byte
	// file is held from the write until SyncDirectWrites, so that the sync sees the errors of the write.
	file *openFile
}

// BeginDirectWrite returns the job that places the batch of a send; nil if the batch has to go through
// the log. ahead is how many bytes the sends have that are before it in the log and not
// applied. No purge or seal may be among those operations.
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
	if pos < s.directEnd {
		return nil
	}
	s.directEnd = pos + uint64(len(body))
	st.directInFlight++
	return &DirectWriteJob{Extent: Extent{s.generation, s.base, pos, uint64(len(body))}, cfg: &st.cfg, name: s.logName, body: body}
}

// Run writes the batch. With hurry it gets blocks and is sent on its way to the device, for a sync
// that follows at once; both may wait for the device. After an error the batch has to go through
// the log; otherwise the job must be given to SyncDirectWrites.
func (j *DirectWriteJob) Run(writeBack bool) error {
	f, err := j.cfg.Files.acquire(j.name)
	if err != nil {
		return err
	}
	if writeBack && !j.cfg.Preallocate {
		disk.Reserve(f.File, int64(j.Pos+j.Size))
	}
	if s := j.cfg.encryptor(j.Generation); s != nil {
		err = s.write(f, [][]byte{j.body}, int64(j.Pos))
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

// DirectWriteDone says that Run has ended, well or not.
func (st *Store) DirectWriteDone(j *DirectWriteJob) {
	st.directInFlight--
	j.body = nil
}

// SyncDirectWrites makes the batches of jobs durable, with one sync for each segment. It skips jobs
// that it has synced before. An error wraps ErrSync.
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

// checkExtent panics if a batch was placed elsewhere than its operation puts it.
func (s *segment) checkExtent(b *Batch, pos uint64) {
	if want := (Extent{s.generation, s.base, pos, uint64(len(b.Body))}); b.Direct != want {
		panic(fmt.Sprintf("segment: group %d: op %d was placed at %+v, and belongs at %+v", s.group, b.Op, b.Direct, want))
	}
}

// markDirectWritten counts placed batches as written as soon as all before them are, so that they can
// leave memory while a slow sync keeps the next job waiting. That job writes their index
// entries, and lists their segment for the next checkpoint.
func (st *Store) markDirectWritten() {
	for _, r := range st.tail.unwritten() {
		if !r.direct {
			return
		}
		end := r.pos + uint64(len(r.body))
		if n := len(st.directRanges); n > 0 && st.directRanges[n-1].seg == r.seg {
			st.directRanges[n-1].end = end
		} else {
			st.directRanges = append(st.directRanges, directRange{r.seg, r.pos, end})
		}
		st.tail.markWritten(st.tail.written + 1)
	}
}

// directRange is a range of placed batches that count as written, and that no job has seen.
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
