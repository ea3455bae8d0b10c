package client

import (
	"context"

	"galgo/internal/protocol/iggy/wire"
)

// NodeList describes the nodes of a cluster.
type NodeList struct {
	Level int          `json:"level"` // Nodes can join and leave from level 4 on.
	Nodes []ListedNode `json:"nodes"`
}

// ListedNode is a node with what it has just reported.
type ListedNode struct {
	ID            int    `json:"id"`
	Name          string `json:"name"`
	Zone          string `json:"zone,omitempty"`
	PeerAddress   string `json:"peer_address,omitempty"`
	State         string `json:"state"` // joining, active or draining
	Up            bool   `json:"up"`
	Voter         bool   `json:"voter"`    // of the metadata
	Replicas      int    `json:"replicas"` // of partitions
	DiskUsedBytes uint64 `json:"disk_used_bytes"`
	DiskBytes     uint64 `json:"disk_bytes"` // 0 if it is unknown
	WaitsFor      string `json:"waits_for,omitempty"`
}

// MoveList has the consensus groups that are changing their members, and then those that should.
type MoveList struct {
	Total int    `json:"total"` // Moves has the first 1000.
	Moves []Move `json:"moves"`
}

// Move is a change of the nodes that have a partition, or that vote on the metadata.
type Move struct {
	Group     uint64   `json:"group"`           // 0 is the metadata
	Topic     string   `json:"topic,omitempty"` // its full name, if the caller may see it
	Partition uint32   `json:"partition"`
	From      []string `json:"from"`
	To        []string `json:"to"`              // empty until the move has begun
	Bytes     uint64   `json:"bytes"`           // of one replica
	Cause     string   `json:"cause,omitempty"` // of a move that has not begun
	WaitsFor  string   `json:"waits_for"`
}

// NodeRemoval names a node to remove.
type NodeRemoval struct {
	Name string `json:"name"`
	// Dead confirms that a node which does not respond will not return.
	Dead bool `json:"dead"`
	// FewerReplicas confirms that topics may get fewer replicas or zones, as they do below three nodes.
	FewerReplicas bool `json:"fewer_replicas"`
}

// Nodes lists the nodes of the cluster. It needs the permission read_servers, as does Moves. The other calls for nodes
// need manage_servers.
func (a Admin) Nodes(ctx context.Context) (NodeList, error) {
	return explained[NodeList](ctx, a.c, "list the nodes", wire.CommandListNodes, struct{}{}, retryAlways)
}

// Moves lists the replicas that are moving, or should.
func (a Admin) Moves(ctx context.Context) (MoveList, error) {
	return explained[MoveList](ctx, a.c, "list the moves", wire.CommandListMoves, struct{}{}, retryAlways)
}

// UpgradeCluster raises the cluster to level 4, from which nodes can join and leave. It cannot be undone.
func (a Admin) UpgradeCluster(ctx context.Context) error {
	_, err := explained[struct{}](ctx, a.c, "upgrade the cluster", wire.CommandUpgradeCluster, struct{}{}, retryAlways)
	return err
}

// RemoveNode makes the replicas of a node move away, after which the node leaves the cluster. It does not wait for that.
func (a Admin) RemoveNode(ctx context.Context, r NodeRemoval) error {
	_, err := explained[struct{}](ctx, a.c, "remove the node", wire.CommandRemoveNode, r, retryAlways)
	return err
}

// KeepNode undoes a RemoveNode whose node has not left yet.
func (a Admin) KeepNode(ctx context.Context, name string) error {
	_, err := explained[struct{}](ctx, a.c, "keep the node", wire.CommandKeepNode, map[string]string{"name": name}, retryAlways)
	return err
}
