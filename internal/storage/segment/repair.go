package segment

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"

	"galgo/internal/storage/disk"
)

// Patch holds the correct bytes for a corrupt range of a file: one batch of a .log file, or the
// start of an index.
type Patch struct {
	seg   *segment
	index bool
	pos   uint64
	bytes []byte
}

func (p *Patch) end() uint64 { return p.pos + uint64(len(p.bytes)) }

// patched reads a .log file as if its patches were already written. The patches are sorted by position.
type patched struct {
	file    io.ReaderAt
	patches []Patch
}

// ReadAt implements io.ReaderAt. It does not read the file under a patch, because that read may
// fail.
func (f patched) ReadAt(b []byte, off int64) (n int, err error) {
	for n < len(b) && err == nil {
		pos, part := uint64(off)+uint64(n), b[n:]
		if i := sort.Search(len(f.patches), func(i int) bool { return f.patches[i].end() > pos }); i < len(f.patches) {
			p := &f.patches[i]
			if p.pos <= pos {
				n += copy(part, p.bytes[pos-p.pos:])
				continue
			}
			part = part[:min(uint64(len(part)), p.pos-pos)]
		}
		var got int
		got, err = f.file.ReadAt(part, int64(pos))
		n += got
	}
	return n, err
}

// Patch registers patches for one file, sorted by position. Polls see them at once, and NextRepair
// writes them.
func (st *Store) Patch(patches []Patch) {
	if len(patches) == 0 || patches[0].seg.residence != Local {
		return
	}
	s := patches[0].seg
	if !slices.Contains(st.patched, s) {
		st.patched = append(st.patched, s)
	}
	if patches[0].index {
		s.newIndex = patches
		return
	}
	kept := slices.DeleteFunc(slices.Clone(s.patches), func(old Patch) bool {
		i := sort.Search(len(patches), func(i int) bool { return patches[i].end() > old.pos })
		return i < len(patches) && patches[i].pos < old.end()
	})
	s.patches = append(kept, patches...)
	s.confirmed, s.absent, st.tier.sealed = false, false, nil
	slices.SortFunc(s.patches, func(a, b Patch) int { return cmp.Compare(a.pos, b.pos) })
	st.Evict(0) // the corruption in the file may have come from the batch in memory
}

// Patched returns the size in bytes of the patches that are not durable yet.
func (st *Store) Patched() (size int) {
	st.dropNeedlessPatches()
	for _, s := range st.patched {
		for _, p := range slices.Concat(s.patches, s.newIndex) {
			size += len(p.bytes)
		}
	}
	return size
}

// Patched reports whether the .log file has patches that are not durable yet.
func (x *Scanner) Patched() bool { return len(x.patches) > 0 }

func (st *Store) dropNeedlessPatches() {
	st.patched = slices.DeleteFunc(st.patched, func(s *segment) bool { return s.gone.Load() || len(s.patches)+len(s.newIndex) == 0 })
}

// RepairJob writes the patches of one file, and syncs it.
type RepairJob struct {
	File    string
	Index   bool
	cfg     *Config
	seg     *segment
	patches []Patch
}

// NextRepair returns the next RepairJob, or nil if there are no patches or a job is in flight.
func (st *Store) NextRepair() *RepairJob {
	st.dropNeedlessPatches()
	if st.busy() || len(st.patched) == 0 {
		return nil
	}
	s := st.patched[0]
	st.patched = append(st.patched[1:], s) // a file that cannot be written must not hold up the others
	j := &RepairJob{File: s.logName, cfg: &st.cfg, seg: s, patches: s.patches}
	if len(s.patches) == 0 {
		j.File, j.Index, j.patches = s.indexName, true, s.newIndex
	}
	st.job = j
	return j
}

// Run writes the patches and syncs the file. After an error that wraps ErrSync, the caller must
// stop the process.
func (j *RepairJob) Run() error {
	held := &j.seg.log
	if j.Index {
		j.seg.indexMu.Lock()
		defer j.seg.indexMu.Unlock()
		held = &j.seg.index
	}
	f, err := j.cfg.reopen(j.File, held)
	if err != nil {
		return err
	}
	defer f.release()
	return j.write(f, j.cfg.Disk)
}

// RunOn is Run on another disk. Offline repair needs it: it opens the store on a copy-on-write
// overlay, but must write to the real disk.
func (j *RepairJob) RunOn(d disk.Disk) error {
	cfg := Config{Disk: d, Dir: j.cfg.Dir, Files: NewFileCache(d, 0)}
	f, err := cfg.reopen(j.File, new(*openFile))
	if err != nil {
		return err
	}
	defer f.release()
	return j.write(f, d)
}

// write writes adjacent patches with one call, because an unreadable disk block can only be
// overwritten as a whole.
func (j *RepairJob) write(f disk.File, d disk.Disk) error {
	for rest := j.patches; len(rest) > 0; {
		pos := rest[0].pos
		var run []byte
		for len(rest) > 0 && rest[0].pos == pos+uint64(len(run)) {
			run, rest = append(run, rest[0].bytes...), rest[1:]
		}
		if err := f.WriteAt(run, int64(pos)); err != nil {
			return fmt.Errorf("segment: group %d: repair %s at byte %d: %w", j.cfg.Group, j.File, pos, err)
		}
	}
	if err := errors.Join(f.Sync(), d.SyncDir(j.cfg.Dir)); err != nil {
		return fmt.Errorf("%w: group %d: %s: %w", ErrSync, j.cfg.Group, j.File, err)
	}
	return nil
}

// reopen opens a file by name, and creates it if its directory entry is lost. In that case it also
// replaces *held, the writer's reference to the lost file.
func (c *Config) reopen(name string, held **openFile) (*openFile, error) {
	probe, err := c.Disk.Open(name)
	if err == nil {
		return c.Files.add(name, probe), nil
	}
	if !errors.Is(err, disk.ErrNotExist) {
		return nil, err
	}
	if err := c.Disk.MkdirAll(c.Dir); err != nil {
		return nil, err
	}
	c.Files.drop(name)
	f, err := c.Files.create(name, 0, false)
	if err == nil && *held != nil {
		(*held).release()
		*held = c.Files.find(name)
	}
	return f, err
}

// RepairDone reports the result of a RepairJob's Run. After an error, its patches are due again.
func (st *Store) RepairDone(j *RepairJob, err error) {
	st.job = nil
	st.stopOn(err)
	switch s := j.seg; {
	case err != nil:
	case j.Index:
		s.newIndex = nil
	default:
		written := make(map[*byte]bool, len(j.patches))
		for _, p := range j.patches {
			written[&p.bytes[0]] = true
		}
		s.patches = slices.DeleteFunc(slices.Clone(s.patches), func(p Patch) bool { return written[&p.bytes[0]] })
	}
}
