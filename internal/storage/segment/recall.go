package segment

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"galgo/internal/storage/disk"
)

const recallSuffix = ".recall"

// isRecalled reports whether a file in the directory of a group belongs to an unfinished Recall.
func isRecalled(name string) bool {
	stem, ok := strings.CutSuffix(name, recallSuffix)
	_, ours := ParseName(strings.TrimSuffix(stem, path.Ext(stem)))
	return ok && ours
}

// Recall writes the files of an uploaded segment again, under temporary names, from batches that the caller downloads.
//
// Only its two jobs, Create and Finish, touch the directory, and no removal starts during those. In between it writes to open
// files, so neither a deletion nor an installation waits for the object store.
type Recall struct {
	tier   *Tier
	seg    *segment
	number uint64
	in     Incoming // verifies the batches, writes them, and derives the index
	index  disk.File

	err             error // the first of Write and Sync
	synced, renames bool
}

// BeginRecall returns nil unless the segment is Cold or Damaged, and may be written now. The caller runs Create as a job, and then
// calls Created. number must differ from that of all other recalls of the group in this process.
func (t *Tier) BeginRecall(at Position, number uint64) *Recall {
	s, cfg := t.find(at), &t.st.cfg
	if s == nil || t.st.closed || s.recalling || s.residence != Cold && s.residence != Damaged || t.isUnsaved(s) {
		return nil
	}
	if j, ok := t.st.job.(*RepairJob); ok && j.seg == s {
		return nil
	}
	s.recalling = true
	t.recallJobs++
	return &Recall{tier: t, seg: s, number: number, in: Incoming{cfg: cfg, want: s.info(), seg: newSegment(cfg, s.generation, s.base, s.edition)}}
}

func (r *Recall) temporary(name string) string {
	return fmt.Sprintf("%s.%d%s", name, r.number, recallSuffix)
}

// Create creates the files, and the directory, which a partition with only cold segments may lack. Write repeats its error.
// After one that wraps ErrSync the process must stop.
func (r *Recall) Create() error {
	cfg := r.in.cfg
	err := (&WriteJob{cfg: cfg, mkdirAgain: true}).makeDir()
	if err == nil {
		r.in.file, err = cfg.Disk.Create(r.temporary(r.seg.logName), 0)
	}
	if err == nil {
		r.index, err = cfg.Disk.Create(r.temporary(r.seg.indexName), 0)
	}
	return r.note(err)
}

// Created reports on the store's goroutine that Create has returned. End must follow, even after an error.
func (r *Recall) Created() { r.tier.recallJobs-- }

func (r *Recall) note(err error) error {
	if r.err == nil && err != nil {
		r.err = fmt.Errorf("segment: group %d: recall %s: %w", r.seg.group, r.seg.logName, err)
	}
	return r.err
}

// Write verifies, encrypts and appends batches. It does not keep them.
func (r *Recall) Write(batches []byte) error {
	switch {
	case r.err != nil:
		return r.err
	case r.seg.gone.Load():
		return r.note(ErrStale)
	case uint64(len(r.in.rest)+len(batches)) > r.in.Left():
		return r.note(fmt.Errorf("the upload has more than the %d bytes of the segment", r.in.want.Size))
	}
	if len(r.in.rest) == 0 { // A small node has no room for a copy of an oversize batch.
		r.in.rest, batches = slices.Clip(batches), nil
	}
	runs, err := r.in.verify([][]byte{batches})
	r.in.rest = append([]byte(nil), r.in.rest...)
	for i := 0; err == nil && i < len(runs); i++ {
		err = r.in.write(runs[i])
	}
	return r.note(err)
}

// Sync writes the index and syncs both files. A failure only ends the recall, because nothing else relies on them.
func (r *Recall) Sync() error {
	if r.err != nil || r.in.written != r.in.want.Size {
		return r.note(fmt.Errorf("the upload has only %d of %d bytes", r.in.written, r.in.want.Size))
	}
	id := r.seg.indexIdentity(r.in.cfg.IndexInterval)
	err := r.index.WriteAt(r.in.cfg.appendEntries(id.appendHeader(nil), id.seed(), 0, r.in.seg.memIndex), 0)
	if err == nil {
		err = errors.Join(r.in.file.Sync(), r.index.Sync())
	}
	r.synced = err == nil
	return r.note(err)
}

// End decides on the store's goroutine whether the files are taken. The caller runs Finish as a job, and then calls Finished.
func (r *Recall) End() {
	r.renames = r.synced && !r.seg.gone.Load()
	r.tier.recallJobs++
}

// Finish gives the files their names, or removes them. After an error that wraps ErrSync the process must stop.
func (r *Recall) Finish() (err error) {
	for _, f := range [...]disk.File{r.in.file, r.index} {
		if f != nil {
			f.Close() // It is synced, or about to be removed.
		}
	}
	if r.renames {
		if err = r.rename(); err == nil {
			return syncDir(r.in.cfg)
		}
	}
	d := r.in.cfg.Disk
	return errors.Join(err, removeIfExists(d, r.temporary(r.seg.logName)), removeIfExists(d, r.temporary(r.seg.indexName)))
}

func (r *Recall) rename() error {
	s, cfg := r.seg, r.in.cfg
	s.awaitIndexRebuild()
	cfg.Files.dropSegment(s)
	defer cfg.Files.invalidate(s)
	if err := cfg.Disk.Rename(r.temporary(s.indexName), s.indexName); err != nil {
		return err
	}
	return cfg.Disk.Rename(r.temporary(s.logName), s.logName)
}

// Finished takes the result of Finish on the store's goroutine, and reports whether the segment has become Local.
func (r *Recall) Finished(err error) bool {
	r.tier.recallJobs--
	r.seg.recalling = false
	if err != nil || !r.renames || r.seg.gone.Load() {
		return false
	}
	r.tier.move(r.seg, Local)
	r.seg.confirmed = r.tier.isNeeded(r.seg)
	return true
}
