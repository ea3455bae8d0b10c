package sim

import (
	"galgo/internal/engine"
	"galgo/internal/replica/sched"
)

// loop is a simulated event loop: an engine.Loop without a goroutine. Posted functions run together
// after a short delay, followed by a call of the driver's Turn. An I/O job runs atomically some
// time after it was queued, and its completion is posted.
type loop struct {
	node   *node
	index  int
	driver engine.Driver // nil until the engine is open
	posts  []func()
	spare  []func() // the emptied posts of the last turn
	// A method value is allocated each time that it is taken, and these two are most events of a run.
	onTurn, onTick func()
	queues         [sched.Queues]ioQueue
	woken          bool
	armed          bool // a tick is scheduled
	ticks          int  // since the process started
	// idle is the number of further ticks that the driver lets the loop defer, and deferred the
	// number that it has not got yet.
	idle, deferred int
	dead           bool
	stall          int64 // µs by which the next WAL write is delayed
}

type ioQueue struct {
	jobs []job
	busy bool
}

type job struct {
	run  func() error
	done func(error)
}

// Post implements engine.Loop.
func (l *loop) Post(f func()) bool {
	if l.dead {
		return false
	}
	l.posts = append(l.posts, f)
	l.wake()
	return true
}

// Go implements sched.Executor.
func (l *loop) Go(queue sched.Queue, run func() error, done func(error)) {
	l.queues[queue].jobs = append(l.queues[queue].jobs, job{run, done})
	l.serve(queue)
}

// begin starts the loop once its engine is open.
func (l *loop) begin(d engine.Driver) {
	l.driver, l.onTurn, l.onTick = d, l.turn, l.tick
	l.wake()
	for queue := range l.queues {
		l.serve(sched.Queue(queue))
	}
}

func (l *loop) wake() {
	if l.woken || l.driver == nil {
		return
	}
	l.woken = true
	l.node.after(l.node.turnDelay(), l.onTurn)
}

// turn runs the posted functions, like one iteration of a real event loop.
func (l *loop) turn() {
	l.woken = false
	posts := l.posts
	l.posts = l.spare
	l.node.w.mark(markTurn, uint64(l.node.id), uint64(l.index), uint64(len(posts)))
	l.catchUp()
	for _, f := range posts {
		f()
	}
	clear(posts)
	l.spare = posts[:0]
	l.finish()
}

func (l *loop) tick() {
	l.armed = false
	l.ticks++
	l.node.w.mark(markTick, uint64(l.node.id), uint64(l.index))
	if l.idle > 0 && l.node.slow == 1 { // A real loop sleeps by the clock, however slow it is.
		l.idle, l.deferred, l.armed = l.idle-1, l.deferred+1, true
		l.node.after(l.node.tickDelay(), l.onTick)
		return
	}
	l.catchUp()
	l.driver.Tick()
	l.finish()
	if l.index == 0 && !l.dead {
		l.node.w.checks.contacts.ticked(l.node)
	}
}

// catchUp gives the driver the ticks that were deferred.
func (l *loop) catchUp() {
	for ; l.deferred > 0; l.deferred-- {
		l.driver.Tick()
	}
}

// finish ends an iteration of the event loop. It runs the driver and the checks, and schedules the
// next tick if the driver needs one.
func (l *loop) finish() {
	l.driver.Turn()
	if l.node.diedOfDisk() { // A group that is recovered after the start uses the disk in Turn.
		return
	}
	l.node.w.checks.turned(l.node, l.index)
	if l.node.failing != nil {
		l.node.giveUp()
		return
	}
	l.idle = l.driver.IdleTicks()
	if !l.armed && l.driver.Ticking() {
		l.armed = true
		l.node.after(l.node.tickDelay(), l.onTick)
	}
}

// serve starts the next job of an I/O queue, if the queue is idle.
func (l *loop) serve(queue sched.Queue) {
	q := &l.queues[queue]
	if q.busy || len(q.jobs) == 0 || l.driver == nil {
		return
	}
	q.busy = true
	delay := l.node.jobDelay(queue) + l.node.w.net.turns.wait(l.node.id, queue)
	if (queue == sched.QueueSync || queue >= sched.QueueDirectSync) && oneIn(l.node.rngs[nodeDisk], 2) {
		l.node.after(0, func() { l.performEarly(queue, delay) })
		return
	}
	l.node.after(delay, func() { l.perform(queue) })
}

// performEarly runs a job at the start of its duration instead of at the end. A sync then does not
// cover the writes that happen while it is in progress.
func (l *loop) performEarly(queue sched.Queue, delay int64) {
	err := l.queues[queue].jobs[0].run()
	if l.node.diedOfDisk() {
		return
	}
	l.queues[queue].jobs[0].run = func() error { return err }
	l.node.after(delay, func() { l.perform(queue) })
}

func (l *loop) perform(queue sched.Queue) {
	if queue == sched.QueueLog && l.stall > 0 {
		l.node.after(l.stall, func() { l.perform(queue) })
		l.stall = 0
		return
	}
	q := &l.queues[queue]
	j := q.jobs[0]
	q.jobs[0] = job{}
	q.jobs = q.jobs[1:]
	err := j.run()
	if l.node.diedOfDisk() {
		return
	}
	q.busy = false
	l.Post(func() { j.done(err) })
	l.serve(queue)
}

// begunJobs returns the jobs that are in progress, which a crash may leave partly done.
func (l *loop) begunJobs() (begun []job) {
	for i := range l.queues {
		if l.queues[i].busy {
			begun = append(begun, l.queues[i].jobs[0])
		}
	}
	return begun
}
