package disk

import (
	"errors"

	"golang.org/x/sys/unix"
)

// syncData puts the contents of a file on the device, and of its metadata only what is
// needed to read them back.
func syncData(fd int) error { return unix.Fdatasync(fd) }

// allocateBlocks preallocates a file's blocks and sets its length to size. It fails with EOPNOTSUPP
// or ENOSYS where zeros must be written instead.
func allocateBlocks(fd int, size int64) error { return unix.Fallocate(fd, 0, 0, size) }

// reserveBlocks preallocates the blocks of a range without changing the file's length.
func reserveBlocks(fd int, off, n int64) { unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, off, n) }

// freeBlocks turns a range into a hole, which reads as zeros.
func freeBlocks(fd int, off, n int64) error {
	return unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, n)
}

// beginWrite starts asynchronous writeback of a range.
func beginWrite(fd int, off, n int64) { unix.SyncFileRange(fd, off, n, unix.SYNC_FILE_RANGE_WRITE) }

// awaitWrite waits until the device has taken a range of an open file, which does not make it durable. It consumes an error of
// the device, which a later sync would not report, so the caller must then give the file up.
func awaitWrite(fd int, off, n int64) error {
	err := unix.SyncFileRange(fd, off, n, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	if errors.Is(err, errors.ErrUnsupported) || err == unix.EINTR || err == unix.EPERM { // Some sandboxes forbid the call.
		return nil
	}
	return err
}

// dropCache takes a range that is on the device out of the page cache.
func dropCache(fd int, off, n int64) { unix.Fadvise(fd, off, n, unix.FADV_DONTNEED) }

// bypassCache turns O_DIRECT on or off for a descriptor, if the filesystem supports it.
func bypassCache(fd uintptr, on bool) {
	flags := 0
	if on {
		flags = unix.O_DIRECT
	}
	unix.FcntlInt(fd, unix.F_SETFL, flags)
}

// uncachedFlag opens a file for writes that bypass the page cache.
const uncachedFlag = unix.O_DIRECT

// mixesUncachedWrites reports whether readers of the page cache are known to see what has bypassed it. These filesystems
// drop the cached pages before and after such a write. An overlay passes it on to a local filesystem.
func mixesUncachedWrites(fd int) bool {
	var st unix.Statfs_t
	if unix.Fstatfs(fd, &st) != nil {
		return false
	}
	return st.Type == unix.EXT4_SUPER_MAGIC || st.Type == unix.XFS_SUPER_MAGIC || st.Type == unix.OVERLAYFS_SUPER_MAGIC
}

// blockSize is the unit of the block counts in st. Bsize is the preferred write size, which is far
// larger on some FUSE and virtiofs mounts.
func blockSize(st *unix.Statfs_t) uint64 {
	if st.Frsize > 0 {
		return uint64(st.Frsize)
	}
	return uint64(st.Bsize)
}
