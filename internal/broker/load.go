package broker

import (
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
)

// loadTimeout is how long Loads waits for a node that has stopped responding, until the failure detector has noticed that.
// It is shorter than reportTimeout, because the overview is needed most when nodes fail.
const loadTimeout = 300 * time.Millisecond

// Load is what a node uses and has served, as it reports it to the other nodes. Sizes are in bytes and times in µs. A value
// that the system does not report is 0.
type Load struct {
	Time            uint64 `json:"time"` // by the clock of the node
	StartTime       uint64 `json:"start_time"`
	DiskFree        uint64 `json:"disk_free"`
	DiskTotal       uint64 `json:"disk_total"`
	MemoryProcess   uint64 `json:"memory_process"`
	MemoryAvailable uint64 `json:"memory_available"`
	MemoryTotal     uint64 `json:"memory_total"`
	Clients         uint64 `json:"clients"`
	MessagesIn      uint64 `json:"messages_in"` // since the start, like the three below
	BytesIn         uint64 `json:"bytes_in"`
	MessagesOut     uint64 `json:"messages_out"`
	BytesOut        uint64 `json:"bytes_out"`
}

// reportLoad may wait for the operating system.
func (b *Broker) reportLoad() *Load {
	s, c := b.backend.Host(), &b.counters
	return &Load{
		Time: uint64(b.clock.Now().UnixMicro()), StartTime: s.StartTime, DiskFree: s.FreeDiskSpace, DiskTotal: s.TotalDiskSpace,
		MemoryProcess: s.MemoryUsage, MemoryAvailable: s.AvailableMemory, MemoryTotal: s.TotalMemory, Clients: uint64(b.registry.count()),
		MessagesIn: c.messagesIn.Load(), BytesIn: c.bytesIn.Load(), MessagesOut: c.messagesOut.Load(), BytesOut: c.bytesOut.Load(),
	}
}

// Loads returns the load of each node of a membership, or nil for a node that does not report it in time.
func (q *Query) Loads(m backend.Membership) ([]*Load, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return nil, galgo.CodeUnauthorized
	}
	return q.loads(m), galgo.CodeOK
}

func (q *Query) loads(m backend.Membership) []*Load {
	loads := make([]*Load, len(m.Nodes))
	for i, one := range q.reports(&reportRequest{By: q.by.Actor, Load: true}, m, loadTimeout) {
		loads[i] = one.Load
	}
	return loads
}
