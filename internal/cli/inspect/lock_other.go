//go:build !linux && !darwin

package inspect

import "os"

// lockShared does nothing, because the server does not run on this operating system.
func lockShared(*os.File) (held bool, err error) { return false, nil }
