package sched

import (
	"errors"

	"galgo/internal/storage/disk"
)

// retryPauseTicks is the pause of a RetryQueue.
const retryPauseTicks = 50

// RetryQueue runs what failed again, after a pause.
type RetryQueue struct{ waiting []pendingRetry }

type pendingRetry struct {
	ticks int
	f     func()
}

func (l *RetryQueue) Add(f func()) { l.waiting = append(l.waiting, pendingRetry{retryPauseTicks, f}) }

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

// The longest pause after a failed checkpoint, in ticks; and the number of failures in a row
// after which the node stops. A full disk does not count: the log does not grow on it
// either, what is there can be read, and checkpoints go on when there is room.
const (
	BackoffTicksMax    = 100
	BackoffFailuresMax = 120
)

// Backoff counts the failures of a checkpoint, or of a write of the superblock, since the
// last success. Pauses between attempts grow with it.
type Backoff struct {
	failures int // of all kinds
	faults   int // without those of a full disk
	pause    int // ticks until the next attempt
}

// Failed takes note of a failure and reports whether to give up.
func (s *Backoff) Failed(err error) (giveUp bool) {
	s.failures++
	s.pause = min(1<<min(s.failures, 7), BackoffTicksMax)
	if !errors.Is(err, disk.ErrNoSpace) {
		s.faults++
	}
	return s.faults >= BackoffFailuresMax
}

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

// ShouldLog reports whether the n-th failure in a row is worth a line in the log: the
// first, and then ever fewer.
func ShouldLog(n int) bool { return n&(n-1) == 0 }
