package metrics

import (
	"sync"
	"time"
)

// patience is how long a scrape waits for a source. By default Prometheus gives up after 10 s.
const patience = 3 * time.Second

// source is a part of the node that is read by itself, because it may hang on a loop, a disk or a lock. It has one reading at
// a time, which scrapes share. So however many come, a source that hangs holds one goroutine.
type source struct {
	name string
	read func(*samples) // adds none if it fails
	loop bool           // it is read on the loop of a shard

	mu   sync.Mutex
	last *reading
}

type reading struct {
	deadline time.Time
	done     chan struct{}
	found    samples // valid after done
}

// begin returns the reading that is under way, or starts one.
func (s *source) begin() *reading {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil || s.last.ended() {
		r := &reading{deadline: time.Now().Add(patience), done: make(chan struct{})}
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

// wait returns nothing if the reading is late.
func (r *reading) wait() samples {
	select {
	case <-r.done:
	case <-time.After(time.Until(r.deadline)):
	}
	if !r.ended() {
		return nil
	}
	return r.found
}
