package client

import (
	"context"
	"errors"
	"time"

	"galgo"
)

// Delivery is a message that a worker has leased. It stays valid, but shares memory with the others of its response;
// [galgo.Record.Clone] keeps a record without them.
type Delivery struct {
	galgo.Record
	Attempt uint32        // 1 for the first delivery
	Lease   time.Duration // from the receive, and from each renewal
}

// ErrLeaseLost means that a lease has ended, as after a long pause or a seek, so that another worker may have the message.
var ErrLeaseLost = errors.New("client: the lease of the message has ended")

// Handler does the work for one message, and its result decides. nil accepts the message. An error or a panic releases it,
// with that text as the reason: it returns after the backoff of the queue, or is a dead letter after its last attempt. See
// also [Reject] and [ReleaseAfter].
//
// ctx ends when the handler returns, when StopTimeout is over, or with the [context.Cause] [ErrLeaseLost].
type Handler func(ctx context.Context, d *Delivery) error

// WorkerConfig configures [Queue.Work]. The zero value handles one message at a time until the context ends.
type WorkerConfig struct {
	// Concurrency is the most handlers that run at a time; 0 means 1.
	Concurrency int
	// Lease is how long the messages of a worker that has crashed wait; 0 means the setting of the queue. A handler may
	// take longer, because the worker renews.
	Lease time.Duration
	// Limit, unless it is 0, stops the worker after so many calls of the handler.
	Limit int
	// IdleTimeout, unless it is 0, stops the worker when it has had nothing to do for that long.
	IdleTimeout time.Duration
	// StopTimeout is how long running handlers may go on after the context of Work has ended, before theirs end too.
	// 0 means 30 s, and a negative value no time.
	StopTimeout time.Duration
	// OnError is called with what the worker rides out: an outage, a lost lease, or the panic of a handler with its stack.
	// Calls do not overlap. Without it, panics go to the default logger of log/slog.
	OnError func(error)
}

// verdict is an error of a handler that asks for more than a release.
type verdict struct {
	error
	reject bool
	delay  time.Duration
}

func (v *verdict) Unwrap() error { return v.error }

// Reject returns the result with which a [Handler] makes its message a dead letter at once. It may be wrapped.
func Reject(reason error) error {
	if reason == nil {
		reason = errors.New("rejected")
	}
	return &verdict{error: reason, reject: true}
}

// ReleaseAfter returns the result with which a [Handler] releases its message with a delay in place of the queue's backoff.
// The attempt counts. It may be wrapped.
func ReleaseAfter(delay time.Duration, reason error) error {
	if reason == nil {
		reason = errors.New("released")
	}
	return &verdict{error: reason, delay: delay}
}
