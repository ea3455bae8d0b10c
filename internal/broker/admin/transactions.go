package admin

import (
	"cmp"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/transactions"
	"galgo/internal/metadata/txn"
)

// transactionCursor returns the cursor after the transaction with a number.
func transactionCursor(number uint64) adminapi.Cursor {
	return adminapi.Cursor(fmt.Sprintf("%016x", number))
}

// transactionRowSize is the estimated size of a Transaction in a response, in bytes.
const transactionRowSize = 1 << 10

// ListTransactions returns the unfinished transactions whose ids the user may see.
func (c Caller) ListTransactions(r adminapi.PageRequest) (adminapi.TransactionPage, galgo.Code) {
	matches := r.Matcher()
	visible := slices.DeleteFunc(slices.Collect(c.View().AllUnfinished()), func(t *txn.Transaction) bool {
		return !matches(t.Name) || !c.View().MayDescribeTransactionalID(c.Session().Actor, t.Name)
	})
	rows, next := adminapi.PageOf(visible, func(t *txn.Transaction) adminapi.Cursor { return transactionCursor(t.Begun) }, r)
	if !c.Reserve(len(rows) * transactionRowSize) {
		return adminapi.TransactionPage{}, galgo.CodeTransientNotAccepted
	}
	page := adminapi.TransactionPage{Transactions: []adminapi.Transaction{}, Next: next}
	for _, t := range rows {
		page.Transactions = append(page.Transactions, c.describeTransaction(t))
	}
	return page, galgo.CodeOK
}

func (c Caller) describeTransaction(t *txn.Transaction) adminapi.Transaction {
	row := adminapi.Transaction{ID: t.Name, Number: t.Begun, State: "open", BegunAt: adminapi.TimeOf(t.BegunAt), Topics: []string{}}
	row.Groups = c.View().PendingGroups(t.Begun)
	if t.Committed {
		row.State = "committing"
	} else if t.Decided > 0 {
		row.State = "aborting"
	}
	if u, ok := c.View().User(galgo.NumericID(t.Owner.User)); ok && u.Actor() == t.Owner {
		row.User = u.Name
	}
	if id := c.View().TransactionalID(t.Name); id != nil {
		row.TimeoutMillis = id.Timeout
	}
	for _, topic := range broker.TopicsOfTransaction(c.View(), c.Session().Actor, t) {
		row.Topics = append(row.Topics, topic.FullName())
		for _, p := range topic.Partitions {
			if stats := c.StatsOf(p); stats.OldestOpen == t.Begun {
				row.Held, row.HeldIn = row.Held+stats.Beyond.Unstable, cmp.Or(row.HeldIn, topic.TopicName())
			}
		}
	}
	return row
}

// abortTransaction is broker.AbortTransaction with a *galgo.Error.
func (c Caller) abortTransaction(t adminapi.NamedTransaction) error {
	switch refusal := broker.AbortTransaction(c.Context(), c.Conn(), c.Session(), t.ID, t.Number); refusal {
	case 0:
		return nil
	case transactions.UnknownProducer, transactions.WrongState:
		return galgo.Errorf(refusal.Code(), "the id %q has no open transaction, or has gone on to another; galgo transaction list shows the open ones", t.ID)
	case transactions.Unauthorized:
		return galgo.Errorf(refusal.Code(), "the transactional id %q is not the user's; aborting its transaction needs a Write ACL on it, or manage_topics for all streams", t.ID)
	default:
		return galgo.Errorf(refusal.Code(), "%v", refusal)
	}
}

// AbortNumbered aborts a transaction that the caller may see.
func (c Caller) AbortNumbered(number uint64) error {
	page, code := c.ListTransactions(adminapi.PageRequest{After: transactionCursor(number - 1), Limit: 1})
	if code != galgo.CodeOK {
		return broker.ErrorOf(code)
	}
	if len(page.Transactions) == 0 || page.Transactions[0].Number != number {
		return galgo.Errorf(galgo.CodeResourceNotFound, "transaction %d has ended, or belongs to another user", number)
	}
	return c.abortTransaction(adminapi.NamedTransaction{ID: page.Transactions[0].ID, Number: number})
}
