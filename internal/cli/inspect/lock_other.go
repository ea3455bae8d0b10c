//go:build !linux && !darwin

package inspect

import "os"

// lockShared does nothing, because no server runs on this system.
func lockShared(*os.File) (held bool, err error) { return false, nil }
