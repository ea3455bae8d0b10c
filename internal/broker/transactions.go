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
	"galgo/internal/metadata/txn"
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
func TopicsOfTransaction(view *metadata.View, who schema.Actor, t *txn.Transaction) (topics []TransactionTopic) {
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
