package broker

import (
	"context"
	"sync"
	"time"

	"galgo/internal/metadata"
)

// call is a question to the node whose answer the reader waits for. The lock decides between an answer and the
// end of the wait if they come at the same time.
type call[T any] struct {
	answer chan T // room for the one answer: done functions never wait

	mu        sync.Mutex
	abandoned bool
	late      func(T) // gets an answer that nobody waits for; may be nil
}

func newCall[T any](late func(T)) *call[T] {
	return &call[T]{answer: make(chan T, 1), late: late}
}

// done is what the node calls.
func (q *call[T]) done(v T) {
	q.mu.Lock()
	abandoned := q.abandoned
	if !abandoned {
		q.answer <- v
	}
	q.mu.Unlock()
	if abandoned && q.late != nil {
		q.late(v)
	}
}

// abandon ends the wait. It reports an answer that came in the last moment.
func (q *call[T]) abandon() (v T, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	select {
	case v = <-q.answer:
		return v, true
	default:
		q.abandoned = true
		return v, false
	}
}

// await waits for the node, at most until ReplyTimeout after the request has come, and no longer than the
// context. Answers that are queued leave first.
func await[T any](ctx context.Context, c *Conn, q *call[T]) (v T, ok bool) {
	select {
	case v = <-q.answer:
		return v, true
	default:
	}
	c.link.Flush()
	timeout := time.NewTimer(time.Until(c.begun.Add(c.broker.options.ReplyTimeout)))
	defer timeout.Stop()
	select {
	case v = <-q.answer:
		return v, true
	case <-timeout.C:
	case <-ctx.Done():
	}
	return q.abandon()
}

// Ask asks the node by a function that does not wait, as Send and StoreOffset, and waits for its answer. It reports false
// if none came in time: the outcome is open. late, if it is not nil, gets an answer that comes after that.
func Ask[T any](ctx context.Context, c *Conn, ask func(done func(T)), late func(T)) (answer T, ok bool) {
	q := newCall(late)
	ask(q.done)
	return await(ctx, c, q)
}

// Refresh waits until View holds what any node has acknowledged before.
func (c *Conn) Refresh(ctx context.Context) bool {
	q := newCall[bool](nil)
	c.broker.backend.Fresh(q.done)
	fresh, answered := await(ctx, c, q)
	return answered && fresh
}

// awaitShown waits for Backend.Shown.
func (c *Conn) awaitShown(ctx context.Context, group uint64) bool {
	q := newCall[bool](nil)
	c.broker.backend.Shown(group, q.done)
	shown, answered := await(ctx, c, q)
	return answered && shown
}

// propose asks the node for an operation of the metadata group. It reports false if no answer came in time: the
// outcome is open, and late gets it, if it comes.
func (c *Conn) propose(ctx context.Context, request metadata.Request, late func(metadata.Answer)) (metadata.Answer, bool) {
	q := newCall(late)
	c.broker.backend.Metadata(request, q.done)
	return await(ctx, c, q)
}

// sleep reports false if the context ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}
