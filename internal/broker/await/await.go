// Package await turns the callbacks of the backend into blocking calls with a timeout, and retries requests for clients
// that do not retry. It waits only through a clock.Clock, so the simulator can run everything that is built on it.
package await

import (
	"context"
	"sync"
	"time"

	"galgo"
	"galgo/internal/sys/clock"
)

// RetryTimeout is how long after the start of a request Retry gives up.
const RetryTimeout = 10 * time.Second

const (
	backoffMin = 5 * time.Millisecond
	backoffMax = 200 * time.Millisecond
)

// IsolationInterval is how often a request that waits checks whether the node has become isolated.
const IsolationInterval = 200 * time.Millisecond

// Flusher sends the responses that a connection has buffered.
type Flusher interface{ Flush() }

// Waiter holds the deadline of the request that a goroutine is serving. Only that goroutine may use it.
type Waiter struct {
	clock    clock.Clock
	timeout  time.Duration
	isolated func() bool
	output   Flusher
	begun    time.Time
	waits    *Stopwatch
}

// NewWaiter returns a waiter whose calls time out when the given duration has passed since Begin, or when the node
// is isolated. output, which may be nil, is flushed before each wait, so that a slow request does not delay the responses to
// earlier ones.
func NewWaiter(c clock.Clock, timeout time.Duration, isolated func() bool, output Flusher) Waiter {
	return Waiter{clock: c, timeout: timeout, isolated: isolated, output: output}
}

// Background returns a waiter with the same timeout, from now on, for another goroutine.
func (w *Waiter) Background() *Waiter {
	return &Waiter{clock: w.clock, timeout: w.timeout, isolated: w.isolated, begun: w.clock.Now()}
}

// Begin restarts the timeout, for a new request or for the next step of a long one.
func (w *Waiter) Begin() { w.begun = w.clock.Now() }

// Begun returns the time of the last Begin.
func (w *Waiter) Begun() time.Time { return w.begun }

// Expired reports whether the request has used up its time.
func (w *Waiter) Expired() bool { return w.clock.Now().Sub(w.begun) > w.timeout }

// Flush sends the buffered responses. Call it before any wait or slow computation that does not go through Call.
func (w *Waiter) Flush() {
	if w.output != nil {
		w.output.Flush()
	}
}

// Retry calls run, with exponential backoff, while it returns a retriable code. It gives up after RetryTimeout, when
// ctx ends, or when the node is isolated. run must be idempotent, for example by using the same request number each time.
//
// The result is CodeTransientNotAccepted only if no attempt had any effect. If one attempt had an unknown outcome, the
// result is CodeTransientNotCommitted, whatever the later attempts returned.
func (w *Waiter) Retry(ctx context.Context, run func() galgo.Code) galgo.Code {
	unknown := false
	var backoff clock.Backoff
	for {
		code := run()
		if !code.Retriable() {
			return code
		}
		unknown = unknown || code == galgo.CodeTransientNotCommitted
		pause := backoff.Next(backoffMin, backoffMax)
		if w.clock.Now().Sub(w.begun)+pause < RetryTimeout && !w.isolated() && w.sleep(ctx, pause) {
			continue
		}
		if unknown {
			return galgo.CodeTransientNotCommitted
		}
		return code
	}
}

func (w *Waiter) sleep(ctx context.Context, d time.Duration) bool {
	defer w.waits.Start().Stop()
	return clock.Sleep(ctx, w.clock, d)
}

// Call starts an asynchronous operation and waits for its result. It returns false if the request times out, ctx ends or
// the node is isolated first; the outcome is then unknown, and late, unless it is nil, gets the result when it arrives.
func Call[T any](ctx context.Context, w *Waiter, start func(done func(T)), late func(T)) (result T, ok bool) {
	return await(ctx, w, start, late, w.isolated)
}

// Local is Call for an operation that needs no other node, and so goes on while this one is isolated.
func Local[T any](ctx context.Context, w *Waiter, start func(done func(T))) (result T, ok bool) {
	return await(ctx, w, start, nil, func() bool { return false })
}

func await[T any](ctx context.Context, w *Waiter, start func(done func(T)), late func(T), hopeless func() bool) (result T, ok bool) {
	c := &call[T]{ready: make(chan struct{}), late: late}
	start(c.complete)
	select {
	case <-c.ready:
		return c.result, true
	default:
	}
	w.Flush()
	if w.wait(ctx, c.ready, hopeless) {
		return c.result, true
	}
	return c.abandon()
}

// wait reports whether the signal has arrived before the request had to end.
func (w *Waiter) wait(ctx context.Context, signal <-chan struct{}, hopeless func() bool) bool {
	defer w.waits.Start().Stop()
	for deadline := w.begun.Add(w.timeout); ; {
		next := w.clock.Now().Add(IsolationInterval)
		if !next.Before(deadline) {
			return w.clock.Wait(ctx, signal, deadline)
		}
		if arrived := w.clock.Wait(ctx, signal, next); arrived || ctx.Err() != nil || hopeless() {
			return arrived
		}
	}
}

// True is Call for an operation that reports success. A timeout counts as failure.
func True(ctx context.Context, w *Waiter, start func(done func(ok bool))) bool {
	ok, _ := Call(ctx, w, start, nil)
	return ok
}

// call hands a result either to the waiting goroutine or to late, never to both.
type call[T any] struct {
	ready  chan struct{} // closed when result is set
	result T
	late   func(T)

	mu        sync.Mutex
	abandoned bool
}

func (c *call[T]) complete(result T) {
	c.mu.Lock()
	abandoned := c.abandoned
	if !abandoned {
		c.result = result
		close(c.ready)
	}
	c.mu.Unlock()
	if abandoned && c.late != nil {
		c.late(result)
	}
}

// abandon ends the wait. It returns a result that arrived at the same time as the timeout.
func (c *call[T]) abandon() (result T, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case <-c.ready:
		return c.result, true
	default:
		c.abandoned = true
		return result, false
	}
}
