package dispatch

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

const (
	// linger is how long a runner stays without work. It exceeds keepInterval, so that the keeper can take over what is due later.
	linger = 2 * keepInterval
	// wakeMin is the least time between ops that only the time causes, so that many close due times share them.
	wakeMin = 5 * time.Millisecond

	retryMin, retryMax = 10 * time.Millisecond, 500 * time.Millisecond
)

// runner is the goroutine of a dispatcher.
type runner struct {
	*dispatcher
	ctx      context.Context
	clock    clock.Clock
	waiter   await.Waiter
	fetcher  fetch.Fetcher
	settings queues.Settings
	rules    queue.Rules
	backoff  clock.Backoff

	usedAt    time.Time // of the last call, or visit of the keeper
	scanAfter time.Time // after a scan that has failed or had to wait

	heldRuns int // see holdRuns

	watchedFrom uint64
	stopWatch   func()

	loaded        atomic.Bool // what the last scan lacked has arrived from the object store
	stopLoadWatch func()
}

func newRunner(d *dispatcher) *runner {
	cfg := &d.service.cfg
	r := &runner{dispatcher: d, ctx: d.service.life, clock: cfg.Clock, usedAt: cfg.Clock.Now(), stopWatch: func() {}, stopLoadWatch: func() {}}
	r.waiter = await.NewWaiter(cfg.Clock, cfg.Timeout, cfg.Isolated, nil)
	r.fetcher = cfg.Fetch.NewFetcher(&r.waiter)
	return r
}

// run sends one op at a time. Only a runner writes the status, so it reads that without the lock.
func (r *runner) run() {
	defer func() { r.stopWatch(); r.stopLoadWatch() }()
	for r.isAlive() {
		stats := r.stats()
		op := r.source.newOp(r.rules)
		if r.status.Epoch == 0 {
			r.start(op, &stats)
			continue
		}
		r.scan(op, &stats)
		calls, needed := r.gather(op, &stats)
		if needed {
			r.send(op, calls, &stats)
		}
		r.holdRuns(0)
		if !needed && !r.idle(&stats) {
			return
		}
	}
	r.close()
}

// isAlive reports whether the node runs and the source exists, and reads the settings.
func (r *runner) isAlive() bool {
	view := r.service.cfg.Backend.View()
	now, exists := r.source.in(view)
	if exists {
		r.settings, r.rules = view.QueueSettings(now.Queue), rulesOf(view, now.Queue)
	}
	return exists && r.ctx.Err() == nil
}

// close makes all workers look up their sources again.
func (r *runner) close() {
	r.service.mu.Lock()
	defer r.service.mu.Unlock()
	for r.waiting.Len() > 0 {
		r.claim()
	}
	r.failCalls(galgo.CodeTransientNotAccepted)
	r.running, r.dueAt = false, time.Time{}
	r.watches.Store(false)
}

// start gets the first status. If that shows no queue, the next call creates it in the partition.
func (r *runner) start(op *queue.Op, stats *partition.Snapshot) {
	if !r.dueAt.IsZero() {
		offset, code := r.startOffset()
		if code == galgo.CodeCannotReadMessage {
			r.warn("a queue cannot start, because it cannot find its first message; repair the partition, or create the queue again from the start", slog.Any("err", code))
		}
		if code != galgo.CodeOK {
			r.fail(nil, galgo.CodeTransientNotAccepted)
			return
		}
		op.Steps = []queue.Step{{Action: queue.Start, From: offset}}
	}
	r.send(op, nil, stats)
}

// startOffset takes "latest" for the time at which the queue was created, so that a late start skips nothing.
func (r *runner) startOffset() (uint64, galgo.Code) {
	q, p := r.source.Queue, r.source.Partition
	from := q.Start.Time
	if q.Start.Latest && p.CreatedAt <= q.CreatedAt {
		from = q.CreatedAt
	}
	if from == 0 {
		return 0, galgo.CodeOK
	}
	r.waiter.Begin()
	spot, _, code := r.fetcher.PeekAs(r.ctx, p, backend.PollRequest{Strategy: galgo.FromTimestamp(from), Uncommitted: r.settings.Uncommitted}, false)
	return spot.Offset, code
}

// gather moves calls into an op, and reports whether there is a reason to send it.
func (r *runner) gather(op *queue.Op, stats *partition.Snapshot) (calls []*call, needed bool) {
	r.service.mu.Lock()
	defer r.service.mu.Unlock()
	available := r.status.Available
	for _, run := range op.Scan.Runs {
		if run.State == queue.Backlog {
			available += run.Len()
		}
	}
	for available > 0 && r.waiting.Len() > 0 && r.failure == galgo.CodeOK {
		available -= min(available, r.count(r.claim().take, stats))
	}
	weight := uint64(queue.WeightMax)
	for _, c := range r.calls {
		if fitting(c.steps, weight) < len(c.steps) {
			break
		}
		if c.take != nil {
			c.steps[0].Count, c.steps[0].Time = uint32(r.count(c.take, stats)), Millis(cmp.Or(c.take.Lease, r.settings.Lease))
		}
		for i := range c.steps {
			weight -= c.steps[i].Weight()
		}
		calls, op.Steps = append(calls, c), append(op.Steps, c.steps...)
	}
	r.calls = slices.Delete(r.calls, 0, len(calls))
	now := r.clock.Now()
	if len(calls) > 0 || r.kept {
		r.usedAt = now
	}
	return calls, len(calls) > 0 || op.Scan.To > 0 || r.failure != galgo.CodeOK || !now.Before(r.dueAt) ||
		r.waiting.Len() > 0 && r.isStale(stats, now) || r.kept && stats.Applied > r.applied
}

// send runs an op. While its outcome is unknown it repeats it, even after its callers have given up, so that the messages which it
// has taken return without losing an attempt.
func (r *runner) send(op *queue.Op, calls []*call, before *partition.Snapshot) {
	s := r.service
	op.Sender = queue.Sender{Node: uint16(s.cfg.Node), Process: s.process(), Number: s.numbers.Add(1)}
	s.mu.Lock()
	r.sentAt = r.clock.Now()
	s.mu.Unlock()
	for {
		r.waiter.Begin()
		reply := s.write(r.ctx, &r.waiter, r.source, op)
		if reply.Code == galgo.CodeOK {
			r.succeed(calls, &reply, before)
			return
		}
		code := galgo.CodeTransientNotAccepted // also after a purge or a deletion, of which this node is about to learn
		if op.Repeated || reply.Code == galgo.CodeTransientNotCommitted {
			code = galgo.CodeTransientNotCommitted
			op = op.Again()
		}
		if r.fail(calls, code); !op.Repeated || !reply.Code.Retriable() || !r.isAlive() {
			return
		}
	}
}

func (s *Service) write(ctx context.Context, w *await.Waiter, to Source, op *queue.Op) partition.OffsetReply {
	reply, ok := await.Call(ctx, w, func(done func(partition.OffsetReply)) {
		s.cfg.Backend.Write(partition.WriteHeader{Group: to.Partition.Group}, partition.QueueOp{Op: op}, done)
	}, nil)
	if !ok || reply.Code == galgo.CodeOK && (reply.Queue == nil || len(reply.Queue.Results) != len(op.Steps)) {
		return partition.OffsetReply{Code: galgo.CodeTransientNotCommitted}
	}
	return reply
}

// fail ends the calls of an op and those that wait for the next, and pauses. Posted ones stay, in their order.
func (r *runner) fail(calls []*call, code galgo.Code) {
	r.service.mu.Lock()
	for _, c := range calls {
		c.abandoned = true
		c.complete(code, nil)
	}
	r.failure = galgo.CodeTransientNotAccepted
	posted := postedOf(r.calls)
	if code == galgo.CodeTransientNotAccepted { // Otherwise the op itself is repeated.
		posted = append(postedOf(calls), posted...)
	}
	r.failCalls(r.failure)
	r.calls = posted
	r.service.mu.Unlock()
	clock.Sleep(r.ctx, r.clock, r.backoff.Next(retryMin, retryMax))
}

func (r *runner) succeed(calls []*call, reply *partition.OffsetReply, before *partition.Snapshot) {
	r.backoff.Reset()
	r.reportChanges(&reply.Queue.Status)
	valid := time.Duration(min(reply.Queue.Status.WakeIn, uint64(recheckInterval.Microseconds()))) * time.Microsecond
	if r.settings.Paused {
		valid = min(valid, pausedInterval)
	}
	if reply.Op < before.Applied { // The status lacks something for which this node will not be woken again.
		valid = 0
	}
	r.service.mu.Lock()
	defer r.service.mu.Unlock()
	if reply.Queue.Status.Next != r.status.Next { // Another node or a seek may have passed what this one cannot read.
		r.scanFailure = galgo.CodeOK
	}
	r.status, r.uncommitted, r.arrived, r.applied = reply.Queue.Status, r.settings.Uncommitted, before.Arrived, max(reply.Op, before.Applied)
	r.dueAt, r.sentAt, r.failure = r.clock.Now().Add(max(valid, wakeMin)), time.Time{}, galgo.CodeOK
	r.deadRules = deadRulesOf(r.rules)
	if r.status.Next >= r.scanTo {
		r.scanTo = 0
	}
	r.kept = r.kept && r.lookahead(before) > 0
	results := reply.Queue.Results
	for _, c := range calls {
		if c.take != nil && c.abandoned {
			r.giveBack(c, results[0])
		}
		c.complete(galgo.CodeOK, results[:len(c.steps)])
		results = results[len(c.steps):]
	}
}

// idle waits until there may be work. It returns false if the runner has ended instead.
func (r *runner) idle(stats *partition.Snapshot) bool {
	s, now := r.service, r.clock.Now()
	s.mu.Lock()
	r.kept = r.kept && r.lookahead(stats) > 0
	if r.waiting.Len()+len(r.calls) > 0 || r.kept {
		r.usedAt = now
	}
	until := r.usedAt.Add(linger)
	stays, watch := now.Before(until), r.waiting.Len() > 0 && !r.watches.Swap(true)
	if r.running = stays; !stays {
		r.watches.Store(false)
	}
	s.mu.Unlock()
	if !stays {
		return false
	}
	if watch {
		r.watch(stats.Arrived)
	}
	if r.scanAfter.After(now) {
		until = earlier(until, r.scanAfter)
	}
	r.clock.Wait(r.ctx, r.signal, earlier(until, r.dueAt))
	return true
}

// watch wakes the runner once when the partition has new messages, or the queue has made some available.
func (r *runner) watch(arrived uint64) {
	r.stopWatch()
	if r.watchedFrom == arrived+1 { // The last watch has ended without news, as each does while the node cannot observe the partition.
		clock.Sleep(r.ctx, r.clock, retryMin)
	}
	r.watchedFrom = arrived + 1
	r.stopWatch = r.service.cfg.Backend.Watch(r.source.Partition.Group, r.watchedFrom, func() {
		r.watches.Store(false)
		r.signal.Notify()
	})
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
