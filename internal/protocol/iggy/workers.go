package iggy

import (
	"context"
	"sync"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/protocol/iggy/framed"
)

const (
	// readsMax limits the requests of a connection that build a response at a time. With the limit on its queue of
	// responses, it bounds the memory that a client can hold by not reading.
	readsMax = 8
	// pollsMax limits the polls of a connection, as the protocol does.
	pollsMax = 256
)

// workers runs requests of a connection concurrently, so that a poll that waits holds up nothing.
// Only the reading goroutine starts and cancels requests.
type workers struct {
	conn       *conn
	reads      chan struct{} // holds a token for each request that builds a response
	lastChange chan struct{} // closed when the last change has been served; used only by the reading goroutine

	mu      sync.Mutex
	running int
	polls   map[*poll]struct{} // the part of the running requests that can be cancelled
	free    []*broker.Conn     // the newest last, since it may have read ahead for the next poll
}

type poll struct {
	number uint64
	cancel context.CancelFunc
}

type handler func(context.Context, *request)

func newWorkers(c *conn) *workers {
	c.out.concurrent.Store(true)
	return &workers{conn: c, reads: make(chan struct{}, readsMax), polls: map[*poll]struct{}{}}
}

func (w *workers) idle() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.running == 0
}

// available reports whether another request may start. Polls do not count, or those that wait would keep their own
// cancellation from being read.
func (w *workers) available() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.running-len(w.polls) < w.conn.server.options.InflightSends
}

// run serves a request on another goroutine, once this node has the metadata that the client has seen.
func (w *workers) run(ctx context.Context, r *request, serve handler) { w.start(ctx, r, nil, serve) }

// runInOrder is run for a change. The client table would take a change that a later one has overtaken for a retry.
func (w *workers) runInOrder(ctx context.Context, r *request, serve handler) {
	previous, done := w.lastChange, make(chan struct{})
	w.lastChange, r.Context.MetadataOp = done, 0 // The primary checks a change, so this node need not be current.
	w.run(ctx, r, func(ctx context.Context, r *request) {
		defer close(done)
		if previous != nil {
			<-previous
		}
		serve(ctx, r)
	})
}

// runRead is run for a request whose response may be long.
func (w *workers) runRead(ctx context.Context, r *request, serve handler) {
	w.run(ctx, r, func(ctx context.Context, r *request) {
		if w.beginRead(ctx) {
			defer w.endRead()
			serve(ctx, r)
		}
	})
}

// runPoll is runRead for a poll that may wait. serve completes the fetch that it gets.
func (w *workers) runPoll(ctx context.Context, r *request, serve func(context.Context, *request, *groups.Fetch)) {
	w.mu.Lock()
	full := len(w.polls) >= pollsMax
	w.mu.Unlock()
	if full {
		w.conn.server.broker.Limits().Refused(groups.LimitWaitingPollsPerSession)
		w.conn.refuse(r, galgo.CodeDeferredPollCapacityExceeded)
		return
	}
	wanted, cancel := context.WithCancel(ctx)
	framed.OnAbandon(w.conn.socket, cancel)
	w.start(ctx, r, &poll{r.Request, cancel}, func(ctx context.Context, r *request) {
		reading := false
		endRead := func() {
			if reading {
				w.endRead()
			}
			reading = false
		}
		defer endRead()
		serve(ctx, r, &groups.Fetch{Cancel: wanted, AfterEmptyRead: endRead, BeforeRead: func() bool {
			reading = w.beginRead(wanted)
			return reading
		}})
	})
}

func (w *workers) start(ctx context.Context, from *request, p *poll, serve handler) {
	c, r := w.conn, new(*from) // The reading goroutine goes on using its copy.
	from.async, from.charge = true, 0
	r.worker = w.take(p)
	c.running.Go(func() {
		r.worker.Begin()
		begun := r.worker.Begun()
		if r.worker.Reach(ctx, r.Context.MetadataOp) {
			serve(ctx, r)
		} else {
			c.refuse(r, galgo.CodeTransientNotAccepted)
		}
		c.Served(broker.Served{Kind: r.kind(), Begun: begun, Code: r.code})
		c.Release(r.charge)
		w.put(r.worker, p)
		c.notify()
		c.out.flush()
	})
}

func (w *workers) take(p *poll) (worker *broker.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running++
	if p != nil {
		w.polls[p] = struct{}{}
	}
	if len(w.free) == 0 {
		return w.conn.Fork("")
	}
	worker, w.free = w.free[len(w.free)-1], w.free[:len(w.free)-1]
	return worker
}

func (w *workers) put(worker *broker.Conn, p *poll) {
	if p != nil {
		p.cancel()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running--
	delete(w.polls, p)
	if len(w.free) == readsMax {
		w.free = append(w.free[:0], w.free[1:]...)
	}
	w.free = append(w.free, worker)
}

// cancel ends the wait of the poll with a request number. The poll still gets its reply.
func (w *workers) cancel(number uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range w.polls {
		if p.number == number {
			p.cancel()
		}
	}
}

func (w *workers) cancelAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range w.polls {
		p.cancel()
	}
}

// beginRead waits until a response may be built. It returns false if ctx ends first.
func (w *workers) beginRead(ctx context.Context) bool {
	select {
	case w.reads <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	if !w.conn.out.awaitBacklog(ctx, w.conn.server.options.ReplyQueueBytes) {
		w.endRead()
		return false
	}
	return true
}

func (w *workers) endRead() { <-w.reads }
