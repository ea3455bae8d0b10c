package segment

import (
	"io"

	"galgo/internal/storage/disk"
)

// source opens the .log and .index files of segments for reading. All code that only reads a segment gets its files
// from Config.source, so another storage tier, such as an object store, would be one more implementation.
type source interface {
	// open returns an error that wraps disk.ErrNotExist if there is no such file.
	open(name string) (readable, error)
}

// readable is a file that is open for reading.
type readable interface {
	io.ReaderAt
	io.Closer
	Size() (int64, error)
}

// readMode says which caches a reader may use.
type readMode uint8

const (
	// cached shares open files through the FileCache. Polls use it.
	cached readMode = iota
	// byName opens the file again. It notices a lost directory entry, which a file that is already open would hide.
	byName
	// fromDevice also bypasses the page cache, and so reads what a restart after a power loss would read.
	fromDevice
)

func (c *Config) source(mode readMode) source {
	switch mode {
	case cached:
		return c.Files
	case fromDevice:
		return diskSource{disk.Device(c.Disk)}
	}
	return diskSource{c.Disk}
}

// diskSource opens a new file for every reader.
type diskSource struct{ disk disk.Disk }

func (s diskSource) open(name string) (readable, error) { return s.disk.Open(name) }

func (f *FileCache) open(name string) (readable, error) {
	o, err := f.acquire(name)
	if err != nil {
		return nil, err
	}
	return o, nil
}

// Close releases the reference of one reader. The cache decides when the file is closed.
func (o *openFile) Close() error {
	o.release()
	return nil
}
