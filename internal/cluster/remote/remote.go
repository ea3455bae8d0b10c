// Package remote reads partitions of which this node has no replica that may serve, and serves such reads of other nodes.
//
// Only the read travels. Permissions, the ownership of partitions and the record of deliveries stay at the client's node.
//
// A read names what it must include (backend.Progress). A member that is not that far, or a node that is no member,
// refuses at once, and the read goes to the next member. So the list of members may be outdated, and a member holds
// nothing for a read but its response. Every response has the statistics of the partition and its primary. The reader
// keeps those for the sizes, counts and waiting polls of this node, and for the router.
//
// The package takes time and concurrency only from a clock.Clock, so the simulator can run it.
package remote

import (
	"galgo/internal/backend"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// Local is what the package needs from the engine of this node. See engine.Locator.
type Local interface {
	View() *metadata.View
	MembersOf(view *metadata.View, group uint64) membership.List
	Serves(group uint64) bool

	Progress(group uint64) (_ backend.Progress, exists bool)
	Observed(group, op, arrived uint64)
	Arrived(group uint64) uint64

	Serve(r backend.Read, done func(backend.ReadResult))
	WatchReplica(group, arrived uint64, wake func()) (stop func())
}

// Peers sends requests to other nodes. See peer.Links.
type Peers interface {
	Call(to membership.NodeID, channel peer.Channel, subject uint8, head, body []byte, done func(response []byte, err error)) (cancel func())
}

// Connectivity is what the package needs from the failure detector. See connectivity.Monitor.
type Connectivity interface {
	Isolated() bool
	Responsive(membership.NodeID) bool
}

// ColdSource has the segments that the local replicas have evicted.
type ColdSource = partition.ColdSource

// Options connect a Service to its environment. All but Cold are required.
type Options struct {
	Self         membership.NodeID
	Local        Local
	Peers        Peers
	Connectivity Connectivity
	Clock        clock.Clock
	Cold         ColdSource
}

// Service has both sides of the remote reads of one node. It is safe for concurrent use.
type Service struct {
	*Reader
	*Server
}

// New returns a service. It starts nothing, and sends nothing until it is asked to read.
func New(o Options) *Service {
	s := &Server{local: o.Local, clock: o.Clock, cold: o.Cold}
	return &Service{&Reader{o: o, server: s, copies: map[uint64]*partitionCopy{}}, s}
}
