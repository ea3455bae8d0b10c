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

// Receiver is the client of a protocol that can make a LateCommit.
type Receiver interface {
	// IsBehind reports whether the client may have left, or has not taken its earlier responses. It does not wait.
	IsBehind() bool
	// HasClosed reports whether the client has closed at least its own direction. Any goroutine may call it.
	HasClosed() bool
}

// LateCommit is the auto-commit of a response that may not arrive. The protocol sends all but its end, calls it, and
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

func offsetOf(poll *backend.PollRequest) polledOffset {
	return polledOffset{poll.Group, poll.Kind, poll.Key}
}

func (e *earlyCommits) has(poll *backend.PollRequest, now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return now.Before(e.until[offsetOf(poll)])
}

func (e *earlyCommits) add(poll *backend.PollRequest, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.until == nil || len(e.until) >= earlyMax {
		e.until = map[polledOffset]time.Time{}
	}
	e.until[offsetOf(poll)] = now.Add(earlyFor)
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

// commitsLate is false for a small response to a client that keeps up. A second write would slow that down, and show nothing.
func (c *Consumer) commitsLate(to Receiver, poll *backend.PollRequest, m *fetch.Messages) bool {
	return to != nil && (m.Bytes >= lateCommitMin || to.IsBehind()) && !c.early.has(poll, c.cfg.Clock.Now())
}

// lateCommit commits unless the messages have gone to another poll or member meanwhile, or the deadline has passed, which
// may be zero. refusal says which results of the write withhold the response.
func (c *Consumer) lateCommit(who Caller, to Receiver, poll backend.PollRequest, m *fetch.Messages, deadline time.Time, refusal func(galgo.Code) galgo.Code) LateCommit {
	return func(ctx context.Context) galgo.Code {
		c, commit := c.restarted(), autoCommit{who: who, wanted: ctx, to: to, halfClosed: to.HasClosed(), deadline: deadline}
		if c.isOvertaken(ctx, &poll, m) || c.hasLost(&poll) || commit.isAbandoned(c.cfg.Clock.Now()) {
			return galgo.CodeTransientNotAccepted
		}
		code, reverted := commit.runOne(c, &poll, m)
		if reverted {
			return galgo.CodeTransientNotAccepted
		}
		if code = refusal(code); code != galgo.CodeOK && code != galgo.CodeConsumerGroupPartitionNotOwned {
			c.early.add(&poll, c.cfg.Clock.Now())
		}
		return code
	}
}

// room returns how many of the bytes that are left may follow the messages of the first partition. A large response that
// commits has only one: if some of several refused a LateCommit, it would repeat their messages or skip the others'.
func (f *fetching) room(left int) int {
	if !f.Commit || f.Receiver == nil {
		return left
	}
	return min(left, lateCommitMin-1-(f.bytes-left))
}

// lateCommit returns nil if the fetch commits first. Otherwise it leaves all partitions but the first to the next fetch.
func (f *fetching) lateCommit() LateCommit {
	i := slices.IndexFunc(f.sections, func(s Section) bool { return s.Messages != nil })
	m, poll := f.sections[i].Messages, &f.cursors[i].request
	if !f.c.commitsLate(f.Receiver, poll, m) {
		return nil
	}
	f.sections[i+1:].Release()
	var deadline time.Time
	if f.Cancel != nil { // A client that has merely cancelled still takes the response.
		deadline, _ = f.Cancel.Deadline()
	}
	return f.c.lateCommit(f.who, f.Receiver, *poll, m, deadline, refusalOf)
}

// hasLost reports whether the member no longer owns the partition of a poll.
func (c *Consumer) hasLost(poll *backend.PollRequest) bool {
	if poll.Kind != galgo.ConsumerGroup {
		return false
	}
	g, p := groupAt(c.cfg.Backend.View(), poll.Group, poll.Key)
	return g == nil || !g.Owns(poll.Member, p.ID)
}
