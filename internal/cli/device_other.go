//go:build !unix

package cli

// sameDevice cannot tell on this system.
func sameDevice(a, b string) bool { return false }
