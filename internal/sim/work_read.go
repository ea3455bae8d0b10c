package sim

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/engine"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// poll reads messages of a random partition and compares them with the model, as of the op that the
// node had applied when it planned the read.
func (c *client) poll() {
	if g := c.anyGroup(); g != nil {
		c.pollOf(g)
	}
}

func (c *client) pollOf(g *metadata.Partition) {
	c.begun()
	n, w := c.node, c.w
	q := pollCheck{plan: new(partition.Plan), n: n, group: vsr.GroupID(g.Group), consumer: consumerKey{galgo.ConsumerSingle, uint32(c.rng.IntN(3))}}
	q.strategy, q.count = c.strategy(g.Group), uint32(1+c.rng.IntN(200))
	if oneIn(c.rng, 3) {
		q.bytes = 1 + c.rng.IntN(20<<10)
	}
	if q.strategy.Kind == galgo.PollLast && (w.plan.work.compaction.keys > 0 || w.plan.work.transactions.producers > 0) {
		q.below = c.rng.Uint64N(w.model.group(q.group).next + 1)
	}
	if w.plan.work.transactions.producers > 0 {
		q.uncommitted, q.earlyCommits = oneIn(c.rng, 4), q.count%2 == 0
	}
	try(c, "poll", func(e *engine.Engine, done func(backend.PollReply)) {
		q.process = n.process
		served := n.beginRead(q.group)
		e.Poll(backend.PollRequest{
			Group: g.Group, Kind: q.consumer.kind, Key: q.consumer.key, Strategy: q.strategy, Count: q.count, Bytes: q.bytes, Below: q.below, Plan: q.plan,
			Uncommitted: q.uncommitted, EarlyCommits: q.earlyCommits,
		}, func(r backend.PollReply) {
			if r.Code == galgo.CodeOK {
				q.op, q.remote = served()
				q.checkEarlyCommits()
			}
			done(r)
		})
	}, func(r backend.PollReply, f attemptResult) {
		c.done()
		switch {
		case f != responded:
			c.move()
		case r.Code == galgo.CodeTransientNotAccepted, w.atlas.explains(q.group, r.Code):
			c.move()
		case r.Code != galgo.CodeOK:
			w.fail("polls", "poll of group %d at node %d gets a response with %v", q.group, n.id, r.Code)
		case oneIn(c.rng, 20): // Read late, when files may have been removed.
			w.after(between(c.rng, 1, 3*second), q.read)
		default:
			q.readPatiently(5)
		}
	})
}

func (c *client) strategy(group uint64) galgo.PollingStrategy {
	switch c.rng.IntN(5) {
	case 0:
		return galgo.FromFirst()
	case 1:
		return galgo.FromLast()
	case 2:
		return galgo.FromNext()
	}
	return galgo.FromOffset(uint64(c.rng.IntN(int(c.w.model.group(vsr.GroupID(group)).next) + 3)))
}

// pollCheck is a poll, with the data needed to check its response.
type pollCheck struct {
	n        *node
	process  int
	group    vsr.GroupID
	consumer consumerKey
	strategy galgo.PollingStrategy
	count    uint32
	bytes    int
	below    uint64 // see partition.PollRequest
	plan     *partition.Plan
	op       vsr.Op // the last op that the replica had applied
	remote   bool   // the replica is on another node, which may shorten the response
	repeated bool   // it is a retry after corruption was found
	shadows  bool   // the broker reads the same plan
	resumeAt uint64 // unless 0, the response was full and ended before this offset

	pending *partition.Pending // what its last read has lacked from the store
	waited  bool               // any of its reads has

	uncommitted, earlyCommits, skipRemains bool
}

// checkEarlyCommits checks the end of a plan that may include transactions whose end the replica has not applied. The metadata
// must have committed those when the plan is made.
func (q *pollCheck) checkEarlyCommits() {
	if !q.earlyCommits {
		return
	}
	w := q.n.w
	g := w.model.group(q.group)
	switch least, most := g.readableEnd(q.op), g.readableEndWith(q.op, w.model.transactions.committed); {
	case q.plan.End < least || q.plan.End > most:
		w.fail("hidden", "a poll of group %d at node %d ends at offset %d, want %d to %d as of op %d", q.group, q.n.id, q.plan.End, least, most, q.op)
	case q.plan.End > least:
		w.cover.EarlyCommitsRead++
	}
	if _, next := g.at(q.op); q.plan.End+q.plan.Beyond.Total() != next {
		w.fail("polls", "a poll of group %d at node %d ends at offset %d before %+v, but the next offset is %d", q.group, q.n.id, q.plan.End, q.plan.Beyond, next)
	}
	for offset := q.plan.End; offset < q.plan.End+q.plan.Beyond.Aborted; offset++ {
		if g.has(q.op, offset) && !g.isAborted(q.op, offset) {
			w.fail("polls", "a poll of group %d at node %d passes offset %d, which is not aborted as of op %d", q.group, q.n.id, offset, q.op)
		}
	}
}

// from returns the offset that the polling strategy selects. next is the offset after the last
// message.
func (q *pollCheck) from(next uint64) uint64 {
	switch q.strategy.Kind {
	case galgo.PollFromOffset:
		return q.strategy.Value
	case galgo.PollFromTimestamp:
		sends, _ := q.n.w.model.group(q.group).at(q.op)
		if i := slices.IndexFunc(sends, func(s storedSend) bool { return s.time >= q.strategy.Value }); i >= 0 {
			return sends[i].base
		}
		return next
	case galgo.PollLast:
		from := q.end(next)
		for left := q.count; left > 0 && from > 0; from-- {
			if q.has(from - 1) {
				left--
			}
		}
		return from
	case galgo.PollNext:
		if o := q.n.w.model.group(q.group).offsetAt(q.consumer, q.op); o.set {
			return o.value + 1
		}
	}
	return 0
}

// end returns the offset before which the response must end.
func (q *pollCheck) end(next uint64) uint64 {
	switch {
	case q.uncommitted:
	case q.earlyCommits:
		next = q.plan.End // checkEarlyCommits has checked it.
	default:
		next = q.n.w.model.group(q.group).readableEnd(q.op)
	}
	return min(cmp.Or(q.below, next), next)
}

// has reports whether the poll may get a message at an offset.
func (q *pollCheck) has(offset uint64) bool {
	g := q.n.w.model.group(q.group)
	return g.has(q.op, offset) && (q.uncommitted || !g.isAborted(q.op, offset))
}

// offsets returns those of the messages that the poll selects.
func (q *pollCheck) offsets() (all []uint64) {
	g := q.n.w.model.group(q.group)
	_, next := g.at(q.op)
	for offset, end := q.first(), q.end(next); offset < end && len(all) < int(q.count); offset++ {
		if q.has(offset) {
			all = append(all, offset)
		}
	}
	return all
}

// read executes the poll's plan and checks the messages, unless the node has restarted.
func (q *pollCheck) read() {
	w := q.n.w
	if q.n.process != q.process {
		return
	}
	w.cover.Polls++
	if q.plan.OnDisk() {
		w.cover.PollsOfDisk++
	}
	var reply partition.Reply
	if q.plan.Cold = q.n.cold; q.shadows && q.n.cold != nil {
		q.plan.Cold = loadedBlocks{q.n.cold}
	}
	if suspect, err := q.plan.ReadOrSuspect(&reply); q.lacksCold(err) {
		return
	} else if err != nil {
		q.failed(err)
		if suspect != nil {
			q.pollAgain(suspect)
		}
		return
	}
	if q.repeated && !q.plan.Lenient() {
		w.cover.PollsMended++
	}
	q.readWithFault(reply.Count)
	sends, next := w.model.group(q.group).at(q.op)
	want, got := q.offsets(), 0
	for rest := slices.Concat(reply.Chunks...); len(rest) > 0; {
		record, tail, err := batch.Split(rest)
		if err == nil {
			err = record.Validate()
		}
		if err != nil {
			w.fail("polls", "group %d at node %d: %v", q.group, q.n.id, err)
			return
		}
		for _, m := range batch.AppendMessages(nil, record) {
			switch {
			case got == len(want) || m.Offset != want[got]:
				w.fail("polls", "group %d at node %d returns offset %d as message %d, but as of op %d the poll selects %v", q.group, q.n.id, m.Offset, got, q.op, want)
				return
			case !isStored(sends, &m):
				w.fail("polls", "group %d at node %d returns a message at offset %d that is not the one that was sent", q.group, q.n.id, m.Offset)
				return
			}
			got++
		}
		rest = tail
	}
	w.cover.PolledMessages += got
	if got < len(want) && (reply.Bytes > segment.ReplyMax-1<<20 || got > 0 && q.plan.HasUploads()) { // No message is that large, but a block may be in the store.
		q.resumeAt = want[got]
	} else if got < len(want) && (q.bytes == 0 && !q.plan.Lenient() && !q.remote || got == 0) {
		w.fail("polls", "poll of group %d at node %d from offset %d: %d messages, want %d of %d as of op %d", q.group, q.n.id, want[0], got, len(want), next, q.op)
	}
}

// isStored reports whether a message is the one that the model has at its offset.
func isStored(sends []storedSend, m *galgo.Message) bool {
	at, i := sendAt(sends, m.Offset)
	return at != nil && at.send.is(uint32(i), m.Payload) && m.ServerTimestamp == at.time && bytes.Equal(m.UserHeaders, at.send.headers(i))
}

// sendAt returns the batch that has an offset, or nil, and the index of the message in it.
func sendAt(sends []storedSend, offset uint64) (_ *storedSend, index int) {
	i, found := slices.BinarySearchFunc(sends, offset, func(s storedSend, offset uint64) int {
		switch {
		case s.base+uint64(s.send.count) <= offset:
			return -1
		case s.base > offset:
			return 1
		}
		return 0
	})
	if !found {
		return nil, 0
	}
	return &sends[i], int(offset - sends[i].base)
}

// readWithFault sometimes repeats a disk read with an injected read error. The nemesis's faults hit
// a poll too rarely.
func (q *pollCheck) readWithFault(count uint32) {
	w := q.n.w
	if !q.plan.OnDisk() || q.plan.HasUploads() || w.faultsEnded || !w.plan.faults[faultIO] || q.n.faulted || w.atlas.mayBeCorrupt(q.n) || w.cover.PollsOfDisk%8 != 0 {
		return
	}
	q.n.disk.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead, Match: isSegment})
	var reply partition.Reply
	err := q.plan.Read(&reply) // It succeeds if the fault hits the verification of the index, which is retried.
	if err != nil {
		w.cover.PollsFailed++
		count = 0
	}
	if reply.Count != count {
		w.fail("polls", "group %d at node %d: a read with a fault returns %d messages, want %d: %v", q.group, q.n.id, reply.Count, count, err)
	}
}

// failed checks the error of a planned read. A read may fail only if its files were removed
// meanwhile, or if the disk is failing or corrupt.
func (q *pollCheck) failed(err error) {
	w := q.n.w
	switch {
	case errors.Is(err, partition.ErrStale):
		w.cover.PollsStale++
	case w.atlas.mayFail(q, err):
		w.cover.PollsDamaged++
	case q.n.faulted, q.n.tap.dead && errors.Is(err, memdisk.ErrCrashed): // The process ends a moment after its disk.
		w.cover.PollsFailed++
	default:
		w.fail("polls", "group %d at node %d: %v", q.group, q.n.id, err)
	}
}

// writeOffset stores or deletes an offset. It does not repeat a failed attempt; the model takes the
// outcome from the log.
func (c *client) writeOffset(remove bool) {
	g := c.anyGroup()
	if g == nil {
		return
	}
	group := vsr.GroupID(g.Group)
	m := c.w.model.group(group)
	k := consumerKey{galgo.ConsumerSingle, uint32(c.rng.IntN(3))}
	value := uint64(c.rng.IntN(int(m.next) + 2))
	c.begun()
	req := partition.WriteHeader{Group: g.Group, Client: c.id, Generation: m.generation(), HasGeneration: true}
	var body partition.WriteBody = partition.StoreOffset{Kind: k.kind, Key: k.key, Offset: value, Monotone: oneIn(c.rng, 3)}
	if remove {
		body = partition.DeleteOffset{Kind: k.kind, Key: k.key}
	}
	c.aimAt(group)
	try(c, "offset", func(e *engine.Engine, done func(partition.OffsetReply)) {
		e.Write(req, body, done)
	}, func(r partition.OffsetReply, f attemptResult) {
		c.done()
		if f != responded {
			c.move()
			return
		}
		switch r.Code {
		case galgo.CodeOK:
			c.w.cover.Offsets++
			m.checkOffsetResponse(c.w, req, body, r)
		case galgo.CodeTransientNotAccepted:
			c.w.cover.NotAccepted++
			c.move()
		case galgo.CodeTransientNotCommitted, galgo.CodeResourceNotFound, galgo.CodeInvalidOffset, galgo.CodeConsumerOffsetNotFound:
		default:
			c.w.fail("offsets", "an offset write to group %d fails with %v", group, r.Code)
		}
	})
}

// checkOffsetResponse compares the response to a store or a deletion of an offset with the log.
func (g *groupModel) checkOffsetResponse(w *world, req partition.WriteHeader, body partition.WriteBody, r partition.OffsetReply) {
	if g.forgot {
		return
	}
	kind, key := partition.ConsumerOf(body)
	store, isStore := body.(partition.StoreOffset)
	if isStore && req.HasGeneration && g.generationAt(vsr.Op(r.Op)) > req.Generation {
		w.fail("offsets", "op %d of group %d stores an offset from before the last purge", r.Op, g.id)
	}
	o := g.offsetAt(consumerKey{kind, key}, vsr.Op(r.Op))
	if o.set != isStore || isStore && !store.Monotone && (o.value != store.Offset || uint64(o.op) != r.Op) {
		w.fail("offsets", "group %d responds at op %d that consumer %d is at %d (removed: %v); the model has %+v", g.id, r.Op, key, store.Offset, !isStore, o)
	}
	g.acknowledge(vsr.Op(r.Op), w.now)
}

// readOffset compares a stored offset with the model.
func (c *client) readOffset() {
	g := c.anyGroup()
	if g == nil {
		return
	}
	n, group := c.node, vsr.GroupID(g.Group)
	k := consumerKey{galgo.ConsumerSingle, uint32(c.rng.IntN(3))}
	c.begun()
	try(c, "read offset", func(e *engine.Engine, done func(partition.OffsetReply)) {
		served := n.beginRead(group)
		e.Offset(g.Group, k.kind, k.key, func(r partition.OffsetReply) {
			if r.Code == galgo.CodeOK {
				c.w.cover.OffsetReads++
				op, _ := served()
				c.compareOffset(n, group, op, k, r)
			}
			done(r)
		})
	}, func(_ partition.OffsetReply, f attemptResult) {
		c.done()
		if f != responded {
			c.move()
		}
	})
}

func (c *client) compareOffset(n *node, group vsr.GroupID, op vsr.Op, k consumerKey, r partition.OffsetReply) {
	m := c.w.model.group(group)
	next := m.readableEnd(op)
	want := m.offsetAt(k, op)
	if r.Found != want.set || r.Found && r.Stored != want.value || r.Current != next-min(next, 1) {
		c.w.fail("offsets", "node %d group %d consumer %d: stored %d (%v), current %d; as of op %d it is %+v, the next offset %d",
			n.id, group, k.key, r.Stored, r.Found, r.Current, op, want, next)
	}
}

// readNow polls a partition from its first message, or from where the last response was full, without network delays.
func (q *pollCheck) readNow() {
	w, from, until := q.n.w, q.resumeAt, q.n.w.now+progressTimeout
	for q.planNow(); w.failure == nil; q.planNow() {
		if q.read(); q.pending == nil {
			return
		}
		if q.resumeAt = from; w.runFor(3*millisecond) && w.now > until {
			w.fail("cold", "%v never gets offset %d of group %d from the store: %v", q.n, from, q.group, q.pending)
		}
	}
}

// planNow makes the plan for readNow. It retries, because a node without a recent heartbeat from its primary may refuse the poll.
func (q *pollCheck) planNow() {
	w, group := q.n.w, uint64(q.group)
	q.strategy, q.resumeAt = galgo.FromOffset(q.resumeAt), 0
	code, busy := galgo.CodeTransientNotAccepted, false
	ask := func() {
		busy = true
		q.n.engine.Poll(backend.PollRequest{Group: group, Strategy: q.strategy, Count: q.count, Plan: q.plan}, func(r backend.PollReply) {
			q.op, q.remote = q.n.readOp(q.group)
			code, busy = r.Code, false
		})
	}
	ask()
	for until := w.now + 10*second; code != galgo.CodeOK && w.now < until && w.step(); {
		if !busy && code == galgo.CodeTransientNotAccepted {
			ask()
		}
	}
	if code != galgo.CodeOK {
		w.fail("polls", "poll of group %d at node %d ends with %v", q.group, q.n.id, code)
	}
}
