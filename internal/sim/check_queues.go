package sim

import (
	"slices"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/vsr"
)

// queueCheck compares what dispatchers and workers are told with the logs. Its maps are never iterated.
type queueCheck struct {
	w *world

	ops      map[queue.Sender]*sentQueueOp
	lanes    map[queueLaneKey]*queueLane
	epochs   map[uint64]*queueEpoch
	takes    []*loggedTake
	byHolder map[uint64][]*loggedTake
	copies   map[deadLetterName][]sentCopy
	hurried  map[messagePlace]bool // whose time of delivery the operator has brought forward

	hiddenNotes map[queueInGroup]hiddenNote // also of deleted queues, whose last ops may follow
	// steps has the results of the steps of clients, each of which has a reason of its own. A refused one has nil.
	steps map[string]*queue.Result

	lastDisconnect int64 // when the nodes will have noticed all workers that have gone
}

type messagePlace struct {
	g      *groupModel
	queue  uint32
	offset uint64
}

func newQueueCheck(w *world) *queueCheck {
	if w.plan.work.queues.workers == 0 {
		return nil
	}
	return &queueCheck{
		w: w, ops: map[queue.Sender]*sentQueueOp{}, lanes: map[queueLaneKey]*queueLane{}, epochs: map[uint64]*queueEpoch{},
		byHolder: map[uint64][]*loggedTake{}, steps: map[string]*queue.Result{}, copies: map[deadLetterName][]sentCopy{},
		hurried: map[messagePlace]bool{}, hiddenNotes: map[queueInGroup]hiddenNote{},
	}
}

// fail takes the name of a rule of decision 0050.
func (c *queueCheck) fail(rule, format string, args ...any) {
	c.w.fail("queues", rule+": "+format, args...)
}

func (c *queueCheck) definition(g *groupModel, id uint32) (*queues.Queue, bool) {
	view := c.w.model.metadata.View()
	if p, ok := view.PartitionOf(uint64(g.id)); ok {
		return view.Queues().At(p.Stream, p.Topic, id)
	}
	return nil, false
}

func (c *queueCheck) exists(g *groupModel, id uint32) bool {
	_, ok := c.definition(g, id)
	return ok
}

// isPurged reports whether the metadata has ended a generation of a partition.
func (c *queueCheck) isPurged(g *groupModel, generation uint64) bool {
	p, ok := c.w.model.metadata.View().PartitionOf(uint64(g.id))
	return !ok || p.PurgeGeneration > generation
}

func (c *queueCheck) mayDeliver(at *storedSend) bool {
	return at.begun == 0 || c.w.plan.work.queues.uncommitted || c.w.model.transactions.committed[at.begun]
}

type queueEpoch struct {
	began       *vsr.Prepare
	oldReceipts *int             // the counter for the way in which it has ended
	accepted    map[uint64]int64 // by offset, when a worker was first told so
}

// queueLane is the ops that one process sends for a queue in a partition.
type queueLane struct {
	queueLaneKey
	last *sentQueueOp
}

type queueLaneKey struct {
	n       *node
	process int
	g       *groupModel
	queue   uint32
}

func (l *queueLane) hasDied() bool { return l.n.process != l.process }

// sentQueueOp is an op across its attempts.
type sentQueueOp struct {
	*queueLane
	op         *queue.Op
	latest     *queue.Op // the only attempt for whose response the dispatcher may still wait
	at         int64     // of the first attempt
	answeredAt int64     // with success; 0 until then
	applied    bool
	results    []queue.Result
}

func (s *sentQueueOp) isSuperseded() bool { return s.last != s || s.hasDied() }

// sends records an attempt of a dispatcher.
func (c *queueCheck) sends(n *node, group vsr.GroupID, op *queue.Op) *sentQueueOp {
	if sent := c.ops[op.Sender]; sent != nil {
		sent.latest, sent.answeredAt = op, 0
		return sent
	}
	key := queueLaneKey{n, n.process, c.w.model.group(group), op.Queue}
	if c.lanes[key] == nil {
		c.lanes[key] = &queueLane{queueLaneKey: key}
	}
	sent := &sentQueueOp{queueLane: c.lanes[key], op: op, latest: op, at: c.w.now}
	if !op.IsQuery() {
		c.ops[op.Sender], sent.last = sent, sent
	}
	for _, s := range op.Steps {
		if s.Action == queue.GiveBack || s.Action == queue.Vanish || s.Action == queue.Skip {
			c.returns(sent.queueLane, s)
		}
	}
	return sent
}

// responded checks the response to an attempt.
func (c *queueCheck) responded(sent *sentQueueOp, attempt *queue.Op, r *partition.OffsetReply) {
	switch op := sent.op; {
	case r.Code.Retriable(), r.Code == partition.CodeOutdated && (sent.isSuperseded() || c.isPurged(sent.g, op.Generation)):
	case !c.exists(sent.g, op.Queue):
	case r.Code != galgo.CodeOK:
		c.fail("Q11", "%+v of group %d fails with %v", op.Sender, sent.g.id, r.Code)
	case attempt != sent.latest && !attempt.Repeated && !slices.ContainsFunc(r.Queue.Results, hasRuns): // Its retry may find more.
	case sent.applied && !slices.EqualFunc(r.Queue.Results, sent.results, sameResult):
		c.fail("Q5", "%+v of group %d gets %+v, but has had the results %+v", op.Sender, sent.g.id, r.Queue.Results, sent.results)
	case attempt == sent.latest:
		sent.answeredAt = c.w.now
	}
}

func hasRuns(r queue.Result) bool { return len(r.Runs) > 0 }

func sameResult(a, b queue.Result) bool { return a.Count == b.Count && slices.Equal(a.Runs, b.Runs) }

func (c *queueCheck) stepApplied(s *queue.Step, result *queue.Result) {
	if _, known := c.steps[s.Reason]; known && isOfClient(s) {
		c.fail("Q5", "%+v takes effect again, or after it was refused", *s)
	}
	c.steps[s.Reason] = result
}

// told checks the outcome that a client has got for its steps.
func (c *queueCheck) told(change *dispatch.Change) {
	g := c.w.model.group(vsr.GroupID(change.Source.Partition.Group))
	if change.Code == galgo.CodeTransientNotCommitted || !c.exists(g, change.Source.Queue.ID) {
		return
	}
	for i, s := range change.Steps {
		switch logged := c.steps[s.Reason]; {
		case change.Code == galgo.CodeTransientNotAccepted && logged == nil:
			c.steps[s.Reason] = nil
		case change.Code != galgo.CodeOK || logged == nil || !sameResult(*logged, change.Results[i]):
			c.fail("Q5", "%+v in group %d gets %v and %+v, but the log has %+v", s, g.id, change.Code, change.Results, logged)
		case s.Action == queue.Accept && s.Epoch != 0:
			for offset, accepted := s.From, c.epochs[s.Epoch].accepted; offset < s.To; offset++ {
				if accepted[offset] == 0 && !hasOffset(logged.Runs, offset) {
					accepted[offset] = c.w.now
				}
			}
		}
	}
}

// loggedTake is a take that has leased messages.
type loggedTake struct {
	*queue.Result
	sent   *sentQueueOp
	op     vsr.Op
	holder uint64
	clocks queueClocks

	granted   bool
	seen      []uint64 // by the worker
	returned  uint64   // messages that its node has tried to give back, or has not found
	gapEnd    uint64   // of a gap in which the take ends, until its node has tried to skip that
	endUnread bool     // Its read has stopped at a cold block, and so has not seen that gap.
}

func (t *loggedTake) end() uint64 { return t.Runs[len(t.Runs)-1].To }

// foundNothing follows a read without messages from a replica that has applied the take. One step must pass the rest of the gap,
// whatever its size.
func (t *loggedTake) foundNothing() {
	g := t.sent.g
	_, end := g.at(t.op)
	for offset := t.end(); offset < end && !g.has(t.op, offset); offset++ {
		t.gapEnd = offset + 1
	}
}

func (c *queueCheck) taken(sent *sentQueueOp, holder uint64, result *queue.Result, clocks queueClocks) *loggedTake {
	if sent.answeredAt > 0 {
		c.fail("Q5", "%+v of group %d takes %v, after its node was told that it has taken nothing", sent.op.Sender, sent.g.id, result.Runs)
	}
	t := &loggedTake{Result: result, sent: sent, op: sent.g.head(), holder: holder, clocks: clocks}
	c.takes, c.byHolder[holder] = append(c.takes, t), append(c.byHolder[holder], t)
	return t
}

func (c *queueCheck) returns(lane *queueLane, s queue.Step) {
	for _, t := range c.byHolder[s.Holder] {
		switch {
		case t.sent.queueLane != lane:
		case s.Action == queue.Skip:
			if s.From == t.end() && s.To >= t.gapEnd {
				t.gapEnd = 0
			}
		case hasOffset(t.Runs, s.From):
			t.returned += s.To - s.From
			t.endUnread = t.endUnread || c.w.plan.tiered && s.Action == queue.GiveBack && s.To == t.end()
		}
	}
}

func (t *loggedTake) countExpiry(cover *Coverage, now *queueClocks) {
	if cover.QueueExpired++; !t.granted && t.sent.hasDied() {
		cover.QueueTakerDied++
	}
	cover.QueueFailovers += min((now.primaries-t.clocks.primaries)/2, 1)
	cover.QueueClockAhead += min(now.jumpsAhead-t.clocks.jumpsAhead, 1)
	cover.QueueClockBack += min(now.jumpsBack-t.clocks.jumpsBack, 1)
}

// granted returns the take that a worker has got, or nil after a failure.
func (c *queueCheck) granted(g *dispatch.Grant) *loggedTake {
	for _, t := range slices.Backward(c.byHolder[g.Holder]) {
		if !t.granted && t.Epoch == g.Epoch && uint64(t.sent.g.id) == g.Partition.Group && slices.Equal(t.Runs, g.Runs) {
			t.granted = true
			return t
		}
	}
	c.fail("Q1", "holder %d gets %v of group %d, which no op has leased to it", g.Holder, g.Runs, g.Partition.Group)
	return nil
}

// delivered checks a message for which a worker has asked at some time.
func (c *queueCheck) delivered(t *loggedTake, m *galgo.Message, askedAt int64) {
	g := t.sent.g
	sends, _ := g.at(t.op)
	at, i := sendAt(sends, m.Offset)
	switch accepted := c.epochs[t.Epoch].accepted[m.Offset]; {
	case !isStored(sends, m) || !c.mayDeliver(at) || slices.Contains(t.seen, m.Offset):
		c.fail("Q1", "holder %d gets a message at offset %d of group %d that was not committed there, or gets it twice", t.holder, m.Offset, g.id)
	case accepted > 0 && accepted < askedAt && !g.forgot:
		c.fail("Q1", "offset %d of group %d is delivered, but was accepted at %s", m.Offset, g.id, seconds(accepted))
	case at.send.delivery(i) > c.w.latestWall/1000 && !c.hurried[messagePlace{g, t.sent.queue, m.Offset}]:
		c.fail("Q7", "offset %d of group %d is delivered before any clock has shown its time", m.Offset, g.id)
	case at.send.delivery(i) > 0:
		c.w.cover.QueueScheduled++
	}
	if c.w.cover.QueueDelivered++; !t.sent.n.isMember(g.id) {
		c.w.cover.QueueRemote++
	}
	t.seen = append(t.seen, m.Offset)
}

// checkReturned fails the run if a node that could have given back unseen messages has let them lose an attempt, or has not
// skipped a gap. A node that was slow may still be in the pause before its retry, which is shorter than heldBackMax.
func (c *queueCheck) checkReturned() {
	for until := c.w.now + heldBackMax; slices.ContainsFunc(c.takes, c.isUnsettled) && c.w.now < until && c.w.runFor(second); {
	}
	if i := slices.IndexFunc(c.takes, c.isUnsettled); i >= 0 {
		t, s := c.takes[i], c.takes[i].sent
		if t.gapEnd > 0 {
			c.fail("Q12", "op %d of group %d has taken %v, and %v has not skipped the gap up to offset %d", t.op, s.g.id, t.Runs, s.n, t.gapEnd)
		}
		c.fail("Q2", "op %d of group %d has taken %v, of which %v has delivered %v and given back %d", t.op, s.g.id, t.Runs, s.n, t.seen, t.returned)
	}
}

func (c *queueCheck) isUnsettled(t *loggedTake) bool {
	s := t.sent
	hindered := s.hasDied() || !c.exists(s.g, s.queue) || c.isPurged(s.g, s.op.Generation)
	return !hindered && (t.gapEnd > 0 && !t.endUnread || uint64(len(t.seen))+t.returned < queue.Count(t.Runs))
}
