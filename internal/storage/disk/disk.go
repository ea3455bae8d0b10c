// Package disk is the interface between galgo and a filesystem. All data go through
// it: a node uses the files of the operating system (OpenOS), and tests use a disk in
// memory that crashes, tears and corrupts (package memdisk).
//
// After a power loss only this is certain to be there:
//
//   - the bytes of a file as of its last successful Sync. Of later writes, each sector
//     may hold old bytes, new bytes, or zeros in place of the new ones;
//   - the names of a directory as of its last successful SyncDir. Of later creations,
//     renames and removals, any subset may have happened.
//
// A process that is killed loses nothing that it wrote: the operating system still has it.
//
// A failed Sync loses what it should have made durable, and a later Sync that succeeds does
// not bring it back. The same holds for SyncDir. So after a failure the caller must stop,
// or write to a new file.
package disk

import (
	"errors"
	"fmt"
	"io/fs"
)

// Sector is the unit, in bytes, in which a device writes whole or not at all.
const Sector = 512

// Sentinel errors. Implementations wrap them with the operation and the name.
var (
	// ErrNotExist: no such file or directory.
	ErrNotExist = fs.ErrNotExist
	// ErrExist: Create of a name that is taken.
	ErrExist = fs.ErrExist
	// ErrNoSpace: the device is full, or a quota is used up. Any call that changes something may say so, also a
	// write over bytes that exist. What was written before stays, and a write may be done in part. A Sync
	// or SyncDir that says so has failed as any other.
	ErrNoSpace = errors.New("disk: no space left")
	// ErrName: a name that is absolute, empty, not clean or leaves the root.
	ErrName = errors.New("disk: name is not a clean path below the data directory")
	// ErrLocked: another process holds the data directory.
	ErrLocked = errors.New("disk: data directory is in use by another process")
)

// CheckName returns nil for a slash-separated, clean, relative name that stays
// below the root ("." is the root itself), and an error wrapping ErrName for
// any other.
func CheckName(name string) error {
	if !fs.ValidPath(name) {
		return fmt.Errorf("%w: %q", ErrName, name)
	}
	return nil
}

// Entry is one name of a directory.
type Entry struct {
	Name string // the last element, without the directory
	Dir  bool
	Size int64 // bytes; 0 for a directory
}

// Disk is what galgo needs from a filesystem. Names are slash-separated and
// relative to the root of the data directory; a name that leaves the root is an
// error. Methods may be called at the same time on different names.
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

// CreateReserved is Create without writing the zeros: the blocks are set aside, and read as zeros. It takes
// milliseconds however large the file is, but the sync of a first write to these blocks takes longer than in
// a file of Create. If d or its filesystem cannot set blocks aside, it is Create.
func CreateReserved(d Disk, name string, size int64) (File, error) {
	if r, ok := d.(interface {
		CreateReserved(name string, size int64) (File, error)
	}); ok {
		return r.CreateReserved(name, size)
	}
	return d.Create(name, size)
}

// WriteBack asks the system to begin writing a range of f to the device, so that a later
// Sync takes less time. It guarantees nothing, and does nothing if the File does not
// support it.
func WriteBack(f File, off, n int64) {
	if w, ok := f.(interface{ WriteBack(off, n int64) }); ok {
		w.WriteBack(off, n)
	}
}

// Reserve asks the filesystem to allocate blocks up to end ahead of the writes, which are
// then faster. It is for files that are written from front to back. It guarantees
// nothing, changes no length, and does nothing if the File does not support it.
func Reserve(f File, end int64) {
	if r, ok := f.(interface{ Reserve(end int64) }); ok {
		r.Reserve(end)
	}
}

// Unreserve frees the blocks that are reserved behind the end of a file.
func Unreserve(f File) {
	if r, ok := f.(interface{ Unreserve() }); ok {
		r.Unreserve()
	}
}

// File is an open file. ReadAt may run at the same time as anything. For one file the
// caller makes one write or Truncate at a time, and one Sync at a time; only WriteAt may run
// beside a write of other bytes. A Sync may run at the same time as a write; then it need not
// cover that write.
type File interface {
	// ReadAt is io.ReaderAt: a short read comes with io.EOF.
	ReadAt(p []byte, off int64) (int, error)
	// WriteAt writes all of p or fails; it retries short writes.
	WriteAt(p []byte, off int64) error
	// WritevAt writes the buffers back to back from off on, all of them or it
	// fails. It may be given any number of buffers and does not change bufs.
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
