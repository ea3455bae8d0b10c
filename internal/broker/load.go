package broker

import (
	"context"
	"sync"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
)

// peerLoadTimeout is how long Loads waits for a node that has stopped responding, until the failure detector has
// noticed that.
const peerLoadTimeout = 300 * time.Millisecond

// Load returns the load of this node. It may wait for the operating system.
func (b *Broker) Load() backend.Load {
	s, c := b.backend.Host(), &b.counters
	return backend.Load{
		Time: uint64(b.clock.Now().UnixMicro()), StartTime: s.StartTime, DiskFree: s.FreeDiskSpace, DiskTotal: s.TotalDiskSpace,
		MemoryProcess: s.MemoryUsage, MemoryAvailable: s.AvailableMemory, MemoryTotal: s.TotalMemory, Clients: uint64(b.registry.count()),
		MessagesIn: c.messagesIn.Load(), BytesIn: c.bytesIn.Load(), MessagesOut: c.messagesOut.Load(), BytesOut: c.bytesOut.Load(),
	}
}

// Loads returns the load of each node of a membership, or nil for a node that does not report it in time. It does not
// wait for nodes that are known to be unhealthy.
func (q *Query) Loads(m backend.Membership) ([]*backend.Load, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return nil, galgo.CodeUnauthorized
	}
	b := q.conn.broker
	loads := make([]*backend.Load, len(m.Nodes))
	loads[m.Self] = new(b.Load())
	ctx, cancel := context.WithTimeout(q.ctx, peerLoadTimeout)
	defer cancel()
	var requests sync.WaitGroup
	for i, n := range m.Nodes {
		if i == m.Self || n.Status != backend.NodeHealthy || b.options.PeerLoad == nil {
			continue
		}
		requests.Go(func() {
			if load, ok := b.options.PeerLoad(ctx, n.Replica); ok {
				loads[i] = &load
			}
		})
	}
	requests.Wait()
	return loads, galgo.CodeOK
}
