package groups

import (
	"context"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/partition"
)

// autoCommit stores the offsets of one response. That takes a sync, or an election, and the client may give up meanwhile.
// Its offsets are then reverted. Committing after the response instead would repeat messages at another node or after a crash.
type autoCommit struct {
	who        Caller
	partitions []polledPartition

	wanted     context.Context // ends when the client gives up
	to         Receiver        // if it is nil, nothing is reverted
	halfClosed bool            // The client has taken bytes after it had closed, so that says nothing.
	deadline   time.Time       // after which the client drops the response; may be zero

	waiting []func() // guarded by runningCommits.mu
}

type polledPartition struct {
	poll     backend.PollRequest
	messages *fetch.Messages

	code     galgo.Code // of the commit
	reverted bool       // so the messages must not be delivered without another commit
}

func (a *autoCommit) isAbandoned(now time.Time) bool {
	return a.wanted.Err() != nil || !a.deadline.IsZero() && now.After(a.deadline) || !a.halfClosed && a.to.HasClosed()
}

// run sets the results in the partitions.
func (a *autoCommit) run(ctx context.Context, c *Consumer) {
	reverts := a.to != nil
	if reverts {
		ctx = context.WithoutCancel(ctx) // Only a commit whose op is known can be reverted.
		c.offsets.running.add(a)
		defer c.offsets.running.remove(a)
	}
	stored := c.writeAll(ctx, len(a.partitions), func(i int, done func(partition.OffsetReply)) {
		c.commitPolled(&a.who, &a.partitions[i].poll, a.partitions[i].messages, done)
	})
	for i := range stored {
		a.partitions[i].code = stored[i].Code
	}
	if reverts && a.isAbandoned(c.cfg.Clock.Now()) {
		a.revert(ctx, c.restarted(), stored)
	}
}

func (a *autoCommit) revert(ctx context.Context, c *Consumer, stored []partition.OffsetReply) {
	replies := c.writeAll(ctx, len(stored), func(i int, done func(partition.OffsetReply)) {
		if stored[i].Code != galgo.CodeOK {
			done(partition.OffsetReply{Code: galgo.CodeInvalidOffset})
			return
		}
		p := &a.partitions[i]
		revert := partition.RevertOffset{Kind: p.poll.Kind, Key: p.poll.Key, Op: stored[i].Op, OwnerEpoch: p.poll.OwnerEpoch}
		c.offsets.write(polledHeader(&a.who, &p.poll, p.messages), revert, done)
	})
	for i, r := range replies {
		a.partitions[i].reverted = r.Code == galgo.CodeOK // If the outcome is unknown, withholding the messages could skip them.
		if a.partitions[i].reverted && a.partitions[i].poll.Kind == galgo.ConsumerGroup {
			c.advancePurgedStart(a.partitions[i].poll.Group, a.partitions[i].poll.Key)
		}
	}
}

// runOne is run for the messages of one partition.
func (a *autoCommit) runOne(c *Consumer, poll *backend.PollRequest, m *fetch.Messages) (_ galgo.Code, reverted bool) {
	a.partitions = []polledPartition{{poll: *poll, messages: m}}
	a.run(a.wanted, c)
	return a.partitions[0].code, a.partitions[0].reverted
}

// writeAll starts n writes, and waits for them together. The code of one that has not ended in time is CodeTransientNotCommitted.
func (c *Consumer) writeAll(ctx context.Context, n int, start func(i int, done func(partition.OffsetReply))) []partition.OffsetReply {
	arrived := make([]atomic.Pointer[partition.OffsetReply], n)
	await.Call(ctx, c.waiter, func(done func(struct{})) {
		pending := new(atomic.Int64)
		finish := func() {
			if pending.Add(-1) == 0 {
				done(struct{}{})
			}
		}
		pending.Add(int64(1 + n))
		defer finish()
		for i := range n {
			start(i, func(r partition.OffsetReply) {
				arrived[i].Store(&r)
				finish()
			})
		}
	}, nil)
	replies := make([]partition.OffsetReply, n)
	for i := range replies {
		replies[i].Code = galgo.CodeTransientNotCommitted
		if r := arrived[i].Load(); r != nil {
			replies[i] = *r
		}
	}
	return replies
}
