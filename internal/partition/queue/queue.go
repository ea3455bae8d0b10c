package queue

import (
	"encoding/binary"
	"slices"

	"github.com/zeebo/xxh3"
)

// queue is the state of one queue in one partition. Its sets are disjoint, and lie below next.
type queue struct {
	id     uint32
	epoch  uint64
	next   uint64
	sets   [States]runSet
	turn   turn
	usedAt uint64 // see Progress
	Counters
	responses []response // by node
	rewound   rewound
	order     Order // of the last op
	keys      keyIndex
	// hiddenKeys means that some op has had Rules.HiddenKeys.
	hiddenKeys bool
	copies     uint64 // see Status.Copies
	copiedAt   uint64
}

// response holds the results of the last op of a node.
type response struct {
	Sender
	results []Result
}

// findResponse returns the index for the response to a node.
func (q *queue) findResponse(s Sender) (i int, found bool) {
	return slices.BinarySearchFunc(q.responses, s.Node, func(r response, node uint16) int { return int(r.Node) - int(node) })
}

// earlier returns the last response to the sender of an op, if that is for this op or a later one.
func (q *queue) earlier(s Sender) *response {
	if i, found := q.findResponse(s); found && s.Number > 0 && q.responses[i].Process == s.Process && q.responses[i].Number >= s.Number {
		return &q.responses[i]
	}
	return nil
}

func (q *queue) remember(r response) {
	switch i, found := q.findResponse(r.Sender); {
	case r.Number == 0:
	case found:
		q.responses[i] = r
	default:
		q.responses = slices.Insert(q.responses, i, r)
	}
}

// restart makes the queue go on at an offset. Its new epoch makes all earlier receipts void. That is no counter, because the
// numbers of ops and queues recur after a restore, and after the loss of ops that were not synced.
func (q *queue) restart(at uint64, log *Log) {
	le := binary.LittleEndian
	q.epoch = xxh3.Hash(le.AppendUint32(le.AppendUint64(le.AppendUint64(nil, log.Group), log.Timestamp), q.id)) | 1
	q.next, q.turn = at, turn{}
	q.usedAt = log.Timestamp
	for _, s := range openStates {
		q.sets[s] = runSet{}
	}
	q.sets[Dead].remove(at, End)
	q.copies -= min(q.copies, q.sets[Exported].remove(at, End))
	q.indexKeys()
}

// lose gives up the messages below an offset that are unscanned or in the first so many states, and counts them. kept is the
// number of unscanned ones that stay.
func (q *queue) lose(below uint64, states State, kept uint64, log *Log) {
	q.rewound.remove(0, below)
	lost := uint64(0)
	for s := range states {
		q.leaveKeys(s, below)
		if removed := q.sets[s].remove(0, below); s != Exported {
			lost += removed
		}
	}
	if q.next < below {
		lost, q.next = lost+max(log.Messages(q.next, below), kept)-kept, below
	}
	if lost > 0 {
		q.Removed, q.RemovedAt = q.Removed+lost, log.Timestamp/1000
	}
	q.advanceKeys(log.Timestamp / 1000)
}

// parkedSize estimates the bytes of the messages that may stay for long. It counts each as a run, because each can become one.
func (q *queue) parkedSize() uint64 {
	s := &q.sets
	parked := s[Ready].messages + s[Retrying].messages + s[Scheduled].messages + s[Dead].messages
	bytes := q.runSize()*parked + s[Dead].reasonBytes
	if q.order != Unordered { // A million messages of one key may be one run, and stay one.
		bytes += lineSize*(parked-s[Scheduled].messages) + (q.runSize()+waitingSize)*s[Waiting].runs
	}
	return bytes
}

// runSize returns the usual bytes of a packed run.
func (q *queue) runSize() uint64 { return q.order.runSize() }

func (o Order) runSize() uint64 {
	if o != Unordered {
		return runSize + keySize
	}
	return runSize
}

// size estimates the bytes of the queue, in memory and in a checkpoint.
func (q *queue) size() uint64 {
	s := &q.sets
	bytes := q.parkedSize() + q.backlogSize() + q.runSize()*s[Exported].runs + s[Exported].reasonBytes + q.rewound.size() + leaseSize*s[Leased].runs
	if q.order != Unordered {
		bytes += lineSize * s[Leased].runs
	}
	return bytes
}

func (q *queue) backlogSize() uint64 { return q.runSize() * q.sets[Backlog].runs }

// reasonBytes returns what counts towards ReasonsMax.
func (q *queue) reasonBytes() uint64 {
	bytes := q.sets[Dead].reasonBytes
	for _, set := range q.rewound {
		bytes += set.reasonBytes
	}
	return bytes
}

// mustShrink reports whether the queue may begin no more messages.
func (q *queue) mustShrink(op *Op) bool { return op.Crowded && q.parkedSize() > op.floor() }

func (q *queue) leasesLeft(op *Op) uint64 {
	return uint64(op.Rules.LeasedMax) - min(uint64(op.Rules.LeasedMax), q.sets[Leased].messages)
}

func (q *queue) available(op *Op) uint64 {
	n := q.sets[Ready].messages
	if !q.mustShrink(op) && !q.isBacklogHeld() {
		n += q.sets[Backlog].messages
	}
	return min(n, q.leasesLeft(op))
}

func (q *queue) isFull(op *Op) bool {
	tracked := q.sets[Dead].messages
	for _, s := range openStates {
		tracked += q.sets[s].messages
	}
	return tracked >= TrackedMax || q.mustShrink(op) || op.Crowded && q.backlogSize() > op.floor()
}

// takesScan reports whether the scan of an op continues the queue.
func (q *queue) takesScan(op *Op, log *Log) bool {
	return op.Scan.From <= q.next && q.next < op.Scan.To && op.Scan.To <= log.End && !q.isFull(op)
}

func (q *queue) status(op *Op, c clocks, pending Time) Status {
	status := Status{
		Epoch: q.epoch, Next: q.next, Available: q.available(op), ReadySince: q.sets[Ready].earliest(), WakeIn: q.wakeIn(c, pending, &op.Rules),
		ReasonBytes: q.reasonBytes(), UsedAt: q.usedAt, Full: q.isFull(op), Counters: q.Counters, Copies: q.copies, CopiedAt: q.lastCopy(),
	}
	for s := range States {
		status.Messages[s], status.Lowest[s] = q.sets[s].messages, q.sets[s].lowest()
	}
	return status
}

// lastCopy returns Status.CopiedAt.
func (q *queue) lastCopy() uint64 {
	if q.copies == 0 {
		return 0
	}
	return q.copiedAt
}

func (q *queue) list(s *Step, c clocks) Result {
	result, left := Result{Next: s.To}, min(uint64(s.Count), ListMax)
	for r := range q.sets[s.State].within(s.From, s.To) {
		if left > 0 {
			result.Runs = append(result.Runs, c.onWall(r.Within(0, r.From+left)))
		}
		if r.Len() > left {
			result.Next = r.From + left
			break
		}
		left -= r.Len()
	}
	return result
}
