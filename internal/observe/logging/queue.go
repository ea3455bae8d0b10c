package logging

import (
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// queueMax bounds the lines that wait to be taken, in bytes.
const queueMax = 1 << 20

// queueState says what becomes of a line.
type queueState uint8

const (
	direct queueState = iota // whoever logs writes it
	queued                   // the goroutine of the queue writes it
	ending                   // as queued, until nothing waits any more
	lost                     // the writer stalls and the process ends: it is dropped
)

// queue passes lines on to a writer that may stall: a pipe that nobody reads, a disk that hangs. Whoever logs does not
// wait for it. Lines for which there is no room are dropped and counted.
type queue struct {
	to      io.Writer
	missing func(lines int) []byte // the line that tells of dropped ones
	drops   atomic.Uint64          // since the start

	mu      sync.Mutex
	state   queueState
	waiting [][]byte
	bytes   int
	dropped int           // behind those that wait
	changed chan struct{} // holds a token when there is something to do
	ended   chan struct{}
}

func newQueue(to io.Writer, missing func(lines int) []byte) *queue {
	return &queue{to: to, missing: missing, changed: make(chan struct{}, 1), ended: make(chan struct{})}
}

// Write takes one line.
func (q *queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.state == direct:
		return q.to.Write(line)
	case q.state == lost:
		return len(line), nil
	case q.dropped > 0 || q.bytes+len(line) > queueMax:
		q.dropped++ // also what would have room: lines keep their order
		q.drops.Add(1)
	default:
		q.waiting = append(q.waiting, append([]byte(nil), line...))
		q.bytes += len(line)
	}
	q.nudge()
	return len(line), nil
}

func (q *queue) nudge() {
	select {
	case q.changed <- struct{}{}:
	default:
	}
}

// start has a goroutine of the queue write the lines from now on.
func (q *queue) start() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.state == direct {
		q.state = queued
		go q.run()
	}
}

func (q *queue) run() {
	for {
		lines, dropped, more := q.take()
		for _, line := range lines {
			q.to.Write(line) // there is nowhere left to report an error
		}
		switch {
		case dropped > 0:
			q.to.Write(q.missing(dropped))
		case !more:
			close(q.ended)
			return
		case len(lines) == 0:
			<-q.changed
		}
	}
}

// take returns what waits. more is false when the queue has ended.
func (q *queue) take() (lines [][]byte, dropped int, more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines, dropped = q.waiting, q.dropped
	q.waiting, q.bytes, q.dropped = nil, 0, 0
	if q.state == queued || len(lines) > 0 || dropped > 0 {
		return lines, dropped, true
	}
	if q.state == ending {
		q.state = direct
	}
	return nil, 0, false
}

// stop waits until everything is written, for at most grace, and reports whether it is. Whoever logs writes later lines.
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
	q.nudge()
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
