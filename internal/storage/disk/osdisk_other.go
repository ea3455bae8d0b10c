//go:build !linux && !darwin

package disk

import (
	"fmt"
	"runtime"

	"galgo/internal/storage/layout"
)

// LockName is the file at the root of a data directory that the owning process
// holds locked.
const LockName = layout.Lock

// OS is a data directory on the operating system's filesystem. It is not supported on this system;
// see OpenOS.
type OS struct{ Disk }

// OpenOS always fails, because galgo cannot guarantee durability on this system.
func OpenOS(dir string) (*OS, error) {
	return nil, fmt.Errorf("disk: open data directory %s: a galgo server does not run on %s; run it in WSL, in a Linux container or on another machine, and use it from here with --tcp-server-address", dir, runtime.GOOS)
}

// Dir returns the path of the data directory.
func (d *OS) Dir() string { return "" }

// Close does nothing.
func (d *OS) Close() error { return nil }

// CacheBehind does nothing.
func (d *OS) CacheBehind(int64) {}

// FreeTrailingZeros does nothing.
func (d *OS) FreeTrailingZeros(string) error { return nil }

// Free returns zeros.
func (d *OS) Free() (free, total uint64, err error) { return 0, 0, nil }
