// Package disk is galgo's filesystem interface; all stored data passes through it. A node uses the
// operating system's files (OpenOS), and tests use an in-memory disk that simulates crashes, torn
// writes and corruption (package memdisk).
//
// Only the following is guaranteed to survive a power loss:
//
//   - The bytes of a file as of its last successful Sync. Each sector of a later write may hold
//     the old bytes, the new bytes, or zeros instead of the new bytes.
//   - The names in a directory as of its last successful SyncDir. Any subset of the later creations,
//     renames and removals may have happened.
//
// A process that is killed loses none of its writes, because the operating system still has them.
//
// A failed Sync may lose the data that it should have made durable, and a later successful Sync
// does not bring it back. The same holds for SyncDir. After such a failure the caller must stop, or
// write to a new file.
package disk

import (
	"errors"
	"fmt"
	"io/fs"
)

// Sector is the unit of atomic writes on a device, in bytes.
const Sector = 512

// Sentinel errors. Implementations wrap them with the operation and the name.
var (
	// ErrNotExist: no such file or directory.
	ErrNotExist = fs.ErrNotExist
	// ErrExist: Create of a name that is taken.
	ErrExist = fs.ErrExist
	// ErrNoSpace: the device is full, or a quota is exceeded. Any modifying call may return it,
	// even an overwrite of existing bytes. Earlier writes are unaffected, and the failed write may
	// be partly done. From Sync or SyncDir it is as serious as any other failure.
	ErrNoSpace = errors.New("disk: no space left")
	// ErrName: a name is absolute or empty, or has an empty, "." or ".." element.
	ErrName = errors.New("disk: name is not a clean path below the data directory")
	// ErrLocked: another process holds the data directory.
	ErrLocked = errors.New("disk: data directory is in use by another process")
)

// CheckName returns nil for a slash-separated relative name without empty, "." or ".." elements,
// and for "." itself, which is the root. For any other name it returns an error wrapping ErrName.
func CheckName(name string) error {
	if !fs.ValidPath(name) {
		return fmt.Errorf("%w: %q; want a relative path without empty, . or .. elements", ErrName, name)
	}
	return nil
}

// Entry is one name of a directory.
type Entry struct {
	Name string // the last element, without the directory
	Dir  bool
	Size int64 // bytes; 0 for a directory
}

// Disk is the set of filesystem operations that galgo uses. Names are slash-separated and relative
// to the data directory; a name that leaves it is an error. Methods may be called concurrently on
// different names.
type Disk interface {
	// Create makes a new file of size bytes, all of them written as zeros
	// (not only reserved), and opens it. It fails with ErrExist when the name
	// is taken. The name survives a power loss only after SyncDir, the zeros
	// only after Sync. A Create that returns an error leaves no name behind; a
	// crash in the middle may leave the name with fewer bytes than size.
	Create(name string, size int64) (File, error)
	// Open opens an existing file for reading and writing.
	Open(name string) (File, error)
	// Rename replaces newname, atomically, if it exists.
	Rename(oldname, newname string) error
	// Remove removes a file or an empty directory.
	Remove(name string) error
	// List returns the entries of a directory sorted by name; ErrNotExist
	// when there is no such directory.
	List(dir string) ([]Entry, error)
	// MkdirAll makes a directory and its parents. When it returns nil all of them
	// survive a power loss, even those that existed before: a process may have been
	// killed after it made one, and before it synced the parent.
	MkdirAll(dir string) error
	// SyncDir makes creations, renames and removals in dir survive a power loss.
	SyncDir(dir string) error
}

// CreateReserved is Create with fallocate instead of writing zeros. It takes milliseconds for any
// size, but the fsync of the first write to each block is slower than after Create. It falls back
// to Create if d or its filesystem cannot preallocate.
func CreateReserved(d Disk, name string, size int64) (File, error) {
	if r, ok := d.(interface {
		CreateReserved(name string, size int64) (File, error)
	}); ok {
		return r.CreateReserved(name, size)
	}
	return d.Create(name, size)
}

// WriteUncached is WritevAt for bytes that are about to be synced, and seldom read. Where it can, it
// bypasses the page cache, and so waits for the device. That saves the kernel's work for each page, and
// changes no guarantee. It is fastest if each write ends with a whole block of 4 KiB, or in the block
// in which the last one has ended.
func WriteUncached(f File, bufs [][]byte, off int64) error {
	if w, ok := f.(interface {
		WriteUncached(bufs [][]byte, off int64) error
	}); ok {
		return w.WriteUncached(bufs, off)
	}
	return f.WritevAt(bufs, off)
}

// WriteBack starts asynchronous writeback of a range of f, so that a later Sync is faster. It
// guarantees nothing, and does nothing if the File does not support it.
func WriteBack(f File, off, n int64) {
	if w, ok := f.(interface{ WriteBack(off, n int64) }); ok {
		w.WriteBack(off, n)
	}
}

// Reserve preallocates blocks up to end, which speeds up sequential writes. It guarantees nothing,
// does not change the file's length, and does nothing if the File does not support it.
func Reserve(f File, end int64) {
	if r, ok := f.(interface{ Reserve(end int64) }); ok {
		r.Reserve(end)
	}
}

// Unreserve frees the preallocated blocks beyond the end of a file.
func Unreserve(f File) {
	if r, ok := f.(interface{ Unreserve() }); ok {
		r.Unreserve()
	}
}

// File is an open file. ReadAt may run concurrently with anything. The caller makes one write or
// Truncate at a time, except that WriteAt may run concurrently with a write to other bytes. It
// makes one Sync at a time. A Sync may run concurrently with a write, and then need not cover it.
type File interface {
	// ReadAt is io.ReaderAt: a short read comes with io.EOF.
	ReadAt(p []byte, off int64) (int, error)
	// WriteAt writes all of p or fails; it retries short writes.
	WriteAt(p []byte, off int64) error
	// WritevAt writes the buffers back to back, starting at off. It writes all of them or fails. It
	// accepts any number of buffers and does not change bufs.
	WritevAt(bufs [][]byte, off int64) error
	// Truncate sets the length; a longer file is filled with zeros.
	Truncate(size int64) error
	// Sync makes contents and length durable (fdatasync).
	Sync() error
	// Size returns the length in bytes.
	Size() (int64, error)
	// Close releases the file without syncing it.
	Close() error
	// Name returns the name the file was opened with.
	Name() string
}
