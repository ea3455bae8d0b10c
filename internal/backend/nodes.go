package backend

import (
	"context"

	"galgo/internal/metadata/schema"
)

// Resizer changes the nodes of a cluster. See resize.Service. Its refusals are of type *galgo.Error.
type Resizer interface {
	Nodes(ctx context.Context) NodeList
	Moves(ctx context.Context) MoveList
	// Upgrade raises the cluster to the level at which nodes can join and leave.
	Upgrade(ctx context.Context) error
	Remove(ctx context.Context, r NodeRemoval) error
	// Keep undoes a removal that has not ended.
	Keep(ctx context.Context, name string) error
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
	ID       int    `json:"id"`
	Name     string `json:"name"`
	Zone     string `json:"zone,omitempty"`
	Address  string `json:"peer_address,omitempty"`
	State    string `json:"state"`
	Up       bool   `json:"up"`
	Voter    bool   `json:"voter"`    // of the metadata
	Replicas int    `json:"replicas"` // of partitions
	Used     uint64 `json:"disk_used_bytes"`
	Capacity uint64 `json:"disk_bytes"`
	WaitsFor string `json:"waits_for,omitempty"`
}

// MoveList has the groups that are changing their members, and then those that should.
type MoveList struct {
	Total int    `json:"total"` // Moves may have only the first.
	Moves []Move `json:"moves"`
}

// Move is a change of the members of a group.
type Move struct {
	Group     uint64   `json:"group"`           // 0 is the metadata
	Topic     string   `json:"topic,omitempty"` // its full name, if the session may see it
	Partition uint32   `json:"partition"`
	From      []string `json:"from"`
	To        []string `json:"to"` // empty until the move has begun
	Bytes     uint64   `json:"bytes"`
	Cause     string   `json:"cause,omitempty"` // of a move that has not begun
	WaitsFor  string   `json:"waits_for"`
}
