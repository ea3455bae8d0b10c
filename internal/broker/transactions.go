package broker

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker/transactions"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Transaction returns a request of a session about a transactional id. It has the timeout of the connection's request.
func Transaction(ctx context.Context, c *Conn, s *Session, id string) transactions.Call {
	return c.broker.transactions.NewCall(ctx, &c.waiter, s.Actor, id).From(c)
}

// AwaitTransactions is transactions.Service.Barrier for the request that the connection is serving.
func AwaitTransactions(ctx context.Context, c *Conn) bool {
	return c.broker.transactions.Barrier(ctx, &c.waiter)
}

// AwaitCommits is transactions.Service.AwaitCommits for the request that the connection is serving, with retries.
func AwaitCommits(ctx context.Context, c *Conn, group uint64) galgo.Code {
	return c.Retry(ctx, func() galgo.Code { return c.broker.transactions.AwaitCommits(ctx, &c.waiter, group) })
}

// AbortTransaction aborts the open transaction of an id for an operator; see transactions.Call.Abort.
func AbortTransaction(ctx context.Context, c *Conn, s *Session, id string, begun uint64) transactions.Refusal {
	refusal := Transaction(ctx, c, s, id).Abort(begun)
	c.Audit(s.Actor, "abort transaction", refusal.Code(), slog.String("transactional_id", fmt.Sprintf("%.255s", id)))
	return refusal
}

// TransactionTopic is a topic of a transaction.
type TransactionTopic struct {
	Entry
	Partitions []*metadata.Partition // by id
}

// TopicsOfTransaction returns the topics of a transaction that still exist and that a user may know of, by name.
func TopicsOfTransaction(view *metadata.View, who metadata.Actor, t *metadata.Transaction) (topics []TransactionTopic) {
	index := map[*metadata.Topic]int{}
	for _, group := range t.Partitions {
		p, ok := view.PartitionOf(group)
		if !ok {
			continue
		}
		topic, _ := view.TopicOf(p)
		if !view.MayDescribeTopic(who, topic) {
			continue
		}
		if _, listed := index[topic]; !listed {
			stream, _ := view.Stream(galgo.NumericID(p.Stream))
			index[topic], topics = len(topics), append(topics, TransactionTopic{Entry: Entry{Stream: stream, Topic: topic}})
		}
		topics[index[topic]].Partitions = append(topics[index[topic]].Partitions, p)
	}
	slices.SortFunc(topics, func(a, b TransactionTopic) int { return cmp.Compare(a.FullName(), b.FullName()) })
	return topics
}

// UnfinishedTransaction is a transaction that is open, or whose outcome has not reached all its partitions. All protocols
// report it as JSON.
type UnfinishedTransaction struct {
	ID      string   `json:"id"`
	Number  uint64   `json:"number"` // tells it from the other transactions of the id
	User    string   `json:"user"`   // empty if the user was deleted
	State   string   `json:"state"`  // open, committing or aborting
	BegunAt Time     `json:"begun_at"`
	Timeout uint32   `json:"timeout_ms"`
	Topics  []string `json:"topics"`
	// Groups has those whose offsets the transaction would commit. A member that takes over their partitions waits for it.
	Groups []string `json:"groups"`
	// Held counts the messages that readers wait for, in the partitions in which this is the oldest transaction.
	Held uint64 `json:"held_messages"`

	// HeldIn is the topic of the first of those partitions.
	HeldIn Entry `json:"-"`
}

// TransactionPage is a part of the unfinished transactions, oldest first.
type TransactionPage struct {
	Transactions []UnfinishedTransaction `json:"transactions"`
	Next         Cursor                  `json:"cursor,omitempty"`
}

// TransactionCursor returns the cursor after the transaction with a number.
func TransactionCursor(number uint64) Cursor { return Cursor(fmt.Sprintf("%016x", number)) }

// transactionRowSize is the estimated size of an UnfinishedTransaction in a response, in bytes.
const transactionRowSize = 1 << 10

// Transactions lists and aborts transactions for the user of a query.
type Transactions struct{ q *Query }

func TransactionsOf(q *Query) Transactions { return Transactions{q} }

// List returns the unfinished transactions whose ids the user may see.
func (x Transactions) List(r PageRequest) (TransactionPage, galgo.Code) {
	q, matches := x.q, r.matcher()
	visible := slices.DeleteFunc(slices.Collect(q.view.AllUnfinished()), func(t *metadata.Transaction) bool {
		return !matches(t.Name) || !q.view.MayDescribeTransactionalID(q.by.Actor, t.Name)
	})
	rows, next := pageOf(visible, func(t *metadata.Transaction) Cursor { return TransactionCursor(t.Begun) }, r)
	if !q.reserve(len(rows) * transactionRowSize) {
		return TransactionPage{}, galgo.CodeTransientNotAccepted
	}
	page := TransactionPage{Transactions: []UnfinishedTransaction{}, Next: next}
	for _, t := range rows {
		page.Transactions = append(page.Transactions, x.describe(t))
	}
	return page, galgo.CodeOK
}

func (x Transactions) describe(t *metadata.Transaction) UnfinishedTransaction {
	q := x.q
	row := UnfinishedTransaction{ID: t.Name, Number: t.Begun, State: "open", BegunAt: Time{time.UnixMicro(int64(t.BegunAt))}, Topics: []string{}}
	row.Groups = q.view.PendingGroups(t.Begun)
	if t.Committed {
		row.State = "committing"
	} else if t.Decided > 0 {
		row.State = "aborting"
	}
	// Below level 5 an id records its first user even after it has passed to another.
	isFormer := q.view.Level() < schema.Level5 && metadata.HasLostName(q.view, t.Owner, metadata.ACLWrite.On(metadata.ACLOnTransactionalID, t.Name))
	if u, ok := q.view.User(galgo.NumericID(t.Owner.User)); ok && u.Actor() == t.Owner && !isFormer {
		row.User = u.Name
	}
	if id := q.view.TransactionalID(t.Name); id != nil {
		row.Timeout = id.Timeout
	}
	for _, topic := range TopicsOfTransaction(q.view, q.by.Actor, t) {
		row.Topics = append(row.Topics, topic.FullName())
		for _, p := range topic.Partitions {
			if stats := q.partitionStats(p); stats.OldestOpen == t.Begun {
				row.Held, row.HeldIn = row.Held+stats.Beyond.Unstable, cmp.Or(row.HeldIn, topic.Entry)
			}
		}
	}
	return row
}

// Abort is AbortTransaction with a *galgo.Error. number is that of UnfinishedTransaction, or 0 for whichever is open.
func (x Transactions) Abort(id string, number uint64) error {
	switch refusal := AbortTransaction(x.q.ctx, x.q.conn, x.q.by, id, number); refusal {
	case 0:
		return nil
	case transactions.UnknownProducer, transactions.WrongState:
		return galgo.Errorf(refusal.Code(), "the id %q has no open transaction, or has gone on to another; galgo transaction list shows the open ones", id)
	case transactions.Unauthorized:
		return galgo.Errorf(refusal.Code(), "the transactional id %q is not the user's; aborting its transaction needs a Write ACL on it, or manage_topics for all streams", id)
	default:
		return galgo.Errorf(refusal.Code(), "%v", refusal)
	}
}

// TransactionLoad describes the transactions of the cluster, as this node knows them.
type TransactionLoad struct {
	IDs, Open, Ending int
	Oldest            time.Duration // of the unfinished ones
}

// TransactionLoad counts the ids and the unfinished transactions.
func (b *Broker) TransactionLoad() TransactionLoad {
	view := b.backend.View()
	load := TransactionLoad{IDs: view.CountTransactionalIDs()}
	for t := range view.AllUnfinished() {
		if load.Oldest = max(load.Oldest, b.clock.Now().Sub(time.UnixMicro(int64(t.BegunAt)))); t.Decided == 0 {
			load.Open++
		} else {
			load.Ending++
		}
	}
	return load
}
