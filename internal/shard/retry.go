package shard

import (
	"errors"

	"galgo/internal/storage/disk"
)

// retryPauseTicks is the pause of a retryQueue.
const retryPauseTicks = 50

// retryQueue runs what failed again, after a pause.
type retryQueue struct{ waiting []pendingRetry }

type pendingRetry struct {
	ticks int
	f     func()
}

func (l *retryQueue) add(f func()) { l.waiting = append(l.waiting, pendingRetry{retryPauseTicks, f}) }

func (l *retryQueue) tick() {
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
	checkpointRetryTicksMax = 100
	checkpointFailuresMax   = 120
)

// backoff counts the failures of a checkpoint, or of a write of the superblock, since the
// last success. Pauses between attempts grow with it.
type backoff struct {
	failures int // of all kinds
	faults   int // without those of a full disk
	pause    int // ticks until the next attempt
}

// failed takes note of a failure and reports whether to give up.
func (s *backoff) failed(err error) (wedged bool) {
	s.failures++
	s.pause = min(1<<min(s.failures, 7), checkpointRetryTicksMax)
	if !errors.Is(err, disk.ErrNoSpace) {
		s.faults++
	}
	return s.faults >= checkpointFailuresMax
}

func (s *backoff) tick() {
	if s.pause > 0 {
		s.pause--
	}
}

// rare reports whether the n-th failure in a row is worth a line in the log: the
// first, and then ever fewer.
func rare(n int) bool { return n&(n-1) == 0 }
