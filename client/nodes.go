package client

import (
	"context"

	"galgo/internal/api/adminapi"
)

// Nodes lists the nodes of the cluster. It needs the permission read_servers, as do Moves and CheckStop. The other calls
// for nodes need manage_servers.
func (a Admin) Nodes(ctx context.Context) (NodeList, error) {
	return ask[NodeList](ctx, a.c, "list the nodes", adminapi.ListNodes, adminapi.None{})
}

// Moves lists the replicas that are moving, or should.
func (a Admin) Moves(ctx context.Context) (MoveList, error) {
	return ask[MoveList](ctx, a.c, "list the moves", adminapi.ListMoves, adminapi.None{})
}

// UpgradeCluster raises the cluster to level 4, from which nodes can join and leave. It cannot be undone.
func (a Admin) UpgradeCluster(ctx context.Context) error {
	return tell(ctx, a.c, "upgrade the cluster", adminapi.UpgradeCluster, adminapi.TargetLevel{})
}

// UpgradeClusterTo raises the cluster to a level, of 4 or more, if all its nodes allow that. A server goes no further than
// the levels that it knows, so [Client.Level] tells the result. From level 5 on it also raises a single node. It cannot be undone.
func (a Admin) UpgradeClusterTo(ctx context.Context, level int) error {
	return tell(ctx, a.c, "upgrade the cluster", adminapi.UpgradeCluster, adminapi.TargetLevel{Level: level})
}

// RemoveNode makes the replicas of a node move away, after which the node leaves the cluster. It does not wait for that.
func (a Admin) RemoveNode(ctx context.Context, r NodeRemoval) error {
	return tell(ctx, a.c, "remove the node", adminapi.RemoveNode, adminapi.NodeRemoval(r))
}

// KeepNode undoes a RemoveNode whose node has not left yet.
func (a Admin) KeepNode(ctx context.Context, name string) error {
	return tell(ctx, a.c, "keep the node", adminapi.KeepNode, adminapi.NamedNode{Name: name})
}

// CheckStop reports whether every consensus group would keep a quorum of members that are up and caught up without a node.
func (a Admin) CheckStop(ctx context.Context, name string) (StopCheck, error) {
	return ask[StopCheck](ctx, a.c, "check the node", adminapi.CheckStop, adminapi.NamedNode{Name: name})
}

// SetBalance pauses, resumes or throttles the moves of replicas.
func (a Admin) SetBalance(ctx context.Context, c BalanceChange) (Balance, error) {
	return ask[Balance](ctx, a.c, "change the balancing", adminapi.SetBalance, adminapi.BalanceChange(c))
}
