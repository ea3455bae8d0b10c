package disk

import "time"

// SyncObserver is notified of each sync, on the goroutine that performs it.
type SyncObserver interface {
	SyncBegins()
	SyncEnded(name string, dir bool, took time.Duration)
}

// Observed returns a disk that forwards every call to d, and reports each Sync and SyncDir to o.
func Observed(d Disk, o SyncObserver) Disk { return &observedDisk{d, o} }

type observedDisk struct {
	Disk
	observer SyncObserver
}

func (d *observedDisk) Create(name string, size int64) (File, error) {
	return d.wrap(d.Disk.Create(name, size))
}

func (d *observedDisk) CreateReserved(name string, size int64) (File, error) {
	return d.wrap(CreateReserved(d.Disk, name, size))
}

func (d *observedDisk) Open(name string) (File, error) { return d.wrap(d.Disk.Open(name)) }

func (d *observedDisk) SyncDir(dir string) error {
	return d.observe(dir, true, func() error { return d.Disk.SyncDir(dir) })
}

func (d *observedDisk) wrap(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return &observedFile{f, d}, nil
}

func (d *observedDisk) observe(name string, dir bool, sync func() error) error {
	d.observer.SyncBegins()
	began := time.Now()
	err := sync()
	d.observer.SyncEnded(name, dir, time.Since(began))
	return err
}

type observedFile struct {
	File
	disk *observedDisk
}

func (f *observedFile) Sync() error            { return f.disk.observe(f.Name(), false, f.File.Sync) }
func (f *observedFile) WriteBack(off, n int64) { WriteBack(f.File, off, n) }
func (f *observedFile) Reserve(end int64)      { Reserve(f.File, end) }
func (f *observedFile) Unreserve()             { Unreserve(f.File) }
func (f *observedFile) Uncached() File         { return Uncached(f.File) }

func (f *observedFile) WriteUncached(bufs [][]byte, off int64) error {
	return WriteUncached(f.File, bufs, off)
}
