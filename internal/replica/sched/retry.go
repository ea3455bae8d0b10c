package sched

import (
	"errors"

	"galgo/internal/storage/disk"
)

// retryPauseTicks is the delay of a RetryQueue.
const retryPauseTicks = 50

// RetryQueue runs functions after a fixed delay, to retry failed work. The zero value is ready for
// use.
type RetryQueue struct{ waiting []pendingRetry }

type pendingRetry struct {
	ticks int
	f     func()
}

// Add schedules f.
func (l *RetryQueue) Add(f func()) { l.waiting = append(l.waiting, pendingRetry{retryPauseTicks, f}) }

// AddAfter schedules f after n delays.
func (l *RetryQueue) AddAfter(n int, f func()) {
	if n == 0 {
		f()
		return
	}
	l.Add(func() { l.AddAfter(n-1, f) })
}

// Tick runs the functions whose delay has passed.
func (l *RetryQueue) Tick() {
	for i := range l.waiting {
		l.waiting[i].ticks--
	}
	for len(l.waiting) > 0 && l.waiting[0].ticks <= 0 {
		f := l.waiting[0].f
		l.waiting = l.waiting[1:]
		f()
	}
}

// BackoffTicksMax is the longest wait of a Backoff, and BackoffFailuresMax the number of
// consecutive failures after which it gives up. A full disk does not count towards that: the log
// cannot grow either, reads still work, and checkpoints resume once there is space.
const (
	BackoffTicksMax    = 100
	BackoffFailuresMax = 120
)

// Backoff spaces out the attempts at a checkpoint or a superblock write exponentially. The zero
// value has had no failure.
type Backoff struct {
	failures int // since the last success
	faults   int // the same, without failures caused by a full disk
	pause    int // ticks until the next attempt
}

// Failed records a failure, and reports whether the node should give up and stop.
func (s *Backoff) Failed(err error) (giveUp bool) {
	s.failures++
	s.pause = min(1<<min(s.failures, 7), BackoffTicksMax)
	if !errors.Is(err, disk.ErrNoSpace) {
		s.faults++
	}
	return s.faults >= BackoffFailuresMax
}

// Tick advances the wait by one tick.
func (s *Backoff) Tick() {
	if s.pause > 0 {
		s.pause--
	}
}

// Reset records a success.
func (s *Backoff) Reset() { *s = Backoff{} }

// Failures returns the number of consecutive failures.
func (s *Backoff) Failures() int { return s.failures }

// Waiting reports whether it is too early for the next attempt.
func (s *Backoff) Waiting() bool { return s.pause > 0 }

// ShouldLog reports whether the n-th consecutive failure should be logged, which it is if n is a
// power of two.
func ShouldLog(n int) bool { return n&(n-1) == 0 }
