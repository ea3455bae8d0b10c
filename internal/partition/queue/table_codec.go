package queue

import (
	"slices"

	"galgo/internal/message/codec"
)

// withHiddenKeys is a flag on the order of a queue, from feature level 7 on.
const withHiddenKeys = 4

// Append encodes the table, or nothing if it has no queue. DecodeTable has the layout.
func (t *Table) Append(b []byte) []byte {
	if len(t.queues) == 0 {
		return b
	}
	b = slices.Grow(b, t.packedSize()) // Growing run by run would leave five times the table as garbage.
	b = appendNumbers(b, t.clocks.wall, t.clocks.leases, t.clocks.retries, uint64(len(t.queues)))
	for _, q := range t.queues {
		b = q.Counters.append(appendNumbers(b, uint64(q.id), q.epoch, q.next, bit(q.turn.backlogFirst), q.turn.from, q.turn.to))
		b = appendNumbers(b, q.usedAt)
		for s := range Waiting {
			b = q.sets[s].append(b)
		}
		b = appendNumbers(b, uint64(len(q.rewound)))
		for _, set := range q.rewound {
			b = set.append(b)
		}
		b = appendNumbers(b, uint64(len(q.responses)))
		for _, r := range q.responses {
			b = appendResults(appendNumbers(b, uint64(r.Node), r.Process, r.Number), r.results)
		}
	}
	if slices.ContainsFunc(t.queues, (*queue).needsLevel6) {
		for _, q := range t.queues {
			b = q.sets[Waiting].append(appendNumbers(b, uint64(q.order)|bit(q.hiddenKeys)*withHiddenKeys, q.copies, q.lastCopy()))
		}
	}
	return b
}

// packedSize estimates the bytes that Append writes.
func (t *Table) packedSize() (size int) {
	for _, q := range t.queues {
		for s := range q.sets {
			size += q.sets[s].packedSize()
		}
		for _, set := range q.rewound {
			size += set.packedSize()
		}
	}
	return size
}

func (q *queue) needsLevel6() bool {
	return q.order != Unordered || q.hiddenKeys || q.copies > 0 || q.sets[Waiting].runs > 0
}

// DecodeTable decodes and validates the queues of a partition that ends at an offset. All fields are varints.
//
//	wall clock, clock of leases, clock of retries
//	queues: count, and for each, ascending:
//	  id, epoch, next
//	  backlog first 0 or 1, position and end of the round through the ready messages
//	  accepted, failed, died, vanished, removed, removed at
//	  time of the last start, seek or take
//	  for each state but Waiting, its runs: count, and each packed, ascending
//	  the sets of runs that stay pinned after seeks: count, and each likewise
//	  responses: count, and for each, ascending: node, process, number, and its results: count, and for each runs, epoch, count, next
//	unless all are 0, for each queue: order plus 4 for hidden keys, copies, time of the last one, and the Waiting runs
func DecodeTable(b []byte, end uint64) (t Table, _ error) {
	if len(b) == 0 {
		return t, nil
	}
	d := decoder{codec.NewReader("queues", b)}
	t.clocks = clocks{d.number(), d.number(), d.number()}
	d.FailIf("clocks", max(t.clocks.wall, t.clocks.leases, t.clocks.retries) > TimeMax*1000)
	for range d.items {
		q := d.queue()
		i, _ := t.index(q.id)
		d.FailIf("queue", i < len(t.queues) || q.epoch == 0 || q.next > end)
		t.queues = append(t.queues, q)
		q.pack()
	}
	hasTail := d.Left() > 0
	for _, q := range t.queues {
		if hasTail {
			order := d.number()
			q.order, q.hiddenKeys, q.copies, q.copiedAt = Order(order&^withHiddenKeys), order&withHiddenKeys != 0, d.number(), d.number()
			d.FailIf("order", q.order >= orders)
			d.runSet(&q.sets[Waiting], Waiting)
			q.pack()
		}
		q.indexKeys()
		d.FailIf("free key with waiting runs", slices.ContainsFunc(q.keys.freed, func(key uint64) bool { return !q.isExcluded(key, q.lowestWaiting(key)) }))
		next := uint64(0)
		for r := range t.Runs(q.id, 0, End) {
			d.FailIf("overlap", r.From < next || r.To > q.next)
			next = r.To
		}
		next = 0
		for r := range q.rewound.within(0, End) {
			d.FailIf("rewound run", r.From < next || r.To > end || !q.mayBeRewound(r))
			next = r.To
		}
	}
	err := d.endOf(b, t.Append)
	return t, err
}

func (d *decoder) queue() *queue {
	q := &queue{id: uint32(d.number()), epoch: d.number(), next: d.number(), turn: turn{d.number() == 1, d.number(), d.number()}, Counters: d.counters()}
	q.usedAt = d.number()
	for s := range Waiting {
		d.runSet(&q.sets[s], s)
	}
	for range d.items {
		set := new(runSet)
		d.runSet(set, pinnedStates[:]...)
		q.rewound = append(q.rewound, set)
		d.FailIf("rewound set", set.runs == 0 || len(q.rewound) > rewoundSetsMax)
	}
	for range d.items {
		q.remember(response{d.sender(), d.results()})
	}
	return q
}

// runSet fills whole pages, which is many times faster than inserting each run.
func (d *decoder) runSet(set *runSet, states ...State) {
	var runs []Run
	var previous Run
	for r := range d.runs {
		if !slices.Contains(states, r.State) || r.From < previous.To || previous.Len() > 0 && previous.joins(r) {
			d.Fail("run", "is in the wrong set, out of order, or a part of the previous one")
			return
		}
		if runs, previous = append(runs, r), r; len(runs) == pageRunsMax {
			set.addPage(len(set.pages), runs)
			runs = make([]Run, 0, pageRunsMax)
		}
	}
	if len(runs) > 0 {
		set.addPage(len(set.pages), runs)
	}
}
