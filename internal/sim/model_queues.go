package sim

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/vsr"
)

// The model of queues has an entry for each message, and shares only the types of ops and replies with package queue. Where the
// rules leave a choice, it checks that of the first replica and adopts it: the messages of a take, a new epoch, and the segment at
// which a truncation stops.

// finished is the state of an offset that a queue will not deliver.
const finished = queue.States

// queuedMessage is an offset in a queue.
type queuedMessage struct {
	state    queue.State
	cause    queue.Cause
	attempts uint32
	key      uint64 // as queue.Run.Key
	time     uint64 // as queue.Run.Time; for a ready message, queueModel.takes when it returned

	overlaps  bool        // it was in progress, as was one with a hidden key, when the queue began to keep those apart
	take      *loggedTake // the last one
	leasedTo  int64       // the true time before which its lease must not end
	takenWith [2]uint64   // the numbers of the last takes that found it ready, the latest first
}

// queueModel is a queue in one partition.
type queueModel struct {
	id       uint32
	epoch    uint64
	messages []queuedMessage // by offset, as far as they are scanned
	first    uint64          // all below it are finished
	counters queue.Counters
	order    queue.Order // of the last op
	// hiddenKeys means that some op has had queue.Rules.HiddenKeys.
	hiddenKeys bool
	// rewound has the messages that were pinned at a seek or have returned to the backlog, as retention must leave them. See
	// awaitsReplay. A change replaces the map.
	rewound map[uint64]queuedMessage

	takes      uint64
	passedOver [queue.Ready + 1]bool // the last take had nothing of a state, although it could have
}

func (q *queueModel) next() uint64 { return uint64(len(q.messages)) }

// within yields the unfinished messages between two offsets. Only partitionQueues.change may be used to write them.
func (q *queueModel) within(from, to uint64) iter.Seq2[uint64, *queuedMessage] {
	return func(yield func(uint64, *queuedMessage) bool) {
		for offset := max(from, q.first); offset < min(to, q.next()); offset++ {
			if m := &q.messages[offset]; m.state != finished && !yield(offset, m) {
				return
			}
		}
	}
}

func (q *queueModel) all() iter.Seq2[uint64, *queuedMessage] { return q.within(0, queue.End) }

// awaitsReplay reports whether a message was pinned at a seek, and has been unscanned or in the backlog since.
func (q *queueModel) awaitsReplay(offset uint64) bool {
	_, was := q.rewound[offset]
	return was && (offset >= q.next() || q.messages[offset].state == queue.Backlog)
}

// pinsAtSeek returns the next value of rewound.
func (q *queueModel) pinsAtSeek() map[uint64]queuedMessage {
	pins := map[uint64]queuedMessage{}
	for _, offset := range q.replays(queue.End) {
		pins[offset] = q.rewound[offset]
	}
	for offset, m := range q.all() {
		switch {
		case m.state == queue.Backlog, m.state == queue.Exported:
		case m.state == queue.Scheduled, m.state == queue.Dead && m.cause == queue.BadSchedule:
			pins[offset] = *m
		case m.key != 0:
			pins[offset] = queuedMessage{state: queue.Waiting, key: m.key}
		default:
			pins[offset] = queuedMessage{state: queue.Ready}
		}
	}
	return pins
}

// replays returns the offsets below one for which awaitsReplay holds.
func (q *queueModel) replays(below uint64) []uint64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(q.rewound)), func(o uint64) bool { return o >= below || !q.awaitsReplay(o) })
}

func (q *queueModel) skipTo(offset uint64) {
	for q.next() < offset {
		q.messages = append(q.messages, queuedMessage{state: finished})
	}
}

// census returns the number of messages in each state, and the lowest offset.
func (q *queueModel) census() (count, lowest [queue.States]uint64) {
	for state := range lowest {
		lowest[state] = queue.End
	}
	for offset, m := range q.all() {
		count[m.state]++
		lowest[m.state] = min(lowest[m.state], offset)
	}
	q.first = min(slices.Min(lowest[:]), q.next())
	return count, lowest
}

// queueClocks are the replicated clocks of a partition, in µs.
type queueClocks struct {
	wall, leases, retries uint64
	proposedAt            int64 // the last op was not proposed before this true time

	primaries, jumpsAhead, jumpsBack int
}

// partitionQueues is the part of a groupModel for its queues.
type partitionQueues struct {
	applied vsr.Op
	queues  []queueModel
	clocks  queueClocks
	logged  []loggedQueueOp
	figures []queueFigures // only if the run makes backups

	// undo takes back the changes of a partition that may lose its last ops, from the last one on.
	undo     []func()
	undoable bool
}

// loggedQueueOp is what all replicas must make of an op.
type loggedQueueOp struct {
	op     vsr.Op
	status queue.Status
}

func (pq *partitionQueues) find(id uint32) *queueModel {
	if i := slices.IndexFunc(pq.queues, func(q queueModel) bool { return q.id == id }); i >= 0 {
		return &pq.queues[i]
	}
	return nil
}

// begin precedes the changes of an op.
func (pq *partitionQueues) begin(op vsr.Op, undoable bool) {
	if pq.undoable = undoable; undoable {
		was := *pq
		pq.queues, pq.undo = slices.Clone(pq.queues), append(pq.undo, func() { *pq = was })
	}
	pq.applied = op
}

// change puts a message into a state. The caller may then write its other fields.
func (pq *partitionQueues) change(m *queuedMessage, state queue.State, time uint64) {
	if pq.undoable {
		was := *m
		pq.undo = append(pq.undo, func() { *m = was })
	}
	m.state, m.time = state, time
}

// forget takes the model back to an op, and returns the number of lost ops of queues.
func (pq *partitionQueues) forget(op vsr.Op) int {
	had := len(pq.logged)
	for pq.applied > op {
		last := pq.undo[len(pq.undo)-1]
		pq.undo = pq.undo[:len(pq.undo)-1]
		last()
	}
	return had - len(pq.logged)
}

// wasHeld reports whether a queue may have had an unfinished message below an offset as of an op, or at any later time.
func (pq *partitionQueues) wasHeld(below uint64, from vsr.Op) bool {
	return pq.applied > 0 && (pq.applied > from || slices.ContainsFunc(pq.queues, func(q queueModel) bool { return q.first < below }))
}

// observer returns engine.Options.Applied.
func (c *queueCheck) observer(n *node) func(*vsr.Prepare, *partition.Machine, partition.Result) {
	if c == nil {
		return nil
	}
	return func(p *vsr.Prepare, machine *partition.Machine, r partition.Result) {
		g := c.w.model.group(p.Group)
		switch pq := &g.queues; {
		case c.w.failure != nil || pq.applied == 0 && machine.Queues.Len() == 0 && p.Op != g.imports.ended:
		case g.imports.ended > 0 && g.imports.queues == nil: // The partition was deleted during its import.
		case p.Op > pq.applied:
			pq.begin(p.Op, g.volatile && len(c.w.nodes) == 1)
			(&appliedOp{c, pq, g, p, machine}).learn(r.Queue)
		case r.Queue != nil:
			i, found := slices.BinarySearchFunc(pq.logged, p.Op, func(l loggedQueueOp, op vsr.Op) int { return int(l.op) - int(op) })
			if found && pq.logged[i].status != r.Queue.Status {
				c.fail("Q1", "op %d of group %d gives %v the status %+v, and another replica %+v", p.Op, g.id, n, r.Queue.Status, pq.logged[i].status)
			}
		}
	}
}

// appliedOp is an op of a partition with queues, which the first replica has just applied to its machine.
type appliedOp struct {
	*queueCheck
	*partitionQueues
	g       *groupModel
	p       *vsr.Prepare
	machine *partition.Machine
}

func (a *appliedOp) fail(rule, format string, args ...any) {
	a.queueCheck.fail(rule, "op %d of group %d: %s", a.p.Op, a.g.id, fmt.Sprintf(format, args...))
}

func (a *appliedOp) learn(reply *queue.Reply) {
	switch a.p.Operation {
	case partition.OpQueue:
		a.learnQueueOp(reply)
	case partition.OpTruncate:
		a.truncate()
	case partition.OpDeleteRecords:
		for i := range a.queues {
			a.remove(&a.queues[i], a.g.lowAt(a.p.Op), false)
		}
	case partition.OpPurge, partition.OpPurgeMessages:
		_, end := a.g.at(a.p.Op - 1)
		for i := 0; i < len(a.queues) && a.g.generationAt(a.p.Op-1) < a.g.generation(); i++ {
			a.remove(&a.queues[i], max(end, a.queues[i].next()), false)
			a.restart(&a.queues[i], 0, &a.w.cover.QueueOldPurge)
		}
	case partition.OpDeleteOffset:
		if d, _ := partition.DecodeDeleteOffset(a.p.Body); d.OwnerEpoch == partition.GroupDeleted {
			a.delete(d.Key)
		}
	case partition.OpImportQueue:
		if part, _ := queue.DecodePart(a.p.Body); a.g.imports.ended == 0 {
			a.clocks = queueClocks{wall: part.Wall, retries: part.Wall}
		}
	case partition.OpImported:
		if a.g.imports.ended == a.p.Op {
			a.restore()
		}
	case partition.OpRewritten:
		a.checkSpared()
	default:
		return
	}
	if im := &a.g.imports; im.ended > 0 || len(im.batches) == 0 {
		a.compare()
	}
}

// restart begins a new epoch at an offset, below which only dead letters stay. Receipts of the old one count towards a counter.
func (a *appliedOp) restart(q *queueModel, at uint64, counter *int) {
	fresh := queueModel{id: q.id, epoch: a.machine.Queues.Status(q.id).Epoch, counters: q.counters, order: q.order, hiddenKeys: q.hiddenKeys, takes: q.takes, rewound: q.pinsAtSeek()}
	fresh.skipTo(at)
	for offset, m := range q.within(0, at) {
		if m.isDead() {
			fresh.messages[offset] = *m
		}
	}
	if e := a.epochs[fresh.epoch]; e != nil && e.began != a.p {
		a.fail("Q4", "queue %d begins epoch %x again", q.id, fresh.epoch)
	}
	if e := a.epochs[q.epoch]; e != nil {
		e.oldReceipts = counter
	}
	a.epochs[fresh.epoch], *q = &queueEpoch{began: a.p, accepted: map[uint64]int64{}}, fresh
}

func (a *appliedOp) delete(id uint32) {
	q := a.find(id)
	if q == nil {
		return
	}
	if a.exists(a.g, id) {
		a.fail("Q1", "queue %d is deleted, but the metadata has it", id)
	}
	a.epochs[q.epoch].oldReceipts = &a.w.cover.QueueOldQueue
	if a.queues = slices.DeleteFunc(a.queues, func(q queueModel) bool { return q.id == id }); len(a.queues) == 0 {
		a.clocks = queueClocks{}
	}
}

// compare compares the figures of all queues with the replica's, and now and then each message.
func (a *appliedOp) compare() {
	if a.w.backups != nil {
		a.figures = append(a.figures, queueFigures{a.p.Op, statusesOf(&a.machine.Queues)})
	}
	if got := a.machine.Queues.Len(); got != len(a.queues) {
		a.fail("Q1", "the partition has %d queues, want %d", got, len(a.queues))
	}
	for i := range a.queues {
		q := &a.queues[i]
		got := a.machine.Queues.Status(q.id)
		want := got
		want.Epoch, want.Next, want.Counters = q.epoch, q.next(), q.counters
		if want.Messages, want.Lowest = q.census(); got != want {
			a.fail("Q1", "queue %d has %+v, want %+v", q.id, got, want)
		} else if a.p.Op%16 == 0 {
			a.compareMessages(q)
		}
	}
}

func (a *appliedOp) compareMessages(q *queueModel) {
	for r := range a.machine.Queues.Runs(q.id, 0, queue.End) {
		for _, m := range q.messages[r.From:r.To] {
			if m.state != r.State || m.key != r.Key || m.attempts != r.Attempts || m.state == queue.Leased && m.take.holder != r.Holder || m.state == queue.Dead && m.cause != r.Cause {
				a.fail("Q1", "queue %d has %+v, want %+v", q.id, r, m)
			}
		}
	}
}
