//go:build unix

package node

import "syscall"

// sameDevice reports whether two paths exist on one file system.
func sameDevice(a, b string) bool {
	var x, y syscall.Stat_t
	return syscall.Stat(a, &x) == nil && syscall.Stat(b, &y) == nil && x.Dev == y.Dev
}

// inodeOf returns 0 if the path cannot be read.
func inodeOf(path string) uint64 {
	var s syscall.Stat_t
	if syscall.Stat(path, &s) != nil {
		return 0
	}
	return uint64(s.Ino)
}

// isSparse reports whether a file lacks most of the blocks for its length.
func isSparse(path string) bool {
	var s syscall.Stat_t
	return syscall.Stat(path, &s) == nil && s.Blocks*512 < s.Size/2
}
