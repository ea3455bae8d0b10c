package await

import (
	"time"

	"galgo/internal/sys/clock"
)

// Stopwatch adds up the waits of one request, which may be nested. A nil Stopwatch measures nothing.
type Stopwatch struct {
	clock clock.Clock
	depth int
	since time.Time
	total time.Duration
}

// MeasureWaits gives the waiter a new stopwatch.
func (w *Waiter) MeasureWaits() *Stopwatch {
	w.waits = &Stopwatch{clock: w.clock}
	return w.waits
}

// Waits returns the stopwatch, or nil, for a wait that does not go through the waiter.
func (w *Waiter) Waits() *Stopwatch {
	if w == nil {
		return nil
	}
	return w.waits
}

// Start begins a wait, and returns s.
func (s *Stopwatch) Start() *Stopwatch {
	if s != nil {
		if s.depth++; s.depth == 1 {
			s.since = s.clock.Now()
		}
	}
	return s
}

// Stop ends a wait.
func (s *Stopwatch) Stop() {
	if s != nil {
		if s.depth--; s.depth == 0 {
			s.total += s.clock.Now().Sub(s.since)
		}
	}
}

// Total returns the time of the waits that have ended.
func (s *Stopwatch) Total() time.Duration {
	if s == nil {
		return 0
	}
	return s.total
}
