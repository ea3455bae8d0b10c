//go:build !unix

package node

// sameDevice cannot tell on this system.
func sameDevice(a, b string) bool { return false }

// inodeOf cannot tell on this system.
func inodeOf(string) uint64 { return 0 }

// isSparse cannot tell on this system.
func isSparse(string) bool { return false }
