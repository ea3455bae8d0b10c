package node

import "sync"

// queue passes functions from any goroutine to its owner, in order. The owner takes all waiting
// functions at once. The queue is unbounded, because each sender limits its own work in flight.
type queue struct {
	mu      sync.Mutex
	waiting []func()
	closed  bool
	wake    chan struct{} // capacity 1; holds a token while something waits
}

func newQueue() *queue { return &queue{wake: make(chan struct{}, 1)} }

// put queues f. It returns false if the owner has ended, so that f will never run.
func (q *queue) put(f func()) bool {
	q.mu.Lock()
	if q.closed {
		q.mu.Unlock()
		return false
	}
	first := len(q.waiting) == 0
	q.waiting = append(q.waiting, f)
	q.mu.Unlock()
	if first {
		select {
		case q.wake <- struct{}{}:
		default:
		}
	}
	return true
}

// take returns the waiting functions in order. It reuses spare, which the caller has cleared, as
// the next buffer.
func (q *queue) take(spare []func()) []func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	taken := q.waiting
	q.waiting = spare[:0]
	return taken
}

// close makes put fail from now on, and returns the functions that were still waiting.
func (q *queue) close() []func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	rest := q.waiting
	q.waiting = nil
	return rest
}
