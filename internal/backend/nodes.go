package backend

import (
	"context"

	"galgo/internal/api/adminapi"
)

// Resizer changes the nodes of a cluster. See resize.Service. Its refusals are of type *galgo.Error.
type Resizer interface {
	Mover
	Nodes(ctx context.Context) adminapi.NodeList
	Moves(ctx context.Context) adminapi.MoveList
	Remove(ctx context.Context, r adminapi.NodeRemoval) error
	// Keep undoes a removal that has not ended.
	Keep(ctx context.Context, name string) error
	CheckStop(ctx context.Context, name string) (adminapi.StopCheck, error)
	SetBalance(ctx context.Context, c adminapi.BalanceChange) (adminapi.Balance, error)
}
