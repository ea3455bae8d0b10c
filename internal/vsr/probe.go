package vsr

import "math/bits"

// recover starts a replica after a restart or a disk replacement. A former primary does not resume
// its view, because it has lost its pipeline. The replica probes for the current view, and joins an
// election only if no view is running.
func (c *Core) recover() {
	c.status = StatusRecovering
	c.clocks.probe = 1
	c.clocks.electionTimeout = c.timeout(c.timing.ElectionTicks)
	if c.log.base < c.log.head {
		c.barrier = c.log.head
	}
}

// tickProbe broadcasts request_start_view every ProbeTicks.
func (c *Core) tickProbe() {
	c.clocks.probe--
	if c.clocks.probe > 0 {
		return
	}
	c.clocks.probe = c.timing.ProbeTicks
	c.clocks.probes++
	q := c.viewRequest()
	c.broadcast(&q)
}

// nobodyLeads reports whether no view is running, so that no response to a probe can be expected. A
// primary never probes, so this is certain once all replicas have probed. If only a view-change
// quorum has probed, the primary may be one of the other replicas, and gets two probe intervals to
// respond.
func (c *Core) nobodyLeads() bool {
	asked := 1 + bits.OnesCount32(c.probers())
	return asked == c.replicas || asked >= c.quorums.ViewChange && c.clocks.probes >= 2
}

// probers returns the other replicas that have requested the view recently.
func (c *Core) probers() (set uint32) {
	for i := range c.peers {
		if p := &c.peers[i]; p.probedAt > 0 && c.now-p.probedAt <= uint64(2*c.timing.ProbeTicks) {
			set |= 1 << i
		}
	}
	return set
}

// viewRequest returns a request_start_view. It promises nothing, so it need not wait for the
// replica's own view to become durable.
func (c *Core) viewRequest() Message {
	return Message{Kind: MessageRequestStartView, Doubt: c.doubt}
}

// requestNewerView requests start_view from the primary of a newer view, after a prepare or commit
// has shown that the view is running. It sends one request for each new view, and retries at the
// probe interval.
func (c *Core) requestNewerView(m *Message) {
	if m.View <= c.election.observed && c.clocks.probe > 0 {
		return
	}
	c.election.observed = max(c.election.observed, m.View)
	c.clocks.probe = c.timing.ProbeTicks
	q := c.viewRequest()
	q.To = c.primaryOf(m.View)
	if q.To != c.replica {
		c.send(&q)
	}
}

// onRequestStartView responds with start_view if this replica is the primary. There are three
// special cases:
//
//   - The sender's disk was replaced. Every replica responds, because the sender must learn which
//     views it may have taken part in.
//   - The sender is the primary of this view, so it has restarted. It is suspected without waiting
//     for the election timeout. Its log_view shows that the request is not a delayed one from
//     before it became primary.
//   - The sender has already entered a later view, and can never return to this one. The primary
//     starts a view change so that the sender can take part again.
func (c *Core) onRequestStartView(m *Message) {
	c.peers[m.From].probedAt = max(c.now, 1) // 0 means never, and this request may precede the first tick.
	switch {
	case c.leads() && m.View > c.view:
		v := m.View
		if c.primaryOf(v) == m.From {
			v++
		}
		c.noteCause(CausePromised)
		c.enterViewChange(v)
	case c.doubt == DoubtAll || c.needsPersist():
	case c.leads():
		c.sendStartView(m.From, m.Boot)
	case m.Doubt == DoubtAll:
		c.send(&Message{Kind: MessagePresentView, To: m.From, Echo: m.Boot})
		if c.replicas == 2 {
			c.electWithout(m)
		}
	}
	if c.status == StatusNormal && m.From == c.Primary() && m.View == c.view && m.LogView == m.View && c.doubt != DoubtAll {
		c.noteCause(CauseRestarted)
		c.clocks.silent = c.clocks.electionTimeout
		c.suspect()
	}
}

// electWithout makes this replica the primary of a group of two whose other member has lost its disk. That one votes only
// once it has the log of a view, so no view would ever begin. Every commit and every view has needed this replica, so its
// vote decides, and the probe counts as a vote of "unknown".
func (c *Core) electWithout(probe *Message) {
	if c.status != StatusViewChange || c.Primary() != c.replica {
		v := c.view + 1
		if c.primaryOf(v) != c.replica {
			v++
		}
		c.noteCause(CauseRestarted)
		c.enterViewChange(v)
	}
	c.recordVote(&Message{Kind: MessageDoViewChange, From: probe.From, View: c.view, Boot: probe.Boot, Unknown: true, Rest: &emptyRest})
}

// onPresentView processes a response to the probe of a replica whose disk was replaced.
func (c *Core) onPresentView(m *Message) { c.noteResponse(m) }

// noteResponse records which replicas have responded to a probe since startup, if this replica's
// disk was replaced.
func (c *Core) noteResponse(m *Message) {
	if m.Echo != c.cfg.Boot || c.doubt != DoubtAll {
		return
	}
	c.responders |= 1 << m.From
	c.responderView = max(c.responderView, m.View)
}

// trusts reports whether a replica whose disk was replaced may adopt the view of a start_view.
//
// Before it lost its disk, the replica may have voted in view 6, while a partitioned primary still
// runs view 5. If it joined view 5, its acknowledgements could commit an op that view 6 does not
// have. So a view-change quorum of other replicas must have reported their views since this
// startup, and the view must be the latest of them. Every quorum that the replica was ever part of
// includes one of those replicas.
func (c *Core) trusts(m *Message) bool {
	others := 0
	for i := range c.replicas {
		others += int(c.responders >> i & 1)
	}
	return m.Echo == c.cfg.Boot && m.View >= c.responderView && others >= min(c.quorums.ViewChange, c.replicas-1)
}

// acceptBoot reports whether a message has the sender's highest known boot number, that is, comes
// from its latest process. Messages from an earlier process are dropped, because the sender's disk
// may have been replaced since. For the same reason, a new boot number withdraws the sender's
// acknowledgements until it sends them again.
func (c *Core) acceptBoot(from uint8, boot uint64) bool {
	p := &c.peers[from]
	if boot < p.boot {
		return false
	}
	if p.boot == 0 {
		p.boot = boot // first contact: there is nothing to withdraw
	}
	if boot > p.boot {
		p.boot, p.installed, p.held, p.suspectAt, p.probedAt = boot, false, 0, 0, 0
		for i := range c.log.entries {
			c.log.entries[i].acks &^= 1 << from
		}
	}
	return true
}

// boots returns the highest known boot number of each replica.
func (c *Core) boots() []uint64 {
	boots := make([]uint64, c.replicas)
	for i := range boots {
		boots[i] = c.peers[i].boot
	}
	boots[c.replica] = c.cfg.Boot
	return boots
}

// dropStaleVotes drops each vote whose sender has restarted or lost its disk since, according to
// the boot numbers in another vote. Before a replica with a new disk takes part again, a
// view-change quorum of others has responded to it, so every quorum of votes includes one that
// knows its new boot number.
func dropStaleVotes(votes []Message) []Message {
	var kept []Message
	for i := range votes {
		over := false
		for j := range votes {
			if b := votes[j].Boots; int(votes[i].From) < len(b) {
				over = over || b[votes[i].From] > votes[i].Boot
			}
		}
		if !over {
			kept = append(kept, votes[i])
		}
	}
	return kept
}
