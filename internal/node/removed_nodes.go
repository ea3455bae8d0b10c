package node

import (
	"context"
	"math"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// departureInterval is how often a node looks at the sessions of removed nodes, while there are any.
const departureInterval = 100 * time.Millisecond

// detachRemoved detaches the sessions of the nodes that have left the cluster, so that their consumer groups go on. Such a
// node cannot report them any more, and the failure detector no longer watches it. Every node waits until they are
// detached, because it may become the primary.
func (c *cluster) detachRemoved(work context.Context) {
	for n := c.node; ; {
		d, any := departureOfRemoved(n.engine.View())
		if !any {
			select {
			case <-work.Done():
				return
			case <-c.resized:
				continue
			}
		}
		if n.leads() {
			if err := n.runOperation(work, schema.OperationDepart, d.Encode()); err != nil {
				n.log.Debug("cannot detach the sessions of a removed node yet; retrying", "replica", d.Replica, "err", err)
			}
		}
		if !clock.Sleep(work, clock.System{}, departureInterval) {
			return
		}
	}
}

// departureOfRemoved finds a removed node that still has sessions. The departure spares those that are opened after the
// view, so it does no harm to a new node that gets the same id.
func departureOfRemoved(view *metadata.View) (_ metadata.Departure, any bool) {
	for id := range membership.NodeID(membership.NodesMax) {
		if _, exists := view.Node(id); exists || !view.HasFounders() {
			continue
		}
		if d, any := view.DepartureOf(id, math.MaxUint64); any {
			return d, true
		}
	}
	return metadata.Departure{}, false
}
