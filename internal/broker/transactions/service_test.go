package transactions

import (
	"sync/atomic"
	"testing"
	"time"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// slowPartitions is a node whose partitions take no end until they are available.
type slowPartitions struct {
	*brokertest.Node
	available atomic.Bool
}

func (n *slowPartitions) Metadata(req metadata.Request, done func(metadata.Response)) {
	n.Post(func() {
		out := n.Apply(metadata.Input{Operation: req.Operation, Body: req.Body})
		done(metadata.Response{Outcome: metadata.OutcomeReply, Op: n.CommitOp(), Body: out.Body})
	})
}

func (n *slowPartitions) Write(_ partition.WriteHeader, _ partition.WriteBody, done func(partition.OffsetReply)) {
	reply := partition.OffsetReply{Code: galgo.CodeTransientNotAccepted}
	if n.available.Load() {
		reply.Code = galgo.CodeOK
	}
	n.Post(func() { done(reply) })
}

func newSlowPartitions(t *testing.T) (_ *slowPartitions, _ Call, partitions []uint64) {
	n := &slowPartitions{Node: brokertest.NewNode(t)}
	n.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	n.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 1})
	for p := range n.View().AllPartitions() {
		partitions = append(partitions, p.Group)
	}
	root, _ := n.View().User(galgo.NumericID(metadata.RootUser))
	waiter := await.NewWaiter(clock.System{}, time.Hour, func() bool { return false }, nil)
	waiter.Begin()
	return n, New(Config{Backend: n, Clock: clock.System{}, Random: func() uint64 { return 2 }}).NewCall(t.Context(), &waiter, root.Actor(), "a"), partitions
}

func TestTheNextTransactionOfAnEpochWaitsForTheLastEnd(t *testing.T) {
	n, c, partitions := newSlowPartitions(t)
	producer, _ := c.Init(txn.NoProducer, time.Hour)
	first, _ := c.Add(producer, partitions)
	connection := new(Connection)
	connection.Added(first.Begun)
	if _, refusal := c.End(producer, true, connection); refusal != 0 {
		t.Fatal(refusal)
	}
	if _, refusal := c.Add(producer, partitions); refusal != Busy {
		t.Fatalf("before the partition has the end: %q", refusal)
	}
	n.available.Store(true)
	next, refusal := c.Add(producer, partitions)
	for refusal == Busy {
		next, refusal = c.Add(producer, partitions)
	}
	if refusal != 0 || next.Begun <= first.Begun {
		t.Fatalf("after %+v: %+v, %q", first, next, refusal)
	}
}

// A primary may have served the commit and failed, so that no replica knows of it.
func TestAwaitCommitsWaitsOnlyForCommitsInItsPartition(t *testing.T) {
	n, c, partitions := newSlowPartitions(t)
	await := func(group uint64) galgo.Code { return c.service.AwaitCommits(t.Context(), c.waiter, group) }
	producer, _ := c.Init(txn.NoProducer, time.Hour)
	c.Add(producer, partitions)
	if code := await(partitions[0]); code != galgo.CodeOK {
		t.Fatalf("with an open transaction: %v", code)
	}
	c.End(producer, true, nil)
	if own, other := await(partitions[0]), await(partitions[0]+1); own != galgo.CodeTransientNotAccepted || other != galgo.CodeOK {
		t.Fatalf("before the partition has the end: %v, and in another partition: %v", own, other)
	}
	n.available.Store(true)
	if code := await(partitions[0]); code != galgo.CodeOK {
		t.Fatalf("when the partition takes the end: %v", code)
	}
}
