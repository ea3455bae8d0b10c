package space

import (
	"errors"
	"path"
	"strings"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

// Disk returns the disk that the node must use. When a call finds no space, it shrinks the reserve and repeats the call.
// A failed sync is never repeated.
func (m *Manager) Disk() disk.Disk { return managedDisk{m.o.Disk, m} }

// class decides how much of the reserve a file may use.
type class uint8

const (
	essential class = iota // all: the metadata, checkpoint tables, and changes of directories
	shardLog               // all during a start, and later as a segment
	segment                // what is above the floor
	optional               // none, because the node can go on without the file
)

func classOf(name string) class {
	switch base := path.Base(name); {
	case base == layout.SpareLog, base == layout.Spill, base == layout.Response:
		return optional
	case strings.HasPrefix(name, layout.Groups+"/"):
		return segment
	case strings.HasPrefix(name, layout.Shards) && path.Base(path.Dir(name)) == path.Base(layout.MetadataLog):
		return shardLog
	}
	return essential
}

// do makes a call that needs about n bytes.
func (m *Manager) do(c class, n int64, call func() error) error {
	err := call()
	for extra := int64(slack); err != nil && errors.Is(err, disk.ErrNoSpace) && m.release(c, n, extra); extra *= 2 {
		err = call()
	}
	return err
}

// release frees n bytes and some extra ones from the reserve. It frees none if they could not be enough.
func (m *Manager) release(c class, n, extra int64) bool {
	m.measure()
	floor, _ := m.reserveSize()
	if c == essential || c == shardLog && !m.started.Load() {
		floor = 0
	}
	if c == optional || !m.reserve.release(n-m.free.Load(), n+extra, floor) {
		return false
	}
	m.measure()
	return true
}

type managedDisk struct {
	disk.Disk
	m *Manager
}

func (d managedDisk) Create(name string, size int64) (disk.File, error) {
	return d.create(name, size, disk.Disk.Create)
}

func (d managedDisk) CreateReserved(name string, size int64) (disk.File, error) {
	return d.create(name, size, disk.CreateReserved)
}

func (d managedDisk) create(name string, size int64, create func(disk.Disk, string, int64) (disk.File, error)) (disk.File, error) {
	f := &managedFile{m: d.m, class: classOf(name)}
	c := f.class
	if c == segment && size > 0 { // A segment can do without its preallocation.
		c = optional
	}
	err := d.m.do(c, size, func() (err error) {
		f.File, err = create(d.Disk, name, size)
		return err
	})
	if errors.Is(err, disk.ErrNoSpace) && c != optional && size > 0 && d.m.sparse.Load() && !d.m.started.Load() {
		f.File, err = createSparse(d.Disk, name, size)
	}
	if err != nil {
		return nil, err
	}
	if size > 0 {
		d.m.measure()
	}
	return f, nil
}

func createSparse(d disk.Disk, name string, size int64) (disk.File, error) {
	f, err := d.Create(name, 0)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(size); err != nil {
		return nil, errors.Join(err, f.Close(), d.Remove(name))
	}
	return f, nil
}

func (d managedDisk) Open(name string) (disk.File, error) {
	f, err := d.Disk.Open(name)
	if err != nil {
		return nil, err
	}
	return &managedFile{f, d.m, classOf(name)}, nil
}

func (d managedDisk) Rename(from, to string) error {
	return d.m.do(essential, 0, func() error { return d.Disk.Rename(from, to) })
}

// Remove measures the room that a segment leaves, because a node that refuses messages makes no write that would.
func (d managedDisk) Remove(name string) error {
	err := d.m.do(essential, 0, func() error { return d.Disk.Remove(name) })
	if err == nil && classOf(name) == segment {
		d.m.measure()
	}
	return err
}

// MkdirAll syncs, so only its caller may repeat it.
func (d managedDisk) MkdirAll(dir string) error {
	if d.m.measure(); d.m.Level() >= Critical && d.m.free.Load() < slack {
		d.m.release(classOf(dir), 0, slack)
	}
	err := d.Disk.MkdirAll(dir)
	if errors.Is(err, disk.ErrNoSpace) {
		d.m.release(classOf(dir), 0, slack)
	}
	return err
}

type managedFile struct {
	disk.File
	m     *Manager
	class class
}

func (f *managedFile) WriteAt(p []byte, off int64) error {
	return f.write(int64(len(p)), func() error { return f.File.WriteAt(p, off) })
}

func (f *managedFile) WritevAt(bufs [][]byte, off int64) error {
	return f.write(int64(disk.Size(bufs)), func() error { return f.File.WritevAt(bufs, off) })
}

func (f *managedFile) WriteUncached(bufs [][]byte, off int64) error {
	return f.write(int64(disk.Size(bufs)), func() error { return disk.WriteUncached(f.File, bufs, off) })
}

func (f *managedFile) write(n int64, call func() error) error {
	err := f.m.do(f.class, n, call)
	if err == nil && f.class != essential {
		f.m.wrote(n, f.class == segment)
	}
	return err
}

func (f *managedFile) Truncate(size int64) error {
	return f.m.do(f.class, 0, func() error { return f.File.Truncate(size) })
}

// Reserve allocates nothing ahead when space is short, because that only speeds up writes.
func (f *managedFile) Reserve(end int64) {
	if f.m.Level() == Ample {
		disk.Reserve(f.File, end)
	}
}

func (f *managedFile) Unreserve()             { disk.Unreserve(f.File) }
func (f *managedFile) WriteBack(off, n int64) { disk.WriteBack(f.File, off, n) }
func (f *managedFile) Uncached() disk.File    { return disk.Uncached(f.File) }
