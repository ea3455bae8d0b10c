package audit

import (
	"sync"
	"time"

	"galgo/internal/sys/clock"
)

const (
	// backlogDelay is how long the first job of a backlog waits for others. One wakeup then serves them all.
	backlogDelay = 10 * time.Millisecond
	// backlogMax limits the bytes that the waiting jobs keep alive. The caller that exceeds it runs them itself, so
	// clients that outrun the log are slowed down, and no record is dropped here.
	backlogMax = 64 << 10
	// callbackMax replaces backlogMax for callers that may run on an event loop, which should not do the work of others.
	callbackMax = 16 * backlogMax
	// jobSize is what a job counts besides the requests and responses that it holds.
	jobSize = 128
)

// backlog runs the jobs that format records, in order, after the responses have left. Formatting a record takes as much
// CPU as the change that it describes, and a client should not wait for that.
type backlog struct {
	clock clock.Clock

	running sync.Mutex // held while jobs run, which keeps their order

	mu   sync.Mutex
	jobs []func()
	size int
}

// add queues a job that holds size bytes. If the backlog then exceeds the limit, it runs all jobs.
func (b *backlog) add(size, limit int, job func()) {
	b.mu.Lock()
	b.jobs, b.size = append(b.jobs, job), b.size+size+jobSize
	first, full := len(b.jobs) == 1, b.size > limit
	b.mu.Unlock()
	switch {
	case full:
		b.flush()
	case first:
		b.clock.AfterFunc(backlogDelay, b.flush)
	}
}

// flush returns when all jobs that were added before the call have run.
func (b *backlog) flush() {
	b.running.Lock()
	defer b.running.Unlock()
	b.mu.Lock()
	jobs := b.jobs
	b.jobs, b.size = nil, 0
	b.mu.Unlock()
	for _, job := range jobs {
		job()
	}
}
