package backend

import (
	"context"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/schema"
)

// Resizer changes the nodes of a cluster. See resize.Service. Its refusals are of type *galgo.Error.
type Resizer interface {
	Mover
	Nodes(ctx context.Context) adminapi.NodeList
	Moves(ctx context.Context) adminapi.MoveList
	// UpgradeFully raises the cluster as far as all nodes allow, and at least to schema.Level4.
	UpgradeFully(ctx context.Context) error
	// Upgrade raises the cluster to a level, of schema.Level4 or more, or not at all.
	Upgrade(ctx context.Context, target schema.Level) error
	Remove(ctx context.Context, r adminapi.NodeRemoval) error
	// Keep undoes a removal that has not ended.
	Keep(ctx context.Context, name string) error
	CheckStop(ctx context.Context, name string) (adminapi.StopCheck, error)
	SetBalance(ctx context.Context, c adminapi.BalanceChange) (adminapi.Balance, error)
}
