package partition

import (
	"math"

	"galgo/internal/partition/queue"
)

// ShardQueueBytesMax bounds the sum of queue.Table.Size in a shard, whose checkpoint table holds them all. Beyond it, the large
// queues begin no more messages.
const ShardQueueBytesMax = 256 << 20

// QueueOp is the body of OpQueue, which needs feature level 5. OpRaise must precede it. OffsetReply.Queue has the reply. The
// code is CodeOutdated if queue.Table.Apply has none, and CodeConsumerGroupIDNotFound if the queue has been deleted.
//
// The op carries the requests of many users, whose rights their node has checked, so its WriteHeader has only the group.
type QueueOp struct{ *queue.Op }

func (QueueOp) Operation() uint8 { return OpQueue }

// QueueLog returns the partition as its queues see it at an op with the given timestamp.
func (m *Machine) QueueLog(timestamp uint64) *queue.Log {
	return &queue.Log{
		Group: m.group, Generation: m.Generation(), First: m.log.first(), End: m.NextOffset(), Timestamp: timestamp,
		Messages: func(from, to uint64) uint64 {
			t := m.log.store.Tally(from, to, m.Transactions.aborted)
			return t.Certain + t.Most
		},
	}
}

func (m *Machine) applyQueue(e *Entry) Result {
	reply, woke := m.Queues.Apply(decoded(m, e, queue.DecodeOp), m.QueueLog(e.Timestamp))
	if woke {
		m.arrived++ // This wakes the workers that wait on any node.
	}
	return QueueResult(reply)
}

// QueueResult returns the result for a reply of a queue.Table.
func QueueResult(reply *queue.Reply) Result {
	if reply == nil {
		return Result{Code: CodeOutdated}
	}
	return Result{Queue: reply}
}

// truncateQueues returns the offset below which an OpTruncate takes effect. A queue may have pinned a message since the
// primary decided on the op.
func (m *Machine) truncateQueues(e *Entry, last uint64) (below uint64) {
	if _, pinned := m.Queues.Floors(); pinned > 0 {
		below = m.log.within(Bound{min(last, m.NextOffset()) + 1, math.MaxUint64}, pinned-1, true)
	}
	m.Queues.RemoveBelow(below, m.QueueLog(e.Timestamp))
	return below
}
