package sim

import (
	"math/rand/v2"
	"strings"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr/membership"
)

// tap wraps the disk for one process. It adds each mutating call to the trace hash. The process may
// crash at such a call, after which every call fails and nothing reaches the disk.
type tap struct {
	w     *world
	node  membership.NodeID
	d     *memdisk.Disk
	dead  bool
	crash *plannedCrash
	last  memdisk.Call // the last mutating call

	begun map[extent]bool // the start offsets of writes to segments; the sizes are 0
}

// plannedCrash selects the disk call at which a process crashes.
type plannedCrash struct {
	ops  memdisk.Op
	part string // a substring of the file name; "" matches any
	left int    // matching calls until the crash
	rng  *rand.Rand
	hit  memdisk.Call

	point string // the name of the crash point that planned it, or ""
}

// call records a mutating call. It returns an error if the process crashes at it or has already
// crashed.
func (t *tap) call(op memdisk.Op, name string, content uint32) error {
	if t.dead {
		return memdisk.ErrCrashed
	}
	t.w.mark(markDisk, uint64(t.node), uint64(op), markText(name), uint64(content))
	if was := t.last; was.Op != 0 {
		t.w.nemesis.crashAfter(t, was.Op, was.Name)
		t.w.nemesis.losePowerAfterSync(t, was.Op, was.Name)
	}
	t.w.nemesis.doubtBytes(t, op, name)
	t.last = memdisk.Call{Op: op, Name: name}
	if d := t.crash; d != nil && d.ops&op != 0 && strings.Contains(name, d.part) {
		d.left--
		if d.left <= 0 {
			t.dead = true
			d.hit = t.last
			return memdisk.ErrCrashed
		}
	}
	return nil
}

// part returns how many bytes of a write reach the disk if the process crashes during it.
func (t *tap) part(size int) int {
	if t.crash == nil || size == 0 {
		return 0
	}
	switch t.crash.rng.IntN(3) {
	case 0:
		return 0
	case 1:
		return size
	}
	return t.crash.rng.IntN(size)
}

func (t *tap) Create(name string, size int64) (disk.File, error) {
	if err := t.call(memdisk.OpCreate, name, uint32(size)); err != nil {
		return nil, err
	}
	f, err := t.d.Create(name, size)
	return t.file(f, err)
}

func (t *tap) Open(name string) (disk.File, error) {
	if t.dead {
		return nil, memdisk.ErrCrashed
	}
	f, err := t.d.Open(name)
	return t.file(f, err)
}

func (t *tap) file(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return tapFile{f, t}, nil
}

func (t *tap) Rename(from, to string) error {
	if isSegment(from) && isSegment(to) {
		t.w.cover.Reused++
	}
	if err := t.call(memdisk.OpRename, from, 0); err != nil {
		return err
	}
	err := t.d.Rename(from, to)
	if err == nil {
		t.w.transfers.renamed(t.w.nodes[t.node], to)
		t.w.nemesis.doubtName(t, to)
	}
	return err
}

func (t *tap) Remove(name string) error {
	t.w.transfers.removes(t.node, name)
	if err := t.call(memdisk.OpRemove, name, 0); err != nil {
		return err
	}
	t.w.nodes[t.node].tier.replicas.removes(name)
	return t.d.Remove(name)
}

func (t *tap) List(dir string) ([]disk.Entry, error) {
	if t.dead {
		return nil, memdisk.ErrCrashed
	}
	return t.d.List(dir)
}

func (t *tap) MkdirAll(dir string) error {
	if err := t.call(memdisk.OpMkdirAll, dir, 0); err != nil {
		return err
	}
	return t.d.MkdirAll(dir)
}

func (t *tap) SyncDir(dir string) error {
	if err := t.call(memdisk.OpSyncDir, dir, 0); err != nil {
		return err
	}
	return t.d.SyncDir(dir)
}

type tapFile struct {
	disk.File
	t *tap
}

func (f tapFile) ReadAt(p []byte, off int64) (int, error) {
	if f.t.dead {
		return 0, memdisk.ErrCrashed
	}
	return f.File.ReadAt(p, off)
}

func (f tapFile) WriteAt(p []byte, off int64) error { return f.WritevAt([][]byte{p}, off) }

func (f tapFile) WritevAt(bufs [][]byte, off int64) error {
	was := f.t.dead
	f.t.w.nodes[f.t.node].bandwidth.write(f.t.w.now, sizeOf(bufs))
	f.t.w.transfers.writes(f.t.node, f.Name(), sizeOf(bufs))
	f.t.w.atlas.writes(f.t, f.Name(), off, sizeOf(bufs))
	if err := f.t.call(memdisk.OpWrite, f.Name(), content(bufs, off)); err != nil {
		if !was {
			f.tear(bufs, off)
		}
		return err
	}
	err := f.File.WritevAt(bufs, off)
	if err == nil {
		f.t.w.nemesis.corruptStaged(f.t, f.Name(), off, sizeOf(bufs))
		f.t.w.nemesis.crashAfterOverwrite(f.t, f.Name(), off)
	}
	return err
}

func sizeOf(bufs [][]byte) (n int) {
	for _, b := range bufs {
		n += len(b)
	}
	return n
}

// tear writes a prefix of the write during which the process crashes.
func (f tapFile) tear(bufs [][]byte, off int64) {
	var all []byte
	for _, b := range bufs {
		all = append(all, b...)
	}
	if n := f.t.part(len(all)); n > 0 {
		_ = f.File.WriteAt(all[:n], off)
	}
}

func (f tapFile) Truncate(size int64) error {
	if size == 0 && f.t.w.nodes[f.t.node].isCramped() {
		f.t.w.transfers.removes(f.t.node, f.Name())
	}
	if err := f.t.call(memdisk.OpTruncate, f.Name(), uint32(size)); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f tapFile) Sync() error {
	if err := f.t.call(memdisk.OpSync, f.Name(), 0); err != nil {
		return err
	}
	return f.File.Sync()
}
