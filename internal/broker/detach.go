package broker

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const (
	detachInflightMax = 16
	detachPendingMax  = 1 << 16
	detachBackoff     = 50 * time.Millisecond
)

// detacher notifies the metadata group of sessions that have lost their connection, so that other members of their
// consumer groups get their partitions. It retries each report until it is accepted.
type detacher struct {
	propose func(metadata.Request, func(metadata.Response))
	clock   clock.Clock
	log     *slog.Logger
	wake    clock.Signal

	mu       sync.Mutex
	queue    []detachRequest
	inflight int
	retryAt  time.Time // nothing is submitted before this time
	deadline time.Time // zero until stop
}

// detachRequest ends a session, by schema.OperationDetach or schema.OperationLogout.
type detachRequest struct {
	client    galgo.ClientID
	epoch     uint64
	user      uint32
	operation schema.Operation
}

// reset undoes stop, before the next run.
func (d *detacher) reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.deadline = time.Time{}
}

// add queues a request. A full queue drops its oldest request; the client table evicts that session eventually.
func (d *detacher) add(r detachRequest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.push(r)
	d.wake.Notify()
}

func (d *detacher) isBehind() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.queue) >= detachInflightMax
}

func (d *detacher) push(r detachRequest) {
	if len(d.queue) >= detachPendingMax {
		d.queue = d.queue[1:]
	}
	d.queue = append(d.queue, r)
}

// stop makes run return when all requests are accepted, or after grace.
func (d *detacher) stop(grace time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.deadline = d.clock.Now().Add(grace)
	d.wake.Notify()
}

func (r detachRequest) request() metadata.Request {
	return metadata.Request{Operation: r.operation, Client: r.client, Session: r.epoch, User: r.user}
}

// run submits the queued requests, a bounded number at a time, until stop.
func (d *detacher) run() {
	for {
		for _, r := range d.take() {
			d.propose(r.request(), func(a metadata.Response) { d.finish(r, isRetriable(a)) })
		}
		wakeAt, stopped := d.nextWake()
		if stopped {
			return
		}
		d.clock.Wait(context.Background(), d.wake, wakeAt)
	}
}

// take returns the requests that may be submitted now.
func (d *detacher) take() (requests []detachRequest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.clock.Now().Before(d.retryAt) {
		return nil
	}
	n := min(detachInflightMax-d.inflight, len(d.queue))
	requests, d.queue = d.queue[:n:n], d.queue[n:]
	if len(d.queue) == 0 {
		d.queue = nil
	}
	d.inflight, d.retryAt = d.inflight+n, time.Time{}
	return requests
}

func (d *detacher) finish(r detachRequest, retry bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.inflight--
	if retry {
		d.push(r)
		d.retryAt = d.clock.Now().Add(detachBackoff)
	}
	d.wake.Notify()
}

// nextWake returns when run has to wake without a signal; zero means never.
func (d *detacher) nextWake() (at time.Time, stopped bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	pending := len(d.queue) + d.inflight
	switch {
	case d.deadline.IsZero():
		return d.retryAt, false
	case pending == 0:
		return time.Time{}, true
	case !d.clock.Now().Before(d.deadline):
		d.log.Warn("the node stopped before closed sessions were detached; their consumer groups reassign their partitions later, without any action from you", "sessions", pending)
		return time.Time{}, true
	case d.retryAt.IsZero():
		return d.deadline, false
	}
	return d.retryAt, false
}

// isRetriable reports whether the same request may be accepted later.
func isRetriable(a metadata.Response) bool {
	return (a.Outcome == metadata.OutcomeResult || a.Outcome == metadata.OutcomeStatus) && a.Code.Retriable()
}
