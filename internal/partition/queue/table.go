package queue

import (
	"cmp"
	"iter"
	"slices"
)

// Table holds the queues of a partition. The zero value has none.
type Table struct {
	queues []*queue // by id
	clocks clocks
}

// Log is what the queues need to know of their partition at an op.
type Log struct {
	Group, Generation uint64
	First, End        uint64 // the retained offsets
	Timestamp         uint64 // of the prepare, in µs
	// Messages counts the messages between two offsets. For a part of a compacted segment that is an upper bound.
	Messages func(from, to uint64) uint64
}

func (l *Log) clamp(offset uint64) uint64 { return min(max(offset, l.First), l.End) }

func (t *Table) index(id uint32) (i int, found bool) {
	return slices.BinarySearchFunc(t.queues, id, func(q *queue, id uint32) int { return cmp.Compare(q.id, id) })
}

// get returns a queue, or an empty one that is not in the table.
func (t *Table) get(id uint32) *queue {
	if i, found := t.index(id); found {
		return t.queues[i]
	}
	return &queue{id: id}
}

// Apply applies a committed op. The reply is nil if the op is of another generation, or its sender has gone on to a later one.
// woke says that the op has made messages available where there were none.
func (t *Table) Apply(op *Op, log *Log) (_ *Reply, woke bool) {
	q := t.get(op.Queue)
	start := slices.IndexFunc(op.Steps, func(s Step) bool { return s.Action == Start })
	if i, found := t.index(op.Queue); !found && start >= 0 && op.Generation == log.Generation {
		t.queues = slices.Insert(t.queues, i, q)
		q.restart(log.clamp(op.Steps[start].From), log)
	}
	if len(t.queues) > 0 {
		t.clocks = t.clocks.after(op.Time)
	}
	if q.epoch == 0 || op.Generation != log.Generation || q.earlier(op.Sender) != nil {
		return t.respond(q, op, log, Time{Wall: op.Time.Wall}), false
	}
	before, next := q.available(op), q.next
	results := (&change{queue: q, op: op, log: log, clocks: t.clocks}).apply()
	q.remember(response{op.Sender, results})
	return &Reply{q.status(op, t.clocks, Time{}), results}, before == 0 && q.available(op) > 0 || q.next < next
}

// Needs reports whether an op must go through the log. Otherwise Respond has its reply, so that idle workers cause no ops.
func (t *Table) Needs(op *Op, log *Log) bool {
	q := t.get(op.Queue)
	switch {
	case op.IsQuery(), q.earlier(op.Sender) != nil:
		return false
	case op.Repeated && len(op.Steps) > 0:
		return true
	case op.Generation != log.Generation:
		return false
	}
	return slices.ContainsFunc(op.Steps, func(s Step) bool { return s.Action != Take || q.available(op) > 0 }) ||
		q.epoch != 0 && q.takesScan(op, log) || q.epoch != 0 && (q.order != op.Rules.Order || op.Rules.HiddenKeys && !q.hiddenKeys) ||
		q.wakeIn(t.clocks.after(op.Time), op.Time, &op.Rules) == 0
}

// Respond returns the reply to an op that the table does not need, as Apply would.
func (t *Table) Respond(op *Op, log *Log) *Reply { return t.respond(t.get(op.Queue), op, log, op.Time) }

func (t *Table) respond(q *queue, op *Op, log *Log, pending Time) *Reply {
	now := t.clocks.after(pending)
	reply := &Reply{Status: q.status(op, now, pending)}
	switch earlier := q.earlier(op.Sender); {
	case earlier != nil && earlier.Number == op.Sender.Number:
		reply.Results = earlier.results
		return reply
	case earlier != nil, op.Generation != log.Generation:
		return nil
	}
	for _, s := range op.Steps {
		switch s.Action {
		case List:
			reply.Results = append(reply.Results, q.list(&s, now))
		case Dump:
			reply.Results = append(reply.Results, t.dump(q.id, s.From))
		default:
			reply.Results = append(reply.Results, s.refusal())
		}
	}
	return reply
}

// RemoveBelow is called before the partition deletes the messages below an offset.
func (t *Table) RemoveBelow(below uint64, log *Log) {
	for _, q := range t.queues {
		q.lose(below, States, 0, log)
	}
}

// Purge is called before the partition deletes all messages, and begins again at offset 0.
func (t *Table) Purge(log *Log) {
	t.RemoveBelow(log.End, log)
	for _, q := range t.queues {
		q.restart(0, log)
	}
}

// Delete removes a queue, and reports whether there was one.
func (t *Table) Delete(id uint32) bool {
	i, found := t.index(id)
	if found {
		t.queues = slices.Delete(t.queues, i, i+1)
	}
	if len(t.queues) == 0 { // A checkpoint would not store the clocks.
		*t = Table{}
	}
	return found
}

// Has reports whether a queue has started.
func (t *Table) Has(id uint32) bool {
	_, found := t.index(id)
	return found
}

// Len returns the number of queues.
func (t *Table) Len() int { return len(t.queues) }

// IDs yields the ids of the queues in ascending order.
func (t *Table) IDs(yield func(uint32) bool) {
	for _, q := range t.queues {
		if !yield(q.id) {
			return
		}
	}
}

// Status describes a queue as of the last op, without Available.
func (t *Table) Status(id uint32) Status { return t.get(id).status(&Op{}, t.clocks, Time{}) }

// Runs yields the runs of a queue between two offsets in ascending order, with their times on the wall clock.
func (t *Table) Runs(id uint32, from, to uint64) iter.Seq[Run] {
	return t.get(id).runs(from, to, t.clocks)
}

func (q *queue) runs(from, to uint64, c clocks) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		var sets []*runSet
		for s := range States {
			sets = append(sets, &q.sets[s])
		}
		for r := range merged(sets, from, to) {
			if !yield(c.onWall(r)) {
				return
			}
		}
	}
}

// FirstPinned returns the lowest offset that is pinned, or End. Retention never takes a pinned message.
func (t *Table) FirstPinned() uint64 {
	first := uint64(End)
	for _, q := range t.queues {
		for _, set := range q.pinned() {
			first = min(first, set.lowest())
		}
	}
	return first
}

// Size estimates the bytes of the queues, in memory and in a checkpoint.
func (t *Table) Size() (bytes uint64) {
	for _, q := range t.queues {
		bytes += q.size()
	}
	return bytes
}

// SizeOf is Size for one queue.
func (t *Table) SizeOf(id uint32) uint64 { return t.get(id).size() }
