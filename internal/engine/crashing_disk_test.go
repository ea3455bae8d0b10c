package engine

import (
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
)

// crashingDisk is a disk that crashes after a number of calls. From then on every call fails and
// changes nothing. So a test can kill a process, or cut the power, in the middle of a disk job.
type crashingDisk struct {
	disk.Disk
	left int // calls until the crash; 0 for never
	dead bool
}

func (m *crashingDisk) call() error {
	if m.left > 0 {
		m.left--
		m.dead = m.left == 0
	}
	if m.dead {
		return memdisk.ErrCrashed
	}
	return nil
}

func (m *crashingDisk) Create(name string, size int64) (disk.File, error) {
	if err := m.call(); err != nil {
		return nil, err
	}
	f, err := m.Disk.Create(name, size)
	return crashingFile{f, m}, err
}

func (m *crashingDisk) Open(name string) (disk.File, error) {
	if err := m.call(); err != nil {
		return nil, err
	}
	f, err := m.Disk.Open(name)
	return crashingFile{f, m}, err
}

func (m *crashingDisk) Rename(from, to string) error {
	if err := m.call(); err != nil {
		return err
	}
	return m.Disk.Rename(from, to)
}

func (m *crashingDisk) Remove(name string) error {
	if err := m.call(); err != nil {
		return err
	}
	return m.Disk.Remove(name)
}

func (m *crashingDisk) MkdirAll(dir string) error {
	if err := m.call(); err != nil {
		return err
	}
	return m.Disk.MkdirAll(dir)
}

func (m *crashingDisk) SyncDir(dir string) error {
	if err := m.call(); err != nil {
		return err
	}
	return m.Disk.SyncDir(dir)
}

type crashingFile struct {
	disk.File
	m *crashingDisk
}

func (f crashingFile) WriteAt(p []byte, off int64) error {
	if err := f.m.call(); err != nil {
		return err
	}
	return f.File.WriteAt(p, off)
}

func (f crashingFile) WritevAt(bufs [][]byte, off int64) error {
	if err := f.m.call(); err != nil {
		return err
	}
	return f.File.WritevAt(bufs, off)
}

func (f crashingFile) Truncate(size int64) error {
	if err := f.m.call(); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f crashingFile) Sync() error {
	if err := f.m.call(); err != nil {
		return err
	}
	return f.File.Sync()
}
