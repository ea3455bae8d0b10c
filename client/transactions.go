package client

import (
	"context"

	"galgo/internal/api/adminapi"
)

// Transactions lists the unfinished transactions, oldest first: the user's own, or all with the permission read_servers.
func (a Admin) Transactions(ctx context.Context) ([]Transaction, error) {
	r := adminapi.PageRequest{}
	all, err := pages(ctx, a.c, "list transactions", adminapi.ListTransactions, &r, &r)
	return all.Transactions, err
}

// AbortTransaction aborts a transaction that [Admin.Transactions] has returned, in all its partitions. It fails with
// [galgo.CodeResourceNotFound] if that has ended. The transaction of another user needs the permission manage_topics.
func (a Admin) AbortTransaction(ctx context.Context, t Transaction) error {
	return tell(ctx, a.c, "abort transaction", adminapi.AbortTransaction, adminapi.NamedTransaction{ID: t.ID, Number: t.Number})
}
