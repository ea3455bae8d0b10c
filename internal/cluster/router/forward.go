package router

import (
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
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
	to  membership.NodeID

	mu       sync.Mutex
	over     bool
	timer    clock.Timer
	cancel   func()
	checks   int
	replaced atomic.Int32 // checks at which the group had another primary
}

// forward sends the request to another node.
func (req *request[T]) forward(to membership.NodeID, attempt uint64) {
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

// check gives up on the response if it is overdue or can no longer be expected.
func (f *forwarded[T]) check() {
	r := f.req.router
	f.mu.Lock()
	f.checks++
	timedOut := time.Duration(f.checks)*checkInterval >= responseTimeout
	if !f.over {
		f.timer.Reset(checkInterval)
	}
	f.mu.Unlock()
	switch {
	case timedOut && f.giveUp():
		f.req.failUnknown()
	case r.connectivity.Isolated():
		f.lose()
	default:
		f.req.queue.recentLeader(f.leaderIs)
	}
}

func (f *forwarded[T]) leaderIs(leader membership.NodeID, known bool) {
	if !known || leader == f.to {
		return
	}
	if f.req.idempotent || f.replaced.Add(1) > formerPrimaryChecks || !f.req.router.connectivity.Responsive(f.to) {
		f.lose()
	}
}

// lose ends the request as a broken connection does.
func (f *forwarded[T]) lose() {
	if f.giveUp() {
		f.req.onResponse(nil, peer.ErrLost)
	}
}

// giveUp is end for a caller that has no response.
func (f *forwarded[T]) giveUp() bool {
	first := f.end()
	if first {
		f.cancel()
	}
	return first
}

// leaderLookup is the last lookup of a queue's primary for its forwarded requests.
type leaderLookup struct {
	at     time.Time
	leader membership.NodeID
	known  bool
}

// recentLeader is Backend.Leader for the group of the queue. The requests of a queue share a result, because an
// overloaded node may have many thousands waiting, and each lookup is work for an event loop.
func (q *queue) recentLeader(done func(leader membership.NodeID, known bool)) {
	now := q.router.clock.Now()
	q.mu.Lock()
	last := q.lookup
	recent := now.Sub(last.at) < checkInterval/2
	if !recent {
		q.lookup.at = now
	}
	q.mu.Unlock()
	if recent {
		done(last.leader, last.known)
		return
	}
	q.router.Leader(q.key.group, func(leader membership.NodeID, known bool) {
		q.mu.Lock()
		q.lookup.leader, q.lookup.known = leader, known
		q.mu.Unlock()
		done(leader, known)
	})
}
