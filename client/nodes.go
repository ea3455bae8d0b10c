package client

import (
	"cmp"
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

// UpgradeCluster raises a cluster or a single node to the highest level that the server knows. It cannot be undone.
// The upgrade enforces ACLs, and is refused if a user could lose access by that; see [Admin.UpgradeClusterWith].
func (a Admin) UpgradeCluster(ctx context.Context) error { return a.UpgradeClusterWith(ctx, Upgrade{}) }

// UpgradeClusterTo is [Admin.UpgradeCluster] up to a level. A level that is reached changes nothing. A server goes no
// further than the levels that it knows, so [Client.Level] tells the result.
func (a Admin) UpgradeClusterTo(ctx context.Context, level int) error {
	return a.UpgradeClusterWith(ctx, Upgrade{Level: level})
}

// UpgradeClusterWith is [Admin.UpgradeCluster] with options. [Admin.ACLReport] shows the access that would be lost.
func (a Admin) UpgradeClusterWith(ctx context.Context, u Upgrade) error {
	u.Level = cmp.Or(u.Level, adminapi.HighestLevel)
	return tell(ctx, a.c, "upgrade the cluster", adminapi.UpgradeCluster, adminapi.Upgrade(u))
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
