package iggy

import (
	"slices"
	"sync"
	"time"

	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/vsr/membership"
)

// The Rust SDK of protocol 0.12 reads the list of nodes when it signs in. If a route names a node that has joined since, it
// only asks for the route again, until the call times out. A known node cannot stand in for the new one: the SDK accepts
// one primary for each view, so the partition would be lost to it together with that node.
//
// A client that only sends reads the list again in one case. If the node that it takes for the metadata's primary does not
// find a partition, it checks in that node's list whether the node is still the primary. If not, it asks the other nodes.
// So the route is refused in that way, and the list then names another leader. Any node serves what a leader gets.

// rustSDK is the name with which the Rust SDK and its bindings sign in.
const rustSDK = "rust-sdk"

// deferenceTime is how long after a refused route the list names another leader. Concurrent lookups each read the list.
// Meanwhile the client keeps asking for a partition that really is missing.
const deferenceTime = 5 * time.Second

// knownNodes tracks which nodes the client of a connection has been told of. It is safe for concurrent use.
type knownNodes struct {
	isRust bool // set by the first login or bind

	mu      sync.Mutex
	listed  uint64 // the metadata op of the last list on this connection
	refused time.Time
}

// refusesRoute reports whether the client should read the list before it gets a route to another node. If it has read one on
// another connection, it gets the route there.
func (k *knownNodes) refusesRoute(view *metadata.View, s *broker.Session, to membership.NodeID) bool {
	n, ok := view.Node(to)
	if !k.isRust || !ok || n.FirstMemberID == 0 { // Every list has had the founders.
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if n.AdmittedOp <= max(s.Epoch, k.listed) {
		return false
	}
	k.refused = time.Now()
	return true
}

// noteList records a list that is not older than a metadata op, and reports whether it must name another leader than this node.
func (k *knownNodes) noteList(op uint64) (defers bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.listed = max(k.listed, op)
	return time.Since(k.refused) < deferenceTime
}

// nameAnotherLeader passes the role of the leader from this node to a healthy one, or to none.
func nameAnotherLeader(nodes []wire.ClusterNode, self membership.NodeID) {
	own := slices.IndexFunc(nodes, func(n wire.ClusterNode) bool { return n.Replica == uint8(self) && n.Role == wire.RoleLeader })
	if own < 0 {
		return
	}
	nodes[own].Role = wire.RoleFollower
	if other := slices.IndexFunc(nodes, func(n wire.ClusterNode) bool { return n.Replica != uint8(self) && n.Status == wire.NodeHealthy }); other >= 0 {
		nodes[other].Role = wire.RoleLeader
	}
}
