package peer

import (
	"context"
	"errors"
	"sync"
)

// errOutdated is the cause with which connections are closed when Table.VersionMin rises above their version.
var errOutdated = errors.New("peer: the node runs an earlier release, which this one does not link to at the level of the cluster; upgrade galgo on it")

// versionFloor is the lowest version of the protocol that the links accept now.
type versionFloor struct {
	mu  sync.Mutex
	min uint16
	// previous ends when VersionMin is no longer accepted.
	previous    context.Context
	endPrevious context.CancelFunc
}

// set takes 0 for VersionMin.
func (f *versionFloor) set(version uint16) {
	f.mu.Lock()
	defer f.mu.Unlock()
	version = max(version, VersionMin)
	if version == f.min {
		return
	}
	if f.min == 0 || version == VersionMin {
		f.previous, f.endPrevious = context.WithCancel(context.Background())
	}
	if version > VersionMin {
		f.endPrevious()
	}
	f.min = version
}

func (f *versionFloor) get() uint16 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.min
}

// whileAccepted returns a context that ends when connections of a version must be closed.
func (l *Links) whileAccepted(version uint16) context.Context {
	if version == VersionMax {
		return context.Background()
	}
	l.floor.mu.Lock()
	defer l.floor.mu.Unlock()
	return l.floor.previous
}
