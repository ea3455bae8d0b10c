package disk

import "golang.org/x/sys/unix"

// syncData makes a file durable. On macOS, fsync leaves the data in the device's volatile cache, so
// it uses F_FULLFSYNC. On filesystems without that, such as network mounts, it falls back to fsync,
// like os.File.Sync, which syncs the directories.
func syncData(fd int) error {
	_, err := unix.FcntlInt(uintptr(fd), unix.F_FULLFSYNC, 0)
	if err == unix.ENOTSUP {
		return unix.Fsync(fd)
	}
	return err
}

// allocateBlocks makes the caller write zeros, because F_PREALLOCATE does not set the length. It
// only checks the free space, so that the caller does not fill the device before it fails.
func allocateBlocks(fd int, size int64) error {
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil {
		return err
	}
	if uint64(size) > st.Bavail*uint64(st.Bsize) {
		return unix.ENOSPC
	}
	return unix.EOPNOTSUPP
}

// freeBlocks does nothing: a server on macOS is for development, and waits for space instead.
func freeBlocks(int, int64, int64) error { return nil }

// These are only optimizations on Linux, and have no equivalent here.

func reserveBlocks(int, int64, int64) {}
func beginWrite(int, int64, int64)    {}
func dropCache(int, int64, int64)     {}

// awaitWrite does nothing, because only Linux can wait for a range.
func awaitWrite(int, int64, int64) error { return nil }

// bypassCache keeps reads of a descriptor from filling the page cache. Pages that are already
// cached are still read from the cache.
func bypassCache(fd uintptr, on bool) {
	if on {
		unix.FcntlInt(fd, unix.F_NOCACHE, 1)
	}
}

// macOS has no O_DIRECT, so all writes use the page cache.

const uncachedFlag = 0

func mixesUncachedWrites(int) bool { return false }

// blockSize is the unit of the block counts in st. On macOS the preferred write size is in Iosize.
func blockSize(st *unix.Statfs_t) uint64 { return uint64(st.Bsize) }
