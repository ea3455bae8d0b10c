package peer

import "sync"

// window limits the bytes that a reader has passed to handlers and that they have not released yet.
type window struct {
	mu     sync.Mutex
	used   int
	limit  int
	closed bool
	freed  chan struct{}
}

func newWindow(limit int) *window { return &window{limit: limit, freed: make(chan struct{}, 1)} }

// tryAcquire reserves n bytes if they fit, or if the window is empty.
func (w *window) tryAcquire(n int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || w.used > 0 && w.used+n > w.limit {
		return false
	}
	w.used += n
	return true
}

// acquire blocks until it has reserved n bytes. It returns false if the window is closed.
func (w *window) acquire(n int) bool {
	for !w.tryAcquire(n) {
		if w.isClosed() {
			return false
		}
		<-w.freed
	}
	return true
}

func (w *window) isClosed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.closed
}

func (w *window) release(n int) {
	w.mu.Lock()
	w.used -= n
	w.mu.Unlock()
	w.wake()
}

// close makes current and future calls of acquire fail.
func (w *window) close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.wake()
}

func (w *window) wake() {
	select {
	case w.freed <- struct{}{}:
	default:
	}
}
