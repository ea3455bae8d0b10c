package router

import (
	"sync"
	"time"

	"galgo/internal/clock"
	"galgo/internal/cluster/peer"
)

const (
	// checkInterval is how often a forwarded request checks whether its response can still be expected.
	checkInterval = 200 * time.Millisecond
	// formerPrimaryChecks is for how many checks a request that cannot be retried waits for a former primary
	// that still responds. After a step-down, that node learns the outcome from its successor.
	formerPrimaryChecks = 5
)

// forwarded is one transmission of a request to another node.
//
// A node that is cut off or paused keeps its connections for seconds, and one whose disk hangs keeps them for
// ever. So the wait for the response also ends when the group has another primary, or when this node is
// isolated. The response then counts as lost.
type forwarded[T any] struct {
	req *request[T]
	to  uint8

	mu       sync.Mutex
	over     bool
	timer    clock.Timer
	cancel   func()
	checks   int
	replaced int // checks at which the group had another primary
}

// forward sends the request to another node.
func (req *request[T]) forward(to uint8, attempt uint64) {
	f := &forwarded[T]{req: req, to: to}
	head, body := req.encode(attempt)
	cancel := req.router.peers.Call(to, req.channel, req.subject, head, body, func(response []byte, err error) {
		if f.end() {
			req.onResponse(response, err)
		}
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.over {
		f.cancel, f.timer = cancel, req.router.clock.AfterFunc(checkInterval, f.check)
	}
}

// end ends the wait, and reports whether the caller is the first to do so.
func (f *forwarded[T]) end() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	first := !f.over
	f.over = true
	if f.timer != nil {
		f.timer.Stop()
	}
	return first
}

// check gives up on the response, or schedules the next check.
func (f *forwarded[T]) check() {
	r := f.req.router
	r.Leader(f.req.group, func(leader uint8, known bool) {
		f.mu.Lock()
		f.checks++
		replaced := known && leader != f.to
		if replaced {
			f.replaced++
		}
		timedOut := time.Duration(f.checks)*checkInterval >= responseTimeout
		lost := r.connectivity.Isolated() || replaced && (f.req.idempotent || f.replaced > formerPrimaryChecks || !r.connectivity.Responsive(f.to))
		if !f.over && !timedOut && !lost {
			f.timer.Reset(checkInterval)
		}
		f.mu.Unlock()
		if !timedOut && !lost || !f.end() {
			return
		}
		f.cancel()
		if timedOut {
			f.req.failUnknown()
		} else {
			f.req.onResponse(nil, peer.ErrLost)
		}
	})
}
