package client

import (
	"context"
	"time"

	"galgo/internal/protocol/iggy/wire"
)

// Transaction is a transaction that is open, or whose outcome has not reached all its partitions.
type Transaction struct {
	ID            string    `json:"id"`     // the transactional id
	Number        uint64    `json:"number"` // tells it from the other transactions of the id
	User          string    `json:"user"`
	State         string    `json:"state"` // open, committing or aborting
	BegunAt       time.Time `json:"begun_at"`
	TimeoutMillis uint32    `json:"timeout_ms"`
	Topics        []string  `json:"topics"`
	Groups        []string  `json:"groups"`        // whose offsets it would commit
	Held          uint64    `json:"held_messages"` // that readers wait for, in the partitions in which it is the oldest
}

// Transactions lists the unfinished transactions, oldest first: the user's own, or all with the permission read_servers.
func (a Admin) Transactions(ctx context.Context) ([]Transaction, error) {
	all, err := a.pages(ctx, "list transactions", wire.CommandListTransactions, pageRequest{})
	return all.Transactions, err
}

// AbortTransaction aborts a transaction that [Admin.Transactions] has returned, in all its partitions. It fails with
// [galgo.CodeResourceNotFound] if that has ended. The transaction of another user needs the permission manage_topics.
func (a Admin) AbortTransaction(ctx context.Context, t Transaction) error {
	_, err := explained[struct{}](ctx, a.c, "abort transaction", wire.CommandAbortTransaction, map[string]any{"id": t.ID, "number": t.Number}, retryAlways)
	return err
}
