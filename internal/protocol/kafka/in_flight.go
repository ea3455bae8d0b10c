package kafka

import (
	"sync"
	"time"
)

// inFlight holds the requests of a connection between its reader and its writer, in order. The writer sleeps until the first
// one is ready, so a Produce request wakes it once, however many batches it has.
type inFlight struct {
	mu          sync.Mutex
	changed     sync.Cond
	first, last *request
	count       int
	limit       int
	idle        bool // The writer waits in pop.
	closed      bool // No request follows.
	abandoned   bool // No request waits for the node any longer.

	// All requests share one timer, which is not stopped when they complete. So under load it is set once per timeout.
	timer *time.Timer
	due   time.Time // zero unless the timer is set
}

// flight is the part of a request that inFlight guards.
type flight struct {
	next      *request
	deadline  time.Time // for the replies of the node
	completed bool
	expired   bool
}

func (f *inFlight) init(limit int) { f.limit, f.changed.L = limit, &f.mu }

// push adds a request, and waits while the connection has too many. Unless the request is completed, it must have a deadline.
func (f *inFlight) push(r *request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.count >= f.limit {
		f.changed.Wait()
	}
	if f.count++; f.first == nil {
		f.first = r
	} else {
		f.last.flight.next = r
	}
	if f.last = r; !r.flight.completed {
		f.expireBy(r.flight.deadline)
	}
	f.wakeIfReady()
}

// complete notes that the node has given all replies to a request, which need not be pushed yet. Any goroutine may call it,
// and must not use the request afterwards.
func (f *inFlight) complete(r *request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r.flight.completed = true
	f.wakeIfReady()
}

// pop waits until the first request is ready, and removes it. Unless it is completed, the node may still reply to it. After
// close and the last request, r is nil.
func (f *inFlight) pop() (r *request, completed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.idle = true; !f.isReady(); {
		f.changed.Wait()
	}
	f.idle = false
	if r = f.first; r == nil {
		if f.timer != nil {
			f.timer.Stop()
		}
		return nil, false
	}
	if f.first, r.flight.next = r.flight.next, nil; f.first == nil {
		f.last = nil
	}
	f.count--
	f.changed.Broadcast() // The reader may wait for room.
	return r, r.flight.completed
}

// isIdle reports whether the writer has written all responses.
func (f *inFlight) isIdle() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.idle && f.first == nil
}

func (f *inFlight) isReady() bool {
	if f.first == nil {
		return f.closed
	}
	return f.first.flight.completed || f.first.flight.expired || f.abandoned
}

func (f *inFlight) wakeIfReady() {
	if f.isReady() {
		f.changed.Broadcast()
	}
}

func (f *inFlight) expireBy(deadline time.Time) {
	if !f.due.IsZero() && !deadline.Before(f.due) {
		return
	}
	if f.due = deadline; f.timer == nil {
		f.timer = time.AfterFunc(time.Until(deadline), f.expire)
	} else {
		f.timer.Reset(time.Until(deadline))
	}
}

func (f *inFlight) expire() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.due = time.Time{}
	for r, now := f.first, time.Now(); r != nil; r = r.flight.next {
		if r.flight.expired = !now.Before(r.flight.deadline); !r.flight.expired {
			f.expireBy(r.flight.deadline)
		}
	}
	f.wakeIfReady()
}

func (f *inFlight) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	f.wakeIfReady()
}

// isClosed reports whether the client has disconnected.
func (f *inFlight) isClosed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.closed
}

func (f *inFlight) abandon() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.abandoned = true
	f.wakeIfReady()
}
