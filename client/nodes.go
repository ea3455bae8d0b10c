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
	ReplicaBytes  uint64 `json:"replica_bytes"`
	Primaries     int    `json:"primaries"` // of partitions
	DiskUsedBytes uint64 `json:"disk_used_bytes"`
	DiskBytes     uint64 `json:"disk_bytes"` // 0 if it is unknown
	WaitsFor      string `json:"waits_for,omitempty"`
}

// MoveList has the consensus groups that are changing their members, and then those that should.
type MoveList struct {
	Total int    `json:"total"` // Moves has the first 1000.
	Moves []Move `json:"moves"`
	Balance
	BytesLeft uint64 `json:"bytes_left"` // of all moves that have begun
	Stalled   int    `json:"stalled"`
	// UnderReplicated counts the partitions with a member that is down or not caught up.
	UnderReplicated int `json:"under_replicated_partitions"`
}

// Balance is what the operator has decided about the moves of replicas.
type Balance struct {
	Paused    bool   `json:"paused"`     // No move begins.
	RateLimit uint64 `json:"rate_limit"` // bytes per second that each node copies; 0 means no limit
}

// BalanceChange has the fields of Balance that should change.
type BalanceChange struct {
	Paused    *bool   `json:"paused,omitempty"`
	RateLimit *uint64 `json:"rate_limit,omitempty"`
}

// StopCheck says whether a node can stop without the loss of a quorum.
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
type GroupAtRisk struct {
	Group     uint64   `json:"group"`           // 0 is the metadata
	Topic     string   `json:"topic,omitempty"` // its full name, if the caller may see it
	Partition uint32   `json:"partition"`
	Members   []string `json:"members"`
	Remaining []string `json:"remaining"` // the other members that are up and caught up
	Quorum    int      `json:"quorum"`
}

// Move is a change of the nodes that have a partition, or that vote on the metadata.
type Move struct {
	Group       uint64   `json:"group"`           // 0 is the metadata
	Topic       string   `json:"topic,omitempty"` // its full name, if the caller may see it
	Partition   uint32   `json:"partition"`
	From        []string `json:"from"`            // The preferred primary is the first, also in To.
	To          []string `json:"to"`              // empty while the state is waiting
	State       string   `json:"state"`           // waiting, planned, running or cancelled
	BytesLeft   uint64   `json:"bytes_left"`      // of all new replicas
	Stalled     bool     `json:"stalled"`         // It has made no progress for 10 minutes.
	IdleSeconds uint64   `json:"idle_seconds"`    // since its last progress
	Bytes       uint64   `json:"bytes"`           // of one replica
	Cause       string   `json:"cause,omitempty"` // of a move that has not begun
	WaitsFor    string   `json:"waits_for"`
}

// NodeRemoval names a node to remove.
type NodeRemoval struct {
	Name string `json:"name"`
	// Dead confirms that a node which does not respond will not return.
	Dead bool `json:"dead"`
	// FewerReplicas confirms that topics may get fewer replicas or zones, as they do below three nodes.
	FewerReplicas bool `json:"fewer_replicas"`
}

// Nodes lists the nodes of the cluster. It needs the permission read_servers, as do Moves and CheckStop. The other calls
// for nodes need manage_servers.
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

// UpgradeClusterTo raises the cluster to a level, of 4 or more, if all its nodes allow that. A server goes no further than
// the levels that it knows, so [Client.Level] tells the result. From level 5 on it also raises a single node. It cannot be undone.
func (a Admin) UpgradeClusterTo(ctx context.Context, level int) error {
	_, err := explained[struct{}](ctx, a.c, "upgrade the cluster", wire.CommandUpgradeCluster, map[string]int{"level": level}, retryAlways)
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

// CheckStop reports whether every consensus group would keep a quorum of members that are up and caught up without a node.
func (a Admin) CheckStop(ctx context.Context, name string) (StopCheck, error) {
	return explained[StopCheck](ctx, a.c, "check the node", wire.CommandCheckStop, map[string]string{"name": name}, retryAlways)
}

// SetBalance pauses, resumes or throttles the moves of replicas.
func (a Admin) SetBalance(ctx context.Context, c BalanceChange) (Balance, error) {
	return explained[Balance](ctx, a.c, "change the balancing", wire.CommandSetBalance, c, retryAlways)
}
