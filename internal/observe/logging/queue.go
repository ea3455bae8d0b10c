package logging

import (
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// queueMax limits the queued lines, in bytes.
const queueMax = 1 << 20

// writeInterval is the pause after a write, in which more lines gather. Without it, a burst of records costs a wakeup
// and a system call for each.
const writeInterval = 2 * time.Millisecond

// queueState determines how a line is written.
type queueState uint8

const (
	direct queueState = iota // The caller writes it.
	queued                   // The queue's goroutine writes it.
	ending                   // Like queued, until the queue is empty.
	lost                     // It is dropped: the writer has stalled and the process is ending.
)

// queue passes lines to a writer that may stall, such as a pipe that is not read or a disk that
// hangs. Callers do not wait for the writer, which gets all queued lines in one call. When the queue is full, lines are dropped and counted.
type queue struct {
	to      io.Writer
	missing func(lines int) []byte // Formats the line that reports dropped lines.
	drops   atomic.Uint64          // Lines dropped since the start.

	mu       sync.Mutex
	state    queueState
	waiting  []byte        // Whole lines.
	dropped  int           // Lines dropped after the queued ones.
	changed  chan struct{} // Signaled when there is work.
	stopping chan struct{} // Closed by stop.
	ended    chan struct{}
}

func newQueue(to io.Writer, missing func(lines int) []byte) *queue {
	return &queue{to: to, missing: missing, changed: make(chan struct{}, 1), stopping: make(chan struct{}), ended: make(chan struct{})}
}

// Write writes or queues one line.
func (q *queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.state == direct:
		return q.to.Write(line)
	case q.state == lost:
		return len(line), nil
	case q.dropped > 0 || len(q.waiting)+len(line) > queueMax:
		q.dropped++ // Once one line is dropped, later ones are too, so that there is a single gap to report.
		q.drops.Add(1)
	default:
		q.waiting = append(q.waiting, line...)
	}
	q.wake()
	return len(line), nil
}

func (q *queue) wake() {
	select {
	case q.changed <- struct{}{}:
	default:
	}
}

// start starts the goroutine that writes the lines from now on.
func (q *queue) start() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.state == direct {
		q.state = queued
		go q.run()
	}
}

func (q *queue) run() {
	var written []byte
	for {
		lines, dropped, more := q.take(written[:0])
		if written = lines; len(lines) > 0 {
			q.to.Write(lines) // there is nowhere left to report an error
		}
		switch {
		case dropped > 0:
			q.to.Write(q.missing(dropped))
		case !more:
			close(q.ended)
			return
		case len(lines) == 0:
			<-q.changed
		default:
			select {
			case <-time.After(writeInterval):
			case <-q.stopping:
			}
		}
	}
}

// take removes and returns the queued lines, and queues the next ones in the empty buffer next. more is false when the
// queue has ended.
func (q *queue) take(next []byte) (lines []byte, dropped int, more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines, dropped = q.waiting, q.dropped
	q.waiting, q.dropped = next, 0
	if q.state == queued || len(lines) > 0 || dropped > 0 {
		return lines, dropped, true
	}
	if q.state == ending {
		q.state = direct
	}
	return lines, 0, false
}

// stop waits up to grace for the queue to drain, and reports whether it did. After that, callers
// write their own lines again; after a timeout, lines are dropped.
func (q *queue) stop(grace time.Duration) bool {
	q.mu.Lock()
	running := q.state == queued
	if running {
		q.state = ending
	}
	q.mu.Unlock()
	if !running {
		return true
	}
	close(q.stopping)
	q.wake()
	select {
	case <-q.ended:
		return true
	case <-time.After(grace):
		q.mu.Lock()
		defer q.mu.Unlock()
		q.state = lost
		return false
	}
}
