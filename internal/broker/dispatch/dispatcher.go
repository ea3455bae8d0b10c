package dispatch

import (
	"container/list"
	"slices"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

const (
	// stallTimeout is how long an op may take before workers avoid its partition.
	stallTimeout = time.Second
	// changesTimeout is how long acknowledgements wait for a scan. It is a small part of the shortest lease.
	changesTimeout = queues.LeaseMin / 4
	// recheckInterval bounds the age of a status on which a worker waits. Changes of the settings, of the wall clock and of
	// the memory of a shard wake nobody.
	recheckInterval = 5 * time.Second
	// pausedInterval takes its place in a paused queue, whose workers wait for just such a change.
	pausedInterval = time.Second
)

// dispatcher holds what the workers of a node want of one source, and what the node knows of it. Service.mu guards its fields.
// A runner does its work.
type dispatcher struct {
	service *Service
	source  Source
	signal  clock.Signal
	running bool
	watches atomic.Bool // the runner learns of new messages; a shard clears it, without the lock
	// readSize is the bytes of a message in a read that had no room for its take. It fades with each read that had.
	readSize atomic.Int64
	outage   storeOutage

	calls   []*call
	waiting list.List // of *call: the takes that wait for messages, oldest first
	kept    bool      // the keeper wants a status, and a scan ahead
	scanTo  uint64    // see Caller.AwaitScan

	status      queue.Status
	uncommitted bool      // the setting of the queue
	deadRules   deadRules // under which the status was made
	arrived     uint64    // partition.Snapshot.Arrived before the status
	applied     uint64    // the op of the status
	dueAt       time.Time // when the status runs out; zero if there is none
	sentAt      time.Time // of the op in flight, or zero
	failure     galgo.Code
	scanFailure galgo.Code
	scanIsCold  bool // The last scan has lacked messages from the object store.
	neglected   bool // see becomesNeglected
}

// call is steps that go into one op.
type call struct {
	steps []queue.Step
	take  *Request // if the only step is a take, which is completed when it goes into an op
	done  chan struct{}

	at        *dispatcher // nil while it waits for messages
	places    []place     // where it does so
	abandoned bool        // nobody will deliver what it takes
	posted    bool        // nobody would repeat it, so it waits while the partition is unavailable

	completed bool
	code      galgo.Code
	results   []queue.Result // shared with the partition, so they must not be changed
}

type place struct {
	at      *dispatcher
	element *list.Element
}

func newTake(r *Request) *call {
	return &call{steps: []queue.Step{{Action: queue.Take, Holder: r.Holder}}, take: r, done: make(chan struct{})}
}

// lease returns that of a take which has gone into an op.
func (c *call) lease() time.Duration { return time.Duration(c.steps[0].Time) * time.Millisecond }

func (c *call) complete(code galgo.Code, results []queue.Result) {
	if !c.completed {
		c.completed, c.code, c.results = true, code, results
		close(c.done)
	}
}

func (c *call) stopWaiting() {
	for _, p := range c.places {
		p.at.waiting.Remove(p.element)
	}
	c.places = nil
}

// withdraw takes a call back, unless it has gone into an op.
func (c *call) withdraw() bool {
	if c.stopWaiting(); c.at == nil {
		return true
	}
	i := slices.Index(c.at.calls, c)
	if i >= 0 {
		c.at.calls = slices.Delete(c.at.calls, i, i+1)
	}
	return i >= 0
}

func (d *dispatcher) wake() {
	if d.signal.Notify(); !d.running {
		d.running = true
		d.service.running.Go(d.service.cfg.Clock, func() { newRunner(d).run() })
	}
}

func (d *dispatcher) enqueue(c *call) {
	c.at, d.calls = d, append(d.calls, c)
	d.wake()
}

// submit enqueues steps in as many calls as their weight needs, and in at least one.
func (d *dispatcher) submit(steps []queue.Step) (calls []*call) {
	for len(calls) == 0 || len(steps) > 0 {
		n := fitting(steps, queue.WeightMax)
		c := &call{steps: steps[:n], done: make(chan struct{})}
		calls, steps = append(calls, c), steps[n:]
		d.enqueue(c)
	}
	return calls
}

// post is submit for steps whose outcome nobody awaits.
func (d *dispatcher) post(steps []queue.Step) {
	for _, c := range d.submit(steps) {
		c.posted = len(steps) > 0
	}
}

// postedOf returns the posted calls in a new slice.
func postedOf(calls []*call) []*call {
	return slices.DeleteFunc(slices.Clone(calls), func(c *call) bool { return !c.posted })
}

// fitting returns how many of the first steps stay within a weight.
func fitting(steps []queue.Step, weight uint64) int {
	for i := range steps {
		if steps[i].Weight() > weight {
			return i
		}
		weight -= steps[i].Weight()
	}
	return len(steps)
}

// giveBack undoes a take. It goes first, because the Disconnect of the worker may be waiting, and would count the attempt.
func (d *dispatcher) giveBack(c *call, taken queue.Result) {
	if later := d.calls; len(taken.Runs) > 0 {
		d.calls = nil
		d.post(stepsFor(queue.Step{Action: queue.GiveBack, Holder: c.take.Holder, Epoch: taken.Epoch}, taken.Runs))
		d.calls = append(d.calls, later...)
	}
}

// hasChanges reports whether a call other than a take is waiting.
func (d *dispatcher) hasChanges() bool {
	return slices.ContainsFunc(d.calls, func(c *call) bool { return c.take == nil })
}

func stepsFor(step queue.Step, runs []queue.Run) (steps []queue.Step) {
	for _, r := range runs {
		step.From, step.To = r.From, r.To
		steps = append(steps, step)
	}
	return steps
}

// claim turns the take that has waited longest into a call of this dispatcher.
func (d *dispatcher) claim() *call {
	c := d.waiting.Front().Value.(*call)
	c.stopWaiting()
	c.at, d.calls = d, append(d.calls, c)
	return c
}

// failCalls ends the calls that have not gone into an op.
func (d *dispatcher) failCalls(code galgo.Code) {
	for _, c := range d.calls {
		c.complete(code, nil)
	}
	d.calls = nil
}

func (d *dispatcher) stats() partition.Snapshot {
	stats, _ := d.service.cfg.Backend.Stats(d.source.Partition.Group)
	return stats
}

// isStuck reports whether a take would probably wait for long.
func (d *dispatcher) isStuck(now time.Time) bool {
	return d.failure != galgo.CodeOK || !d.sentAt.IsZero() && now.Sub(d.sentAt) > stallTimeout
}

// isStale reports whether messages may have become available since the status.
func (d *dispatcher) isStale(stats *partition.Snapshot, now time.Time) bool {
	return stats.Arrived != d.arrived || !now.Before(d.dueAt)
}

// unscanned returns the number of offsets that a scan could cover.
func (d *dispatcher) unscanned(stats *partition.Snapshot) uint64 {
	if d.status.Epoch == 0 || d.status.Full || stats.Generation != d.source.Partition.PurgeGeneration {
		return 0
	}
	end := endOf(fetch.Span{End: stats.EndOffset, Beyond: stats.Beyond}, d.uncommitted)
	return end - min(end, d.status.Next)
}

// endOf returns the offset up to which a queue reads.
func endOf(span fetch.Span, uncommitted bool) uint64 {
	if uncommitted {
		return span.HighWatermark()
	}
	return span.StableOffset()
}

// hasMessages reports whether a take would get something according to the status, at least after more scans.
func (d *dispatcher) hasMessages(stats *partition.Snapshot) bool {
	return d.status.Available > 0 || d.status.Messages[queue.Backlog] == 0 && d.unscanned(stats) > 0 && d.scanFailure == galgo.CodeOK
}

// count returns the size of a take, which has to guess how large the messages are. What does not fit is given back, and then
// stays pinned. The stored size would cause that at each take if the worker gets the messages decompressed.
func (d *dispatcher) count(r *Request, stats *partition.Snapshot) uint64 {
	return uint64(max(min(int64(r.Max), int64(r.Bytes)/d.guessedSize(stats), queue.LeasedMax), 1))
}

func (d *dispatcher) guessedSize(stats *partition.Snapshot) int64 {
	return max(stats.MeanSize(), d.readSize.Load(), 1)
}

// noteRead at most doubles the guess, so that a single large message hardly shrinks the takes of all workers.
func (d *dispatcher) noteRead(got *Reading, stats *partition.Snapshot) {
	if len(got.Unread) > 0 && len(got.Found) > 0 && got.Code == galgo.CodeOK {
		d.readSize.Store(min(int64(got.Bytes)/int64(queue.Count(got.Found)), 2*d.guessedSize(stats)))
	} else if size := d.readSize.Load(); size > 0 {
		d.readSize.Store(size * 7 / 8)
	}
}

// demand returns the number of messages that the takes ask for, or at least as many as one op can lease.
func (d *dispatcher) demand(stats *partition.Snapshot) (n uint64) {
	for _, c := range d.calls {
		if c.take != nil {
			n += d.count(c.take, stats)
		}
	}
	for e, enough := d.waiting.Front(), min(queue.LeasedMax, d.status.Messages[queue.Backlog]+d.unscanned(stats)); e != nil && n < enough; e = e.Next() {
		n += d.count(e.Value.(*call).take, stats)
	}
	return min(n, queue.LeasedMax)
}
