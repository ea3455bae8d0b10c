//go:build !unix

package node

// sameDevice cannot tell on this system.
func sameDevice(a, b string) bool { return false }
