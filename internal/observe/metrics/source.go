package metrics

import (
	"sync"
	"time"
)

// sourceTimeout is how long a scrape waits for a source. Prometheus's default scrape timeout is 10
// s.
const sourceTimeout = 3 * time.Second

// source is a part of the node that is read on its own goroutine, because it may block on an event
// loop, a disk or a lock. Concurrent scrapes share one reading, so a source that hangs blocks only
// one goroutine.
type source struct {
	name string
	read func(*samples) // May add no samples.
	loop bool           // Whether read runs on the event loop of a shard.

	mu   sync.Mutex
	last *reading
}

type reading struct {
	deadline time.Time
	done     chan struct{}
	found    samples // Valid after done is closed.
}

// begin returns the reading that is in progress, or starts one.
func (s *source) begin() *reading {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil || s.last.ended() {
		r := &reading{deadline: time.Now().Add(sourceTimeout), done: make(chan struct{})}
		s.last = r
		go func() {
			defer close(r.done)
			s.read(&r.found)
		}()
	}
	return s.last
}

func (s *source) isHangingLoop() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.loop && s.last != nil && !s.last.ended() && !time.Now().Before(s.last.deadline)
}

func (r *reading) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// wait returns the samples, unless the reading misses its deadline.
func (r *reading) wait() (_ samples, responded bool) {
	select {
	case <-r.done:
	case <-time.After(time.Until(r.deadline)):
	}
	if !r.ended() {
		return nil, false
	}
	return r.found, true
}
