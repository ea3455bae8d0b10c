package broker

import (
	"context"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// barrierTimeout keeps a partition without a quorum from holding up the client's other reads.
const barrierTimeout = 2 * time.Second

// Barrier makes the later reads of this node include what partitions have stored, such as the sends on a client's side
// connections. ok is false if a partition has not responded in time. Any permission on the topic is enough, but
// only a sender may wait for held batches, because that can lift a fence as a send does.
func (q *Query) Barrier(stream, topic galgo.Identifier, partitions []uint32, barrier partition.ReadBarrier) (ok bool, _ galgo.Code) {
	e, code := FindTopic(q.view, q.by, stream, topic)
	if code != galgo.CodeOK {
		return false, code
	}
	switch {
	case !barrier.AfterQueued:
	case !q.view.Allows(q.by.Actor, metadata.RuleSend, e.Topic.Stream, e.Topic.ID):
		return false, galgo.CodeUnauthorized
	case !q.conn.awaitHeldBatches(q.ctx, e.Topic):
		return false, galgo.CodeOK
	}
	return len(q.passBarriers(e.Topic, partitions, barrier)) == 0, galgo.CodeOK
}

// passBarriers runs a barrier in each partition, and returns those in which it has not succeeded in time.
func (q *Query) passBarriers(t *metadata.Topic, partitions []uint32, barrier partition.ReadBarrier) (failed []uint32) {
	var pending atomic.Int64
	b, passed, done := q.conn.broker, make([]atomic.Bool, len(partitions)), clock.NewSignal()
	pending.Store(int64(len(partitions)))
	for i, id := range partitions {
		finish := func(reply partition.OffsetReply) {
			passed[i].Store(reply.Code == galgo.CodeOK)
			if pending.Add(-1) == 0 {
				done.Notify()
			}
		}
		if p, ok := q.view.Partition(t, id); ok {
			b.backend.Write(partition.WriteHeader{Group: p.Group, User: q.by.Actor.User, Born: q.by.Actor.Born}, barrier, finish)
		} else {
			finish(partition.OffsetReply{})
		}
	}
	if pending.Load() > 0 {
		q.conn.waiter.Flush()
		b.clock.Wait(q.ctx, done, b.clock.Now().Add(barrierTimeout))
	}
	for i, id := range partitions {
		if !passed[i].Load() {
			failed = append(failed, id)
		}
	}
	return failed
}

// barrierRetryTime gives a barrier that has timed out a second try. Further ones are left to the caller's retry budget,
// because other requests of the connection may be waiting.
const barrierRetryTime = barrierTimeout * 5 / 4

// awaitBarriers returns the partitions whose barriers have failed in spite of retries.
func (q *Query) awaitBarriers(t *metadata.Topic, ends []uint64) (behind []uint32) {
	if t.Partitions < 2 { // No key can be misplaced.
		return nil
	}
	return q.retryBarriers(t, ends)
}

func (q *Query) retryBarriers(t *metadata.Topic, ends []uint64) (behind []uint32) {
	for p := range q.view.Partitions(t) {
		if cleared := int(p.ID) < len(ends) && ends[p.ID] == 0; !cleared {
			behind = append(behind, p.ID)
		}
	}
	retries, cancel := context.WithCancel(q.ctx)
	defer cancel()
	defer q.conn.broker.clock.AfterFunc(barrierRetryTime, cancel).Stop()
	q.conn.Retry(retries, func() galgo.Code {
		if behind = q.passBarriers(t, behind, partition.ReadBarrier{}); len(behind) > 0 {
			return galgo.CodeTransientNotAccepted
		}
		return galgo.CodeOK
	})
	return behind
}
