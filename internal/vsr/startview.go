package vsr

// sendStartViews sends start_view to all backups.
func (c *Core) sendStartViews() {
	c.clocks.heartbeat = 0
	for i := range c.peers {
		if uint8(i) != c.replica {
			c.sendStartView(uint8(i), 0)
		}
	}
}

// sendStartView sends the headers of the view's log from the commit point on. Given only the op
// number of the head, a backup could keep prepares that the view has discarded. echo is the
// requester's boot number, or 0 if the message was not requested.
func (c *Core) sendStartView(to uint8, echo uint64) {
	id, _ := c.log.identity(c.commitMax)
	c.send(&Message{
		Kind: MessageStartView, To: to, Echo: echo, Op: c.log.head, Identity: c.log.headIdentity,
		Rest: &Rest{CommitIdentity: id, Headers: c.log.headers(c.commitMax+1, c.log.head)},
	})
}

// announceView sends start_view to a replica in an older view, if this replica is the primary.
func (c *Core) announceView(to uint8) {
	if c.leads() {
		c.sendStartView(to, 0)
	}
}

// onStartView processes the log of a view from its primary.
func (c *Core) onStartView(m *Message) {
	if m.From != c.primaryOf(m.View) || m.View < c.view || !m.chained() {
		return
	}
	c.noteResponse(m)
	if m.View >= c.lastStartView.view {
		c.lastStartView = startViewReceipt{m.View, c.now}
	}
	switch {
	case c.doubt == DoubtAll && !c.trusts(m):
	case m.View > c.view || c.status == StatusViewChange:
		c.adopt(m)
	case c.status == StatusRecovering:
		// This message may be old: the log of the view may have grown since, and this replica may
		// have acknowledged the new ops before it restarted. So only a response to a request made
		// since the restart may lower the head.
		if m.LogView > c.logView || m.Echo == c.cfg.Boot {
			c.adopt(m)
		}
	case c.settled():
		c.follow(m)
	case c.target == nil:
		c.adopt(m)
	default:
		// The log of this view is already being installed. Restarting with a later head would
		// discard the bodies fetched so far.
		c.learnCommit(m.Commit)
	}
	c.advance()
}

// startViewReceipt records the latest view of which a start_view has arrived, and the tick of the last one.
type startViewReceipt struct {
	view View
	tick uint64 // 0: never
}

// KnownPrimary returns the replica to which requests should go, and whether that is known.
// The result is only a hint, and permits no read.
//
// A backup gets no heartbeats until it has the log of the view, which takes hours if it needs a large
// checkpoint. Its node must forward the writes of its clients meanwhile, so it goes by the start_view that
// the primary repeats, even if it may not adopt that view yet. During a transfer the last one does not
// expire: an idle primary that is not the source hears nothing from this backup, and stops repeating it.
func (c *Core) KnownPrimary() (uint8, bool) {
	if c.status == StatusLearner {
		return c.Primary(), c.Hears()
	}
	last := c.lastStartView
	valid := c.transferring() || c.now-last.tick < uint64(c.timing.ElectionTicks)
	if !c.settled() && last.tick > 0 && last.view >= c.view && valid {
		return c.primaryOf(last.view), true
	}
	return c.Primary(), c.status == StatusNormal && c.Hears()
}

// follow treats a repeated start_view like a heartbeat. A replica in StatusNormal never lowers its
// head within a view, because it may have acknowledged those ops.
func (c *Core) follow(m *Message) {
	c.learnCommit(m.Commit)
	if m.Op > c.log.head && c.target == nil {
		c.setTarget(target{op: m.Op, identity: m.Identity, commit: m.Commit, below: m.Commit, belowIdentity: m.CommitIdentity, items: itemsOf(m.Headers)})
	}
	c.ack()
}

// adopt makes this replica a backup of the view. It does not raise log_view; finishInstall does,
// once the log is durable up to the announced head. Otherwise the replica could crash in between
// and then vote with the new log_view and only a part of that log, which would override votes that
// have the committed ops.
func (c *Core) adopt(m *Message) {
	c.noteLogLength(m)
	c.setView(m.View)
	c.status = StatusNormal
	c.restartElectionClock()
	c.heard = true
	c.barrier = m.Op // an earlier primary may have acknowledged any op up to here, and none above
	c.learnCommit(m.Commit)
	c.setTarget(target{
		op: m.Op, identity: m.Identity, commit: m.Commit, install: true,
		below: m.Commit, belowIdentity: m.CommitIdentity, items: itemsOf(m.Headers),
	})
}

// finishInstall raises log_view once the log of the view is durable on this replica. A
// primary-elect becomes the primary at that moment. Other replicas learn of it only when the new
// log_view is durable.
func (c *Core) finishInstall() {
	t := c.target
	if t == nil || !t.install || !t.joined || c.log.held < t.installOp || c.transferring() {
		return
	}
	t.install = false
	c.logView, c.doubt = c.view, 0
	c.verified = max(c.verified, min(c.log.head, t.op))
	if c.status == StatusViewChange {
		c.becomePrimary()
	}
	if t.op <= c.log.head {
		c.target = nil
	}
	c.announce()
}

// becomePrimary starts the view. All uncommitted ops stay in the pipeline, and no new op enters
// before the view is durable. An earlier primary may have acknowledged any of those ops to a
// client, so this one serves nothing until it has applied them all (the barrier).
func (c *Core) becomePrimary() {
	c.status = StatusNormal
	c.barrier = c.log.head
	c.verified = c.log.head
	c.restartElectionClock()
	c.heard = true
	for i := range c.peers {
		c.peers[i].heardAt = c.now
	}
	c.election.votes = nil
}
