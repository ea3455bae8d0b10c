package vsr

import "slices"

// learner is what a replica knows about a learner that has requested its commit point.
type learner struct {
	Member
	heardAt  uint64 // tick of its last request
	caughtUp bool   // as of that request
}

// stepOutsider processes a message that is not from a member of this replica's epoch, or any message at a learner. Such a
// message counts for no quorum.
func (c *Core) stepOutsider(m *Message) {
	c.Wake()
	if m.Epoch > c.epoch && c.epochs.sources.noteLater(m.From, m.Epoch) && c.target != nil && c.target.source == m.From {
		c.repeatRequests()
	}
	if !m.Kind.ofConsensus() {
		c.stepNode(m)
	}
	switch {
	case m.Kind == MessageCommitPoint || m.Kind == MessageCommitted:
	case m.Epoch < c.epoch && !m.Learner && m.Kind != MessageRequestCommitPoint:
		c.sendCommitPoint(&Message{To: m.From})
	case m.Epoch > c.epoch && (c.status != StatusLearner || c.target == nil):
		c.requestCommitPoint(m.From)
	}
}

// requestCommitPoint skips this replica's own node, which is that of the primary if the member on its former disk led.
func (c *Core) requestCommitPoint(node uint8) {
	if node != c.node() {
		c.send(&Message{Kind: MessageRequestCommitPoint, To: node, Low: c.log.base, Beat: c.now, Echo: c.cfg.Self.ID})
	}
}

// seeksCommitPoint reports whether this replica requests the commit point from its sources every heartbeat interval.
func (c *Core) seeksCommitPoint() bool {
	return c.status == StatusLearner || c.epochs.sources.recorded > c.epoch
}

func (c *Core) tickCommitPoint() {
	if c.epochs.request--; c.epochs.request <= 0 && c.seeksCommitPoint() {
		c.requestCommitPoints()
	}
}

// requestCommitPoints asks only the primary while that responds, because the metadata has a learner on most nodes.
func (c *Core) requestCommitPoints() {
	c.epochs.request = c.timing.HeartbeatTicks
	if c.confirmedWithin(2*c.timing.HeartbeatTicks) && c.epochs.sources.recorded <= c.epoch {
		c.requestCommitPoint(c.nodeOf(c.Primary()))
		return
	}
	for _, node := range c.sourceNodes() {
		c.requestCommitPoint(node)
	}
}

func (c *Core) confirmedWithin(ticks int) bool { return c.epochs.confirmedAt > c.ticksAgo(ticks) }

// onRequestCommitPoint judges the lag of a learner now, because a busy group commits many ops between two of its requests.
func (c *Core) onRequestCommitPoint(m *Message) {
	e, response := &c.epochs, Message{To: m.From}
	e.learners = slices.DeleteFunc(e.learners, func(l learner) bool { return l.Node == m.From || !c.streamsTo(l) })
	if m.Learner {
		e.learners = append(e.learners, learner{Member{m.From, m.Echo}, c.now, m.Low+windowMax >= c.commitMax})
	}
	if c.leads() && c.Current() {
		response.Beat, response.Echo = m.Beat, m.Boot
	}
	c.sendCommitPoint(&response)
}

// sendCommitPoint names the last applied op. A replica with a hole may not have applied the op that began its epoch, and
// names that one instead, so that the receiver can enter too.
func (c *Core) sendCommitPoint(m *Message) {
	op := max(c.log.base, c.epochs.current.Op)
	if id, ok := c.log.identity(op); ok && op <= min(c.verified, c.commitMax) {
		m.Kind, m.Op, m.Identity = MessageCommitPoint, op, id
		c.send(m)
	}
}

func (c *Core) streamsTo(l learner) bool { return l.heardAt >= c.ticksAgo(c.timing.ElectionTicks) }

// Learners yields the nodes of the learners that have requested the commit point within the election timeout.
func (c *Core) Learners(yield func(node uint8) bool) {
	for _, l := range c.epochs.learners {
		if c.streamsTo(l) && !yield(l.Node) {
			return
		}
	}
}

func (c *Core) learnerCaughtUp(m Member) bool {
	return slices.ContainsFunc(c.epochs.learners, func(l learner) bool {
		return l.Member == m && l.caughtUp && l.heardAt >= c.ticksAgo(2*c.timing.HeartbeatTicks)
	})
}

// announceCommitted makes a primary pass on an op that it hands out to be applied.
//
// Learners get a reconfiguration only from a replica that has entered its epoch. A single member that crashes before
// could lose the op, if corruption makes it look like a torn write. The backups are told at once, because this primary
// is about to leave their epoch.
func (c *Core) announceCommitted(e *entry) {
	if e.header.Op == c.log.head && c.EndsEpoch() {
		c.sendHeartbeats(false)
		return
	}
	for _, l := range c.epochs.learners {
		if e.prepare != nil && c.streamsTo(l) {
			c.send(&Message{Kind: MessageCommitted, To: l.Node, Op: e.header.Op, Identity: e.header.Identity, Prepare: e.prepare})
		}
	}
}

// onCommitPoint makes a learner fetch the log up to a committed op, which the message may carry. A member becomes a
// learner if the op is from a later epoch.
func (c *Core) onCommitPoint(m *Message) {
	if m.Epoch > c.epoch {
		c.epochs.laterAt = c.now
		c.becomeLearner()
	}
	c.noteConfirmation(m)
	if c.status != StatusLearner || m.Op <= c.verified || m.Prepare != nil && !c.ofThisGroup(m.Prepare) {
		return
	}
	c.learnCommit(m.Op)
	first := c.target == nil
	switch t := (target{op: m.Op, identity: m.Identity, commit: m.Op, below: m.Op, belowIdentity: m.Identity, source: m.From}); {
	case c.target == nil && m.Prepare == nil:
		c.setTarget(t)
	case c.target == nil:
		t.below, t.belowIdentity, t.items = m.Op-1, m.Prepare.Parent, []item{itemOf(&m.Prepare.Header, m.Prepare)}
		c.setTarget(t)
	case m.Prepare != nil:
		c.followCommitted(m.Prepare)
	}
	if first && c.log.head == 0 && m.Op > windowMax || c.fallsBehind(m.Op) { // A checkpoint is cheaper than a long log, and has a rate limit.
		c.beginTransfer(m.From)
	}
	c.advance()
}

// earlyMax limits target.early.
const earlyMax = 32

// followCommitted extends the repair by an op that the primary has passed on. One that has overtaken another waits for it.
// Otherwise all later ones would be dropped until the repair ends, and the source would have to read them from its disk.
func (c *Core) followCommitted(p *Prepare) {
	t := c.target
	if p.Op > t.op+1 {
		if len(t.early) < earlyMax {
			t.early = append(t.early, p)
		}
		return
	}
	for c.extendTarget(p); c.target == t; c.extendTarget(p) {
		i := slices.IndexFunc(t.early, func(p *Prepare) bool { return p.Op <= t.op+1 })
		if i < 0 {
			return
		}
		p = t.early[i]
		t.early = slices.Delete(t.early, i, i+1)
	}
}

// lag is the number of ops that a learner lacked at a tick.
type lag struct {
	ops Op
	at  uint64
}

// fallsBehind reports whether a learner that lacks more than a window has gained less than a quarter of one in two election
// timeouts. The log then grows about as fast as its source can read it, and no repair would ever end.
func (c *Core) fallsBehind(commit Op) bool {
	was, lacks := &c.epochs.lag, commit-min(commit, c.log.head)
	switch {
	case c.commitMax <= c.log.head+windowMax || c.transferring():
		*was = lag{}
	case commit < c.commitMax: // The message is outdated, or from a replica that lags too.
	case was.ops == 0 || lacks+windowMax/4 <= was.ops:
		*was = lag{lacks, c.now}
	default:
		return was.at < c.ticksAgo(2*c.timing.ElectionTicks)
	}
	return false
}

// becomeLearner leaves the view for good. The log is about to get ops of later views, and a restart must not find them
// in the log of the view that this replica is in.
func (c *Core) becomeLearner() {
	if c.status != StatusLearner {
		c.setView(c.view + 1)
		c.status = StatusLearner
	}
}

// mayLearn reports whether a learner may append a committed op. One that is a member of its epoch first raises its view
// to that of the op, because it may vote again.
func (c *Core) mayLearn(p *Prepare) bool {
	if c.EndsEpoch() || c.transferring() {
		return false
	}
	if c.epochs.named && p.Op > c.epochs.current.Op {
		c.view = max(c.view, p.View)
	}
	return !c.needsPersist()
}

// noteConfirmation lets a learner serve reads, like a backup that has got a heartbeat. The time counts from its request,
// because the response may have been delayed.
func (c *Core) noteConfirmation(m *Message) {
	e := &c.epochs
	if e.named || m.Learner || m.Epoch != c.epoch || len(e.current.Members) == 0 || m.Echo != c.cfg.Boot || m.View < c.view || m.Beat <= e.confirmedAt || m.Beat > c.now {
		return
	}
	if !c.Hears() || m.View > c.view {
		c.barrier = max(c.barrier, m.Commit)
	}
	c.view, e.confirmedAt = m.View, m.Beat
}

// tickLearner makes a learner a member again if the later epoch has fallen silent, because the other members may need its
// vote to commit the reconfiguration again.
func (c *Core) tickLearner() {
	if c.tickBehind(); c.clocks.behind >= c.timing.ElectionTicks { // It may be far behind when it reaches the op that is due.
		c.barrier = max(c.barrier, c.commitMax)
	}
	switch {
	case !c.epochs.named || c.epochs.laterAt >= c.ticksAgo(c.timing.ElectionTicks) || c.transferring():
	case c.doubt == DoubtAll:
		c.setView(c.view + 1)
		c.recover()
	default:
		c.enterViewChange(c.view + 1)
	}
}
