package sim

import (
	"slices"

	"galgo/internal/partition/queue"
)

// queueChange is a partition.OpQueue that takes effect.
type queueChange struct {
	*appliedOp
	q     *queueModel
	op    *queue.Op
	sent  *sentQueueOp
	reply *queue.Reply
}

func (a *appliedOp) learnQueueOp(reply *queue.Reply) {
	op, _ := queue.DecodeOp(a.p.Body) // The replica has decoded it.
	sent, current := a.ops[op.Sender], op.Generation == a.g.generation()
	if a.w.cover.QueueOps++; a.w.trace.on {
		a.w.logf("op %d of group %d: %v gets %v", a.p.Op, a.g.id, *op, reply)
	}
	if i := slices.IndexFunc(op.Steps, func(s queue.Step) bool { return s.Action == queue.Start }); i >= 0 && current && a.find(op.Queue) == nil {
		a.queues = append(a.queues, queueModel{id: op.Queue})
		a.checkStart(op.Queue, op.Steps[i].From)
		a.restart(a.find(op.Queue), a.clamp(op.Steps[i].From), nil)
	}
	a.advanceClocks(op.Time, sent)
	if reply != nil {
		a.logged = append(a.logged, loggedQueueOp{a.p.Op, reply.Status})
	}
	switch q := a.find(op.Queue); {
	case q == nil || !current:
	case sent.applied:
		a.w.cover.QueueOpsRepeated++
	case reply == nil && !sent.isSuperseded():
		a.fail("Q5", "%+v has no effect, although its node has sent no later op", op.Sender)
	case reply != nil:
		(&queueChange{a, q, op, sent, reply}).apply()
	}
}

func (a *appliedOp) clamp(offset uint64) uint64 { return min(max(offset, a.g.lowAt(a.p.Op)), a.g.next) }

// checkStart fails the run if a queue skips a message that follows its start.
func (a *appliedOp) checkStart(id uint32, from uint64) {
	if q, ok := a.definition(a.g, id); ok && from > a.g.lowAt(a.p.Op) {
		sends, _ := a.g.at(a.p.Op)
		for _, s := range sends {
			last := min(s.base+uint64(s.send.count), from) - 1
			if s.base < from && last >= a.g.lowAt(a.p.Op) && s.time >= q.Start.Time && (!q.Start.Latest || s.time >= q.CreatedAt) && a.isOwed(&s, last) {
				a.fail("Q1", "queue %d starts at offset %d, and skips offset %d", id, from, last)
			}
		}
	}
}

// isOwed reports whether a queue must not skip an offset of a batch.
func (a *appliedOp) isOwed(at *storedSend, offset uint64) bool {
	_, aborted := a.g.fate(a.p.Op, at)
	return a.g.has(a.p.Op, offset) && (!aborted || a.w.plan.work.queues.uncommitted)
}

// advanceClocks checks the time of an op against the true one.
func (a *appliedOp) advanceClocks(t queue.Time, sent *sentQueueOp) {
	c, earliest, latest := &a.clocks, sent.at, a.w.now
	if !a.w.plan.faults[faultClock] {
		earliest, latest = int64(t.Wall)-epoch, int64(t.Wall)-epoch
	}
	if int64(t.Elapsed) > latest-c.proposedAt {
		a.fail("Q6", "%d µs are said to have elapsed, but at most %d have", t.Elapsed, latest-c.proposedAt)
	}
	if t.Wall > a.w.latestWall {
		a.fail("Q7", "no clock has shown the time %d", t.Wall)
	}
	switch jump := int64(t.Wall - c.wall - t.Elapsed); {
	case c.wall == 0:
	case t.NewPrimary:
		c.primaries, c.retries = c.primaries+1, c.retries+uint64(max(jump, 0))
	case jump > second:
		c.jumpsAhead++
	case jump < -second:
		c.jumpsBack++
	}
	c.wall, c.leases, c.retries = t.Wall, c.leases+min(t.Elapsed, uint64(2*second)), c.retries+t.Elapsed
	c.proposedAt = max(c.proposedAt, earliest)
}

// deadline returns the first ms of a clock that is so many ms away.
func deadline(clock, ms uint64) uint64 { return (clock+999)/1000 + ms }

func (c *queueChange) apply() {
	if c.op.Crowded && c.w.plan.work.queues.bytes == 0 {
		c.fail("Q11", "the shard is said to be at its limit")
	}
	if q, ok := c.definition(c.g, c.q.id); ok && q.Own.Ordered != (c.op.Rules.Order != queue.Unordered) {
		c.fail("Q13", "the op has the order %d, and the queue %+v", c.op.Rules.Order, q.Own)
	}
	c.q.order = c.op.Rules.Order
	if c.op.Rules.HiddenKeys && !c.q.hiddenKeys {
		c.q.assumeHiddenKeys()
	}
	for i := range c.op.Steps {
		if s, got := &c.op.Steps[i], &c.reply.Results[i]; s.Action != queue.Take {
			c.step(s, got)
			c.stepApplied(s, got)
		}
	}
	c.passTime()
	c.scan()
	c.advanceKeys(c.q)
	for i := range c.op.Steps {
		if s := &c.op.Steps[i]; s.Action == queue.Take {
			c.take(s, &c.reply.Results[i])
		}
	}
	c.setAside()
	c.sent.applied, c.sent.results = true, c.reply.Results
}

func (c *queueChange) step(s *queue.Step, got *queue.Result) {
	void := s.Epoch != 0 && s.Epoch != c.q.epoch
	if e := c.epochs[s.Epoch]; void && e != nil && e.oldReceipts != nil {
		*e.oldReceipts++
	}
	switch {
	case s.Action.IsAcknowledgement():
		for offset := s.From; offset < s.To; offset++ {
			if succeeds := !void && offset < c.q.next() && c.acknowledge(s, offset); succeeds == hasOffset(got.Runs, offset) {
				c.fail("Q3", "%+v in epoch %d is refused for %v, but its success at offset %d must be %v", *s, c.q.epoch, got.Runs, offset, succeeds)
			}
		}
	case void:
	case s.Action == queue.Disconnect:
		c.disconnect(s.Holder)
	case s.Action == queue.Skip:
		c.skip(s)
	case s.Action == queue.Seek:
		c.restart(c.q, c.clamp(s.From), &c.w.cover.QueueOldSeek)
	case s.Action == queue.Cancel, s.Action == queue.RunNow:
		if want := c.changeOpen(s); got.Count != want {
			c.fail("Q1", "%+v changes %d messages, want %d", *s, got.Count, want)
		}
	case s.Action != queue.Start:
		if want := c.changeDead(s, got.Next); got.Count != want {
			c.fail("Q1", "%+v changes %d dead letters, want %d", *s, got.Count, want)
		}
	}
}

func hasOffset(runs []queue.Run, offset uint64) bool {
	return slices.ContainsFunc(runs, func(r queue.Run) bool { return r.From <= offset && offset < r.To })
}

func (c *queueChange) acknowledge(s *queue.Step, offset uint64) (succeeds bool) {
	switch m := &c.q.messages[offset]; {
	case m.state == queue.Leased && m.take.holder == s.Holder:
		c.acknowledgeHeld(s, offset, m)
		return true
	case m.state == queue.Leased:
		c.w.cover.QueueFormerHolder++
		return false
	case s.Action != queue.Accept || s.Epoch == 0:
		return false
	case m.attempts > 0 && (m.state == queue.Ready || m.state == queue.Retrying):
		c.w.cover.QueueAcceptedLate++
		c.accept(m)
		return true
	default:
		return m.state == finished
	}
}

func (c *queueChange) acknowledgeHeld(s *queue.Step, offset uint64, m *queuedMessage) {
	switch s.Action {
	case queue.Accept:
		c.accept(m)
	case queue.Release:
		c.endAttempt(m, c.backoff(m), queue.Released)
	case queue.Delay:
		c.endAttempt(m, s.Time, queue.Released)
	case queue.Reject:
		c.endAttempt(m, 0, queue.Rejected)
	case queue.Renew:
		if m.time <= c.clocks.leases/1000 {
			c.w.cover.QueueRenewedLate++
		}
		c.change(m, queue.Leased, max(m.time, deadline(c.clocks.leases, s.Time)))
		m.leasedTo = max(m.leasedTo, c.clocks.proposedAt+int64(s.Time)*millisecond)
	case queue.GiveBack:
		if slices.Contains(m.take.seen, offset) {
			c.fail("Q2", "offset %d is given back, but its worker has seen it", offset)
		}
		c.w.cover.QueueGivenBack++
		if s.State == queue.Retrying {
			c.change(m, queue.Retrying, deadline(c.clocks.retries, s.Time))
		} else {
			c.makeReady(m)
		}
		m.attempts--
	case queue.Vanish:
		c.vanish(offset, m)
	}
}

func (c *queueChange) vanish(offset uint64, m *queuedMessage) {
	if c.g.has(c.p.Op, offset) && c.exists(c.g, c.q.id) && !c.isPurged(c.g, c.g.generation()) {
		c.fail("Q10", "offset %d is said to have vanished, but the partition has it", offset)
	}
	c.w.cover.QueueVanished++
	c.q.counters.Vanished++
	c.change(m, finished, 0)
}

func (c *queueChange) skip(s *queue.Step) {
	for offset, m := range c.q.within(s.From, s.To) {
		if m.state == queue.Backlog {
			c.w.cover.QueueSkipped++
			c.vanish(offset, m)
		}
	}
}

func (c *queueChange) accept(m *queuedMessage) {
	if c.w.cover.QueueAccepted++; c.reply.Status.Full {
		c.w.cover.QueueFull++
	}
	c.q.counters.Accepted++
	c.change(m, finished, 0)
}

func (c *queueChange) makeReady(m *queuedMessage) { c.change(m, queue.Ready, c.q.takes) }

func (c *queueChange) backoff(m *queuedMessage) (ms uint64) {
	for i := 0; i < len(c.op.Rules.Backoff) && i < int(m.attempts); i++ {
		ms = c.op.Rules.Backoff[i]
	}
	return ms
}

func (c *queueChange) isLast(attempt uint32) bool {
	return c.op.Rules.Attempts > 0 && attempt >= c.op.Rules.Attempts
}

func (c *queueChange) endAttempt(m *queuedMessage, delay uint64, cause queue.Cause) {
	switch c.q.counters.Failed++; {
	case cause == queue.Rejected || c.isLast(m.attempts):
		c.kill(m, cause)
	case delay > 0:
		c.change(m, queue.Retrying, deadline(c.clocks.retries, delay))
	default:
		c.makeReady(m)
	}
}

func (c *queueChange) kill(m *queuedMessage, cause queue.Cause) {
	c.w.cover.QueueDied++
	c.q.counters.Died++
	c.change(m, queue.Dead, c.clocks.wall/1000)
	m.cause = cause
}

func (c *queueChange) disconnect(holder uint64) {
	for _, m := range c.q.all() {
		switch {
		case m.state != queue.Leased:
		case m.take.holder == holder:
			c.endAttempt(m, c.backoff(m), queue.Disconnected)
		case m.take.holder > holder && m.take.holder>>holderBits == holder>>holderBits:
			c.w.cover.QueueDisconnectLate++
		}
	}
}

func (c *queueChange) changeDead(s *queue.Step, below uint64) (changed uint64) {
	for offset, m := range c.q.within(s.From, min(s.To, below)) {
		switch {
		case !m.isDead() || s.Time != 0 && m.time > s.Time || m.state == queue.Exported && (s.Action == queue.Export || s.State == queue.Dead):
			continue
		case s.Action == queue.Revive:
			c.w.cover.QueueRevived++
			if m.key == 0 && c.q.hiddenKeys && c.q.order != queue.Unordered {
				m.key = queue.AnyKey
			}
			c.join(offset, m)
			m.attempts = 0
		case s.Action == queue.Discard:
			c.w.cover.QueueDiscarded++
			c.change(m, finished, 0)
		default:
			c.checkCopied(offset)
			c.change(m, queue.Exported, m.time)
		}
		changed++
	}
	return changed
}

func (c *queueChange) changeOpen(s *queue.Step) (changed uint64) {
	for offset, m := range c.q.within(s.From, s.From+1) {
		switch {
		case m.isDead():
			continue
		case s.Action == queue.Cancel:
			c.w.cover.QueueCancelled++
			c.change(m, finished, 0)
		case m.state == queue.Retrying:
			c.makeReady(m)
		case m.state == queue.Scheduled:
			c.hurried[messagePlace{c.g, c.q.id, offset}] = true
			c.join(offset, m)
		default:
			continue
		}
		changed++
	}
	return changed
}

func (c *queueChange) passTime() {
	for offset, m := range c.q.all() {
		switch {
		case m.state == queue.Leased && m.time <= c.clocks.leases/1000:
			if c.w.now < m.leasedTo {
				c.fail("Q6", "the lease of offset %d ends %d µs early", offset, m.leasedTo-c.w.now)
			}
			m.take.countExpiry(&c.w.cover, &c.clocks)
			c.endAttempt(m, c.backoff(m), queue.Expired)
		case m.state == queue.Retrying && m.time <= c.clocks.retries/1000:
			c.makeReady(m)
		case m.state == queue.Scheduled && m.time <= c.clocks.wall/1000:
			c.join(offset, m)
		case m.state == queue.Dead && c.op.Rules.DeadAge > 0 && m.time+c.op.Rules.DeadAge <= c.clocks.wall/1000:
			c.w.cover.QueueAged++
			c.change(m, finished, 0)
		}
	}
}

// scan takes the states of new messages from what their producers have sent. The op says only which offsets its node has found.
func (c *queueChange) scan() {
	s, q := &c.op.Scan, c.q
	if s.From > q.next() || s.To > c.g.next || c.op.Crowded && c.reply.Status.Next < s.To {
		return
	}
	sends, _ := c.g.at(c.p.Op)
	for offset := q.next(); offset < s.To; offset++ {
		q.skipTo(offset + 1)
		switch at, i := sendAt(sends, offset); {
		case hasOffset(s.Runs, offset):
			if at == nil || !c.mayDeliver(at) {
				c.fail("Q1", "the scan has offset %d, which is no message, or not committed", offset)
				return
			}
			c.admit(&q.messages[offset], at.send.delivery(i))
			q.messages[offset].key = c.keyOf(at, i, offset)
		case at == nil || !c.g.has(c.p.Op, offset):
			c.w.cover.QueueGaps++
		case c.isOwed(at, offset):
			c.fail("Q1", "the scan skips the message at offset %d", offset)
		default:
			c.w.cover.QueueAborted++
		}
	}
}

func (c *queueChange) admit(m *queuedMessage, delivery uint64) {
	switch {
	case delivery == malformedTime:
		c.kill(m, queue.BadSchedule)
	case delivery > c.clocks.wall/1000:
		c.change(m, queue.Scheduled, delivery)
	default:
		c.change(m, queue.Backlog, 0)
	}
}

// take checks the messages that the replica has chosen, and leases them.
func (c *queueChange) take(s *queue.Step, got *queue.Result) {
	q, size := c.q, queue.Count(got.Runs)
	had, _ := q.census()
	if q.order != queue.Unordered {
		had[queue.Backlog] = q.startable()
	}
	if c.op.Crowded { // The backlog may have to wait.
		had[queue.Backlog] = 0
	}
	room := min(uint64(s.Count), uint64(c.op.Rules.LeasedMax)-min(uint64(c.op.Rules.LeasedMax), had[queue.Leased]))
	if size > room || size == 0 && min(room, had[queue.Backlog]+had[queue.Ready]) > 0 || size > 0 && got.Epoch != q.epoch {
		c.fail("Q8", "a take with room for %d messages gets %+v, and the states have %v", room, *got, had)
	}
	if size == 0 {
		return
	}
	q.takes++
	take := c.taken(c.sent, s.Holder, got, c.clocks)
	var lapped uint64 // a message that has been ready since before this take has been overtaken thrice by another
	for _, r := range got.Runs {
		if r.Attempts > 1 && size > 1 && (c.isLast(r.Attempts) || size > uint64(s.Count>>(r.Attempts-2))) {
			c.fail("Q8", "attempt %d of offset %d is in a take of %d messages out of %d", r.Attempts, r.From, size, s.Count)
		}
		for offset := r.From; offset < r.To; offset++ {
			m := &q.messages[offset]
			was := *m
			if was.state > queue.Ready || r.Attempts != was.attempts+1 {
				c.fail("Q2", "offset %d is taken for attempt %d, but is %+v", offset, r.Attempts, was)
				return
			}
			c.checkOrder(offset, m)
			c.change(m, queue.Leased, deadline(c.clocks.leases, s.Time))
			m.attempts, m.take, m.leasedTo = r.Attempts, take, c.clocks.proposedAt+int64(s.Time)*millisecond
			if had[was.state] = 0; was.state == queue.Ready {
				lapped, m.takenWith = max(lapped, was.takenWith[1]), [2]uint64{q.takes, was.takenWith[0]}
			}
		}
	}
	c.checkTurns(had, lapped)
}

// checkTurns follows a take. left counts the messages of the states of which it has got none.
func (c *queueChange) checkTurns(left [queue.States]uint64, lapped uint64) {
	for state, before := range c.q.passedOver {
		if c.q.passedOver[state] = left[state] > 0; before && left[state] > 0 {
			c.fail("Q8", "two takes in a row pass over the messages in state %d", state)
		}
	}
	for offset, m := range c.q.all() {
		if m.state == queue.Ready && m.time < lapped {
			c.fail("Q8", "offset %d has been ready while another was taken three times", offset)
		}
	}
}
