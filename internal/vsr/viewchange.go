package vsr

import "math/bits"

// election is this replica's state in a view change, which has four phases:
//
//  1. Suspect. A backup that gets no heartbeats broadcasts suspect, but stays in its view, as with
//     Raft's PreVote. A replica that is partitioned, or keeps restarting, thus cannot depose a
//     healthy primary.
//  2. Leave. When a view-change quorum suspects at the same time, the replica makes the next view
//     durable and broadcasts start_view_change. It never acknowledges in an earlier view again.
//  3. Vote. Each replica sends the headers of its uncommitted ops to the primary-elect, which is
//     determined by the view number. Unlike a Raft leader, it need not have the longest log.
//  4. Install. The primary-elect merges the votes, fetches the bodies that it lacks, and makes that
//     log durable. Only then does it raise log_view and send start_view. The backups install the
//     same log before they acknowledge.
type election struct {
	cause      Cause
	suspecting bool      // the primary is suspected; on the primary: it hears from no quorum
	observed   View      // the highest view seen running on other replicas
	tries      int       // views entered since the last one that ran
	leaving    uint32    // bit i: replica i has joined this view change
	voted      bool      // this replica has voted
	merged     bool      // primary-elect: the log of the view is decided
	outcome    outcome   // primary-elect: the result of the last merge
	votes      []Message // primary-elect: the votes for this view, in order of arrival
}

// suspect broadcasts that the primary has timed out. The view ends only when a view-change quorum
// suspects at the same time, because a single replica may be the one that is partitioned.
func (c *Core) suspect() {
	if c.election.suspecting {
		return
	}
	c.noteCause(CauseSilence)
	c.election.suspecting = true
	c.clocks.repeat = 0
	c.sendSuspicion()
}

func (c *Core) sendSuspicion() {
	c.broadcast(&Message{Kind: MessageSuspect})
	c.tryElection()
}

// LinkDown reports that the connection to a replica has broken. If that replica is the primary,
// this one suspects it without waiting for the election timeout.
func (c *Core) LinkDown(replica uint8) {
	if c.status == StatusNormal && replica == c.Primary() && !c.leads() && c.doubt != DoubtAll {
		c.Wake()
		c.noteCause(CauseLinkDown)
		c.clocks.silent = c.clocks.electionTimeout
		c.suspect()
	}
}

// onSuspect records that another replica has no contact with a primary. Its view may differ from
// this replica's, because replicas that restart together can be in different views.
func (c *Core) onSuspect(m *Message) {
	c.announceView(m.From)
	c.peers[m.From].suspectAt, c.peers[m.From].suspectView = c.now, m.View
	c.tryElection()
}

// tryElection starts a view change when a view-change quorum, including this replica, suspects the
// primary. A suspicion expires unless it is resent.
func (c *Core) tryElection() {
	if !c.election.suspecting || c.status == StatusViewChange || c.needsPersist() {
		return
	}
	suspecters, latest := c.self(), c.view
	for i := range c.peers {
		if p := &c.peers[i]; p.suspectAt > 0 && c.now-p.suspectAt <= uint64(2*c.timing.RepeatTicks) {
			suspecters |= 1 << i
			latest = max(latest, p.suspectView)
		}
	}
	if bits.OnesCount32(suspecters) >= c.quorums.ViewChange {
		c.enterViewChange(c.viewAfterSuspicion(latest, suspecters))
	}
}

// enterViewChange leaves the current view for a later one. Committed ops stay in the log, and the
// new view decides about the rest.
func (c *Core) enterViewChange(v View) {
	c.setView(v)
	c.status = StatusViewChange
	c.election.leaving = c.self()
	c.sendViewChange()
}

// setView moves to a view and resets all per-view state.
func (c *Core) setView(v View) {
	c.verified = min(c.verified, c.commitMax)
	if c.transfer.stage == transferInstalling {
		c.verified = c.commitOut
	}
	if v > c.view {
		// A commit point is valid only for the log that it came with. Its sender may have learned
		// it from a checkpoint of a view later than v, and v may have a different prepare at that
		// op.
		c.commitMax = c.verified
	}
	c.view, c.entered = v, c.now
	c.target = nil
	c.cause = c.election.cause
	c.election = election{observed: c.election.observed, tries: c.election.tries + 1}
	for i := range c.peers {
		c.peers[i].suspectAt, c.peers[i].installed, c.peers[i].held = 0, false, 0
	}
	for i := range c.log.entries {
		c.log.entries[i].acks &= c.self()
	}
	c.clocks = clocks{
		electionTimeout: c.clocks.electionTimeout, probe: c.timing.ProbeTicks, beat: c.clocks.beat, beatView: c.clocks.beatView,
		statusMax: c.timeout(c.timing.ViewChangeTicks),
	}
}

// sendViewChange sends or resends start_view_change and the vote.
func (c *Core) sendViewChange() {
	c.broadcast(&Message{Kind: MessageStartViewChange})
	if c.election.voted {
		c.sendVote()
		return
	}
	c.tryVote()
}

// sendVote sends the vote to the primary-elect. It builds the vote each time, because a checkpoint
// may have been installed since the last one.
func (c *Core) sendVote() {
	if c.Primary() != c.replica {
		m := c.vote()
		m.To = c.Primary()
		c.send(&m)
	}
}

// leavers counts the replicas that are known to have joined this view change.
func (c *Core) leavers() int { return bits.OnesCount32(c.election.leaving) }

// onStartViewChange joins a view change, and votes when enough other replicas have joined. A
// restarted replica does not join before it has probed for a running view.
func (c *Core) onStartViewChange(m *Message) {
	if !c.joinViewChange(m) {
		return
	}
	c.election.leaving |= 1 << m.From
	c.tryVote()
}

// joinViewChange enters the view of a view change message if it is later, and reports whether this
// replica is now in that view change. If it is not, because its own view is later or already
// running, the message counts as a suspect message, and a primary responds with start_view.
func (c *Core) joinViewChange(m *Message) bool {
	if c.status == StatusRecovering && !c.election.suspecting || c.doubt == DoubtAll {
		return false
	}
	if m.View > c.view {
		c.noteCause(CauseOthersLeft)
		c.enterViewChange(m.View)
	}
	if m.View == c.view && c.status == StatusViewChange {
		return true
	}
	c.onSuspect(m)
	return false
}

// tryVote votes once, when enough other replicas have joined this view change.
func (c *Core) tryVote() {
	others := (c.replicas - 1) / 2
	if c.status != StatusViewChange || c.election.voted || c.leavers()-1 < others {
		return
	}
	c.election.voted = true
	c.castVote()
}

func (c *Core) castVote() {
	if c.Primary() == c.replica {
		own := c.vote()
		own.From, own.View, own.LogView, own.Boot = c.replica, c.view, c.logView, c.cfg.Boot
		c.recordVote(&own)
		return
	}
	c.sendVote()
}

// vote builds the do_view_change message, which describes the log above the commit point. For each
// op it says one of three things:
//
//   - The replica has the op, with this header.
//   - Nack: it never had the op. This applies above both its head and Doubt.
//   - Unknown: it may have had the op. This applies above its head up to Doubt, and from the first
//     hole on. It applies to every op (Message.Unknown) during a checkpoint transfer, or if the log
//     is too long for a vote.
func (c *Core) vote() Message {
	m := Message{Kind: MessageDoViewChange, Op: c.log.head, Identity: c.log.headIdentity, Doubt: c.doubt, Rest: &Rest{Boots: c.boots()}}
	commit := min(c.commitMax, c.verified)
	if c.transferring() || c.log.head-commit > PipelineCeiling {
		m.Unknown = true
		return m
	}
	m.Commit = commit
	m.CommitIdentity, _ = c.log.identity(commit)
	m.Headers = c.log.headers(commit+1, c.log.head)
	c.endBeforeHole(&m)
	return m
}

// onDoViewChange collects votes as the primary-elect.
func (c *Core) onDoViewChange(m *Message) {
	if !m.Unknown && !m.chained() || m.LogView > m.View || !c.joinViewChange(m) || c.Primary() != c.replica {
		return
	}
	c.election.leaving |= 1 << m.From
	c.tryVote()
	c.recordVote(m)
}

// recordVote keeps one vote for each replica. A later vote replaces the first only if it is
// definite about more ops, or if the replica has restarted.
func (c *Core) recordVote(m *Message) {
	for i := range c.election.votes {
		if v := &c.election.votes[i]; v.From == m.From {
			if m.Boot <= v.Boot && !knowsMore(m, v) {
				return
			}
			*v = *m
			c.tryMerge()
			return
		}
	}
	c.election.votes = append(c.election.votes, *m)
	c.tryMerge()
}

// knowsMore reports whether a vote is definite about ops that were "unknown" in its sender's
// earlier vote.
func knowsMore(m, earlier *Message) bool {
	return !m.Unknown && (earlier.Unknown || m.Boot == earlier.Boot && m.Doubt < earlier.Doubt)
}

// tryMerge decides the log of the view if there are enough votes, and starts to install it.
// log_view is not raised until that log is durable on this replica.
func (c *Core) tryMerge() {
	if c.election.merged {
		return
	}
	var log mergedLog
	log, c.election.outcome = merge(c.quorums, dropStaleVotes(c.election.votes))
	if c.election.outcome != mergeReady {
		return
	}
	c.election.merged = true
	if log.nacked {
		c.nacked++
	}
	c.learnCommit(log.commit)
	c.setTarget(target{
		op: log.op, identity: log.identity, install: true,
		below: log.commit, belowIdentity: log.commitIdentity, items: itemsOf(log.headers),
	})
	c.advance()
}
