package backend

import (
	"context"

	"galgo/internal/metadata/schema"
)

// Resizer changes the nodes of a cluster. See resize.Service. Its refusals are of type *galgo.Error.
type Resizer interface {
	Mover
	Nodes(ctx context.Context) NodeList
	Moves(ctx context.Context) MoveList
	// Upgrade raises the cluster as far towards a level as all nodes allow, and at least to schema.Level4.
	Upgrade(ctx context.Context, target schema.Level) error
	Remove(ctx context.Context, r NodeRemoval) error
	// Keep undoes a removal that has not ended.
	Keep(ctx context.Context, name string) error
	CheckStop(ctx context.Context, name string) (StopCheck, error)
	SetBalance(ctx context.Context, c BalanceChange) (Balance, error)
}

// NodeRemoval asks that the replicas of a node move away, and that the node then leaves the cluster.
type NodeRemoval struct {
	Name string `json:"name"`
	// Dead confirms that a node which does not respond will not return.
	Dead bool `json:"dead"`
	// FewerReplicas confirms that topics may get fewer replicas or zones.
	FewerReplicas bool `json:"fewer_replicas"`
}

// NodeList describes the nodes of a cluster. All protocols report it as JSON.
type NodeList struct {
	Level schema.Level `json:"level"`
	Nodes []ListedNode `json:"nodes"`
}

// ListedNode is a node with what it has just reported.
type ListedNode struct {
	ID           int    `json:"id"`
	Name         string `json:"name"`
	Zone         string `json:"zone,omitempty"`
	Address      string `json:"peer_address,omitempty"`
	State        string `json:"state"`
	Up           bool   `json:"up"`
	Voter        bool   `json:"voter"`    // of the metadata
	Replicas     int    `json:"replicas"` // of partitions
	ReplicaBytes uint64 `json:"replica_bytes"`
	Primaries    int    `json:"primaries"` // of partitions
	Used         uint64 `json:"disk_used_bytes"`
	Capacity     uint64 `json:"disk_bytes"`
	WaitsFor     string `json:"waits_for,omitempty"`
}

// MoveList has the groups that are changing their members, and then those that should.
type MoveList struct {
	Total int    `json:"total"` // Moves may have only the first.
	Moves []Move `json:"moves"`
	Balance
	BytesLeft uint64 `json:"bytes_left"` // of all moves that have begun
	Stalled   int    `json:"stalled"`
	// UnderReplicated counts the partitions with a member that is down or not caught up.
	UnderReplicated int `json:"under_replicated_partitions"`
}

// Balance is what the operator has decided about the moves of replicas.
type Balance struct {
	Paused    bool   `json:"paused"`
	RateLimit uint64 `json:"rate_limit"` // bytes per second of each node; 0 means none
}

// BalanceChange has the fields of Balance that should change.
type BalanceChange struct {
	Paused    *bool   `json:"paused"`
	RateLimit *uint64 `json:"rate_limit"`
}

// StopCheck says whether a node can stop without the loss of a quorum.
type StopCheck struct {
	CanStop bool          `json:"can_stop"`
	Total   int           `json:"total"` // Groups may have only the first.
	Groups  []GroupAtRisk `json:"groups"`
	Silent  []string      `json:"silent_nodes"` // the other nodes that have sent no report
}

// GroupAtRisk is a group that would have no quorum.
type GroupAtRisk struct {
	Group     uint64   `json:"group"`
	Topic     string   `json:"topic,omitempty"` // its full name, if the session may see it
	Partition uint32   `json:"partition"`
	Members   []string `json:"members"`
	Remaining []string `json:"remaining"` // the other members that are up and caught up
	Quorum    int      `json:"quorum"`
}

// The values of Move.State.
const (
	MoveWaiting   = "waiting" // It is needed, and has no targets yet.
	MovePlanned   = "planned" // The next round of the allocator begins it, unless that is paused.
	MoveRunning   = "running"
	MoveCancelled = "cancelled"
)

// Move is a change of the members of a group.
type Move struct {
	Group       uint64   `json:"group"`           // 0 is the metadata
	Topic       string   `json:"topic,omitempty"` // its full name, if the session may see it
	Partition   uint32   `json:"partition"`
	From        []string `json:"from"`
	To          []string `json:"to"` // empty in MoveWaiting
	State       string   `json:"state"`
	BytesLeft   uint64   `json:"bytes_left"` // of all new replicas
	Stalled     bool     `json:"stalled"`
	IdleSeconds uint64   `json:"idle_seconds"` // since its last progress
	Bytes       uint64   `json:"bytes"`
	Cause       string   `json:"cause"`
	WaitsFor    string   `json:"waits_for"`
}
