package clock

import (
	"context"
	"sync"
	"time"
)

// Signal wakes one waiting task. Notifications that arrive while it is not waiting are merged into one.
type Signal chan struct{}

// NewSignal returns a signal without a pending notification.
func NewSignal() Signal { return make(Signal, 1) }

// Notify never blocks.
func (s Signal) Notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Tasks is a sync.WaitGroup that starts and waits through a clock. Unlike a Group it has no limit and no errors, and any task
// may add to it. The zero value is ready to use.
type Tasks struct {
	mu      sync.Mutex
	running int
	idle    chan struct{} // closed when running drops to 0
}

// Go runs f concurrently.
func (t *Tasks) Go(c Clock, f func()) {
	t.mu.Lock()
	if t.running == 0 {
		t.idle = make(chan struct{})
	}
	t.running++
	t.mu.Unlock()
	c.Go(func() {
		f()
		t.mu.Lock()
		defer t.mu.Unlock()
		t.running--
		if t.running == 0 {
			close(t.idle)
		}
	})
}

// Wait returns when no task is running.
func (t *Tasks) Wait(c Clock) {
	t.mu.Lock()
	idle := t.idle
	t.mu.Unlock()
	if idle != nil {
		c.Wait(context.Background(), idle, time.Time{})
	}
}
