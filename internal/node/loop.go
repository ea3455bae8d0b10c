package node

import (
	"context"
	"runtime"

	"galgo/internal/engine"
	"galgo/internal/replica/sched"
)

// loop is the event loop of a shard: the one goroutine that may touch its state. Other goroutines
// post functions to it. The loop runs the queued functions and then one Turn of the driver, so that
// work is done in batches.
type loop struct {
	inbox  *queue
	queues [sched.Queues]*queue
}

func newLoop() *loop {
	l := &loop{inbox: newQueue()}
	for i := range l.queues {
		l.queues[i] = newQueue()
	}
	return l
}

// Post implements engine.Loop.
func (l *loop) Post(f func()) bool { return l.inbox.put(f) }

// Go implements sched.Executor. job runs on the goroutine of its I/O queue, and done on the event
// loop.
func (l *loop) Go(index sched.Queue, job func() error, done func(error)) {
	l.queues[index].put(func() {
		err := job()
		l.inbox.put(func() { done(err) })
	})
}

// run drives d until ctx ends. The timer runs only while the driver needs ticks, so an idle node
// does not wake up. Disk jobs run on other goroutines.
func (l *loop) run(ctx context.Context, d engine.Driver) {
	ticks := newTicker(d)
	defer ticks.timer.Stop()
	var spare []func()
	for {
		select {
		case <-ctx.Done():
			l.inbox.close()
			return
		case <-ticks.timer.C:
			ticks.expired()
		case <-l.inbox.wake:
			// The Go scheduler runs a woken goroutine before all others that are ready. Most of
			// those are connections with more requests, so yielding lets their requests join this
			// turn and its WAL write.
			runtime.Gosched()
			ticks.catchUp()
		}
		batch := l.inbox.take(spare)
		for rest := batch; ; ticks.runDue() {
			n := min(len(rest), turnInputsMax)
			for _, f := range rest[:n] {
				f()
			}
			d.Turn()
			ticks.plan()
			if rest = rest[n:]; len(rest) == 0 {
				break
			}
		}
		clear(batch) // An idle loop must not keep requests from being garbage collected.
		spare = batch
	}
}

// turnInputsMax limits the inputs of one turn. A turn over a long backlog would delay the shard's heartbeats, and would count
// as a pause of the process. After a pause every group checks its view with the other nodes, so the backlog would only grow.
// An input may have a dozen frames or batches.
const turnInputsMax = 256

// runQueue runs the jobs of one I/O queue until ctx ends. A job that has begun is finished.
func (l *loop) runQueue(ctx context.Context, index int) {
	q := l.queues[index]
	var spare []func()
	for {
		select {
		case <-ctx.Done():
			q.close()
			return
		case <-q.wake:
		}
		if which := sched.Queue(index); which >= sched.QueueSegments || which == sched.QueueLog {
			// The loop wakes this goroutine last, so Go would run it first, and its system calls would
			// keep the connections' writers off the CPU. Responses seldom wait for segment writes, and
			// prepares that leave before the log's sync let the backups sync at the same time.
			runtime.Gosched()
		}
		batch := q.take(spare)
		for _, f := range batch {
			if ctx.Err() != nil {
				break
			}
			f()
		}
		clear(batch)
		spare = batch
	}
}
