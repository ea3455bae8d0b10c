package groups

import (
	"context"
	"slices"
	"sync"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/partition"
)

// lateCommitMin is the size of the messages from which a write of them shows whether the client reads. Less fits into
// the buffers of a socket.
const lateCommitMin = 256 << 10

// LateCommit is the auto-commit of a large response. The protocol writes all but the end of the response, calls it, and
// writes the end only after CodeOK. So a client that does not read skips nothing, and one that has the whole response
// finds the offset stored. Any goroutine may call it, while the Consumer is idle and the messages are not released.
type LateCommit func(context.Context) galgo.Code

// A refused LateCommit can only break the response off. For earlyFor after a refusal that would recur, the consumer's
// commits come before the response again, which can name the cause.
const (
	earlyFor = time.Minute
	earlyMax = 1 << 14 // consumers
)

type earlyCommits struct {
	mu    sync.Mutex
	until map[polledOffset]time.Time
}

type polledOffset struct {
	partition uint64
	kind      galgo.ConsumerKind
	key       uint32
}

func (e *earlyCommits) has(poll *backend.PollRequest, now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return now.Before(e.until[polledOffset{poll.Group, poll.Kind, poll.Key}])
}

func (e *earlyCommits) add(poll *backend.PollRequest, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.until == nil || len(e.until) >= earlyMax {
		e.until = map[polledOffset]time.Time{}
	}
	e.until[polledOffset{poll.Group, poll.Kind, poll.Key}] = now.Add(earlyFor)
}

// restarted returns a copy with a timeout of its own, because the write may have used up that of the request.
func (c *Consumer) restarted() *Consumer {
	waiter := await.NewWaiter(c.cfg.Clock, c.cfg.Timeout, c.cfg.Isolated, nil)
	waiter.Begin()
	return &Consumer{cfg: c.cfg, offsets: c.offsets, claims: c.claims, early: c.early, waiter: &waiter}
}

// isOvertaken reports whether another poll of the consumer has got the messages while these were being written.
func (c *Consumer) isOvertaken(ctx context.Context, poll *backend.PollRequest, m *fetch.Messages) bool {
	if poll.Strategy.Kind != galgo.PollNext {
		return false
	}
	r := c.awaitOffset(ctx, func(done func(partition.OffsetReply)) { c.offsets.read(poll.Group, poll.Kind, poll.Key, done) })
	overtaken := r.Code == galgo.CodeOK && r.Found && r.Stored >= m.First
	if overtaken {
		c.early.add(poll, c.cfg.Clock.Now())
	}
	return overtaken
}

func (c *Consumer) lateCommit(who Caller, poll backend.PollRequest, m *fetch.Messages) LateCommit {
	return func(ctx context.Context) galgo.Code {
		c := c.restarted()
		if c.isOvertaken(ctx, &poll, m) || ctx.Err() != nil {
			return galgo.CodeTransientNotAccepted
		}
		code := c.autoCommit(ctx, &who, &poll, m)
		if code == galgo.CodeTooManyConsumerOffsets {
			c.early.add(&poll, c.cfg.Clock.Now())
		}
		return code
	}
}

// room returns how many of the bytes that are left may follow the messages of the first partition. A large response that
// commits has only one: if some of several refused a LateCommit, it would repeat their messages or skip the others'.
func (f *fetching) room(left int) int {
	if !f.Commit || !f.MayCommitLate {
		return left
	}
	return min(left, lateCommitMin-1-(f.bytes-left))
}

// lateCommit returns nil unless the response is large, and may commit late.
func (f *fetching) lateCommit() LateCommit {
	i := slices.IndexFunc(f.sections, func(s Section) bool { return s.Messages != nil })
	m, poll := f.sections[i].Messages, &f.cursors[i].request
	if !f.MayCommitLate || m.Bytes < lateCommitMin || f.c.early.has(poll, f.c.cfg.Clock.Now()) {
		return nil
	}
	return func(ctx context.Context) galgo.Code {
		f.c = f.c.restarted()
		if f.c.isOvertaken(ctx, poll, m) || f.hasLost(poll) || ctx.Err() != nil || f.isOverdue() {
			return galgo.CodeTransientNotAccepted
		}
		code := refusalOf(galgo.Code(f.storeAll(ctx)[i].Load()))
		if code != galgo.CodeOK {
			f.c.early.add(poll, f.c.cfg.Clock.Now())
		}
		return code
	}
}

// hasLost reports whether the member no longer owns the partition of a poll.
func (f *fetching) hasLost(poll *backend.PollRequest) bool {
	if poll.Kind != galgo.ConsumerGroup {
		return false
	}
	g, p := groupAt(f.c.cfg.Backend.View(), poll.Group, poll.Key)
	return g == nil || !g.Owns(poll.Member, p.ID)
}

// isOverdue reports whether the client has given up. One that has merely cancelled still takes the response.
func (f *fetching) isOverdue() bool {
	if f.Cancel == nil {
		return false
	}
	deadline, ok := f.Cancel.Deadline()
	return ok && f.c.cfg.Clock.Now().After(deadline)
}
