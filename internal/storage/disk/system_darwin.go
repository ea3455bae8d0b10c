package disk

import "golang.org/x/sys/unix"

// syncData puts a file on the device. fsync is not enough here: it leaves data in the cache of
// the device, which a loss of power empties. Filesystems without F_FULLFSYNC, such as network
// mounts, get fsync, as from os.File.Sync, which syncs the directories.
func syncData(fd int) error {
	_, err := unix.FcntlInt(uintptr(fd), unix.F_FULLFSYNC, 0)
	if err == unix.ENOTSUP {
		return unix.Fsync(fd)
	}
	return err
}

// allocateBlocks leaves it to the caller to write zeros, as F_PREALLOCATE gives blocks, but no
// length. It only refuses what does not fit, so that nobody fills the device to find out.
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

// The others only make later writes and syncs cheaper, and have no counterpart here.

func reserveBlocks(int, int64, int64) {}
func beginWrite(int, int64, int64)    {}
func dropCache(int, int64, int64)     {}

// bypassCache keeps reads of a descriptor from filling the cache. What is in it already is still read from there.
func bypassCache(fd uintptr, on bool) {
	if on {
		unix.FcntlInt(fd, unix.F_NOCACHE, 1)
	}
}

// blockSize is the unit of the counts of blocks. Here the preferred size of a write is in Iosize.
func blockSize(st *unix.Statfs_t) uint64 { return uint64(st.Bsize) }
