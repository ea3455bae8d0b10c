package node

import (
	"slices"
	"sync"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// addressChanges remembers when this process has last seen the addresses of each node change in the metadata.
type addressChanges struct {
	mu    sync.Mutex
	nodes [membership.NodesMax]struct {
		addresses []topology.Address
		changed   time.Time
	}
}

func (a *addressChanges) observe(view *metadata.View) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for n := range view.Nodes() {
		known := &a.nodes[n.ID]
		if len(known.addresses) > 0 && !slices.Equal(known.addresses, n.Addresses) {
			known.changed = time.Now()
		}
		known.addresses = n.Addresses
	}
}

// last returns the zero time if there was no change.
func (a *addressChanges) last(id membership.NodeID) time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.nodes[id].changed
}
