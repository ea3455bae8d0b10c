package adminapi

import "galgo/internal/api/permission"

// The calls about the nodes of a cluster.
var (
	ListNodes = define[None, NodeList](Call{
		Command: 9070, Name: "node.list", Needs: permission.ReadServers,
		Routes: []string{"GET /v1/nodes"}, Advice: seeNodes,
	})
	ListMoves = define[None, MoveList](Call{
		Command: 9071, Name: "cluster.moves", Needs: permission.ReadServers,
		Routes: []string{"GET /v1/cluster/moves"}, Advice: seeNodes,
	})
	UpgradeCluster = define[Upgrade, None](Call{
		Command: 9072, Name: "cluster.upgrade", Needs: permission.ManageServers,
		Routes: []string{"POST /v1/cluster/upgrade"}, Advice: "GET /v1/nodes shows the nodes, and GET /v1/acls/enforcement who would lose access",
	})
	RemoveNode = define[NodeRemoval, None](Call{
		Command: 9073, Name: "node.remove", Needs: permission.ManageServers,
		Routes: []string{"PUT /v1/nodes/{node}/removal"}, Advice: seeNodes,
	})
	KeepNode = define[NamedNode, None](Call{
		Command: 9074, Name: "node.keep", Needs: permission.ManageServers,
		Routes: []string{"DELETE /v1/nodes/{node}/removal"}, Advice: seeNodes,
	})
	CheckStop = define[NamedNode, StopCheck](Call{
		Command: 9075, Name: "node.can_stop", Needs: permission.ReadServers,
		Routes: []string{"GET /v1/nodes/{node}/can-stop"}, Advice: seeNodes,
	})
	SetBalance = define[BalanceChange, Balance](Call{
		Command: 9076, Name: "cluster.balance", Needs: permission.ManageServers,
		Routes: []string{"POST /v1/cluster/balance"}, Advice: "GET /v1/cluster/moves shows what applies",
	})
)

const seeNodes = "GET /v1/nodes shows the nodes and what they wait for"

// NamedNode is a request about one node.
type NamedNode struct {
	Name string `json:"name"`
}

// HighestLevel asks for the highest feature level that the server knows. Release 0.5.0 does not take 0 for that.
const HighestLevel = 255

// Upgrade asks to raise the feature level of the cluster.
//
//client:copy
type Upgrade struct {
	// Level is 0 for the highest. One that the cluster has reached changes nothing.
	Level int `json:"level,omitempty"`
	// AcceptLostAccess lets the upgrade go on although users lose what the report on ACLs lists.
	AcceptLostAccess bool `json:"accept_lost_access,omitempty"`
}

// NodeList describes the nodes of a cluster.
//
//client:copy
type NodeList struct {
	Level int          `json:"level"`
	Nodes []ListedNode `json:"nodes"`
	// Unnamed says that cluster.name is not set, so that a node which joins must not set it either.
	Unnamed bool `json:"unnamed,omitempty"`
}

// ListedNode is a node with what it has just reported.
//
//client:copy
type ListedNode struct {
	ID            int    `json:"id"`
	Name          string `json:"name"`
	Zone          string `json:"zone,omitempty"`
	PeerAddress   string `json:"peer_address,omitempty"`
	State         string `json:"state"` // joining, active or draining
	Up            bool   `json:"up"`
	Voter         bool   `json:"voter"`    // of the metadata
	Replicas      int    `json:"replicas"` // of partitions
	ReplicaBytes  uint64 `json:"replica_bytes"`
	Primaries     int    `json:"primaries"` // of partitions
	DiskUsedBytes uint64 `json:"disk_used_bytes"`
	DiskBytes     uint64 `json:"disk_bytes"` // 0 if it is unknown
	WaitsFor      string `json:"waits_for,omitempty"`
}

// NodeRemoval names a node to remove.
//
//client:copy
type NodeRemoval struct {
	Name string `json:"name"`
	// Dead confirms that a node which does not respond will not return.
	Dead bool `json:"dead"`
	// FewerReplicas confirms that topics may get fewer replicas or zones, as they do below three nodes.
	FewerReplicas bool `json:"fewer_replicas"`
}

// StopCheck says whether a node can stop without the loss of a quorum.
//
//client:copy
type StopCheck struct {
	CanStop bool          `json:"can_stop"`
	Total   int           `json:"total"` // Groups has the first 1000.
	Groups  []GroupAtRisk `json:"groups"`
	// Silent has the other nodes that do not respond, or run a release which does not report its replicas.
	Silent []string `json:"silent_nodes"`
	// Problems has those that the stop would make worse. One that is Unhealthy makes CanStop false.
	Problems []Problem `json:"problems,omitempty"`
}

// GroupAtRisk is a consensus group that would have no quorum.
//
//client:copy
type GroupAtRisk struct {
	Group     uint64   `json:"group"`           // 0 is the metadata
	Topic     string   `json:"topic,omitempty"` // its full name, if the caller may see it
	Partition uint32   `json:"partition"`
	Members   []string `json:"members"`
	Remaining []string `json:"remaining"` // the other members that are up and caught up
	Quorum    int      `json:"quorum"`
}

// Balance is what the operator has decided about the moves of replicas.
//
//client:copy
type Balance struct {
	Paused    bool   `json:"paused"`     // No move begins.
	RateLimit uint64 `json:"rate_limit"` // bytes per second that each node copies; 0 means no limit
}

// BalanceChange has the fields of Balance that should change.
//
//client:copy
type BalanceChange struct {
	Paused    *bool   `json:"paused,omitempty"`
	RateLimit *uint64 `json:"rate_limit,omitempty"`
}

// MoveList has the consensus groups that are changing their members, and then those that should.
//
//client:copy
type MoveList struct {
	Total int    `json:"total"` // Moves has the first 1000.
	Moves []Move `json:"moves"`
	Balance
	BytesLeft uint64 `json:"bytes_left"` // of all moves that have begun
	Stalled   int    `json:"stalled"`
	// UnderReplicated counts the partitions with a member that is down or not caught up.
	UnderReplicated int `json:"under_replicated_partitions"`
}

// Move is a change of the nodes that have a partition, or that vote on the metadata.
//
//client:copy
type Move struct {
	Group       uint64   `json:"group"`           // 0 is the metadata
	Topic       string   `json:"topic,omitempty"` // its full name, if the caller may see it
	Partition   uint32   `json:"partition"`
	From        []string `json:"from"`                           // The preferred primary is the first, also in To.
	To          []string `json:"to"`                             // empty while the state is waiting
	State       string   `json:"state"`                          // waiting, planned, running or cancelled
	BytesLeft   uint64   `json:"bytes_left"`                     // of all new replicas
	Stalled     bool     `json:"stalled"`                        // It has made no progress for 10 minutes.
	IdleSeconds uint64   `json:"idle_seconds"`                   // since its last progress
	Bytes       uint64   `json:"bytes"`                          // of one replica
	Cause       string   `json:"cause" client:"cause,omitempty"` // of a move that has not begun
	WaitsFor    string   `json:"waits_for"`
}

// The values of Move.State.
const (
	MoveWaiting   = "waiting" // It is needed, and has no targets yet.
	MovePlanned   = "planned" // The next round of the allocator begins it, unless that is paused.
	MoveRunning   = "running"
	MoveCancelled = "cancelled"
)
