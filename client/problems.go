package client

import (
	"context"

	"galgo/internal/api/adminapi"
)

// Problems lists what is wrong with the cluster or the single node, the most urgent first. It needs the permission
// read_servers, and no quorum.
func (a Admin) Problems(ctx context.Context) ([]Problem, error) {
	return ask[[]Problem](ctx, a.c, "list the problems", adminapi.ListProblems, adminapi.None{})
}
