package vsr

import "math/bits"

// election is what this replica knows of how its view ends or begins.
type election struct {
	cause      Cause
	suspecting bool      // it takes its primary for dead; as primary: it hears no quorum
	observed   View      // highest view seen in use by others
	tries      int       // views since a primary was followed
	leaving    uint32    // bit i: replica i is in this view change
	voted      bool      // this replica has
	merged     bool      // primary-elect: the log of the view is decided
	outcome    outcome   // primary-elect: of the last merge
	votes      []Message // primary-elect: of this view, in order of arrival
}

// suspect tells the others that the primary is silent. The view ends only when a view-change
// quorum says so at the same time: a single replica may itself be the one that is cut off,
// so one-way links or the restarts of one replica cannot end one view after the other.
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

// LinkDown says that the connection to a replica broke. If that is the primary, this replica
// suspects it without waiting for the election timeout.
func (c *Core) LinkDown(replica uint8) {
	if c.status == StatusNormal && replica == c.Primary() && !c.leads() && c.doubt != DoubtAll {
		c.Wake()
		c.noteCause(CauseLinkDown)
		c.clocks.silent = c.clocks.patience
		c.suspect()
	}
}

// onSuspect remembers that another replica hears no primary. Its view may be another one:
// replicas that restart together may have different views.
func (c *Core) onSuspect(m *Message) {
	c.tellView(m.From)
	c.peers[m.From].suspectAt, c.peers[m.From].suspectView = c.now, m.View
	c.tryElection()
}

// tryElection leaves the view when a view-change quorum, this replica among them, hears no
// primary. Suspicions that are not repeated expire.
func (c *Core) tryElection() {
	if !c.election.suspecting || c.status == StatusViewChange || c.needsPersist() {
		return
	}
	count, latest := 1, c.view
	for i := range c.peers {
		if p := &c.peers[i]; p.suspectAt > 0 && c.now-p.suspectAt <= uint64(2*c.timing.RepeatTicks) {
			count++
			latest = max(latest, p.suspectView)
		}
	}
	if count >= c.quorums.ViewChange {
		c.enterViewChange(latest + 1)
	}
}

// enterViewChange leaves the present view for a later one. What the log has of committed ops
// stays; the new view decides about the rest.
func (c *Core) enterViewChange(v View) {
	c.setView(v)
	c.status = StatusViewChange
	c.election.leaving = c.self()
	c.sendViewChange()
}

// setView moves to a later view and forgets what belonged to the one before.
func (c *Core) setView(v View) {
	c.verified = min(c.verified, c.commitMax)
	if c.transfer.stage == transferInstalling {
		c.verified = c.commitOut
	}
	if v > c.view {
		// A commit point holds only for the log that it came with. Its sender may have had it from
		// a checkpoint of a view after v, and v may have another op there.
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
		patience: c.clocks.patience, probe: c.timing.ProbeTicks, beat: c.clocks.beat, beatView: c.clocks.beatView,
		statusMax: c.patience(c.timing.ViewChangeTicks),
	}
}

// sendViewChange sends, or repeats, start_view_change and the vote.
func (c *Core) sendViewChange() {
	c.broadcast(&Message{Kind: MessageStartViewChange})
	if c.election.voted {
		c.sendVote()
		return
	}
	c.tryVote()
}

// sendVote sends the vote to the primary-elect. The vote is made anew each time, as a
// checkpoint may have been installed since the last one.
func (c *Core) sendVote() {
	if c.Primary() != c.cfg.Replica {
		m := c.vote()
		m.To = c.Primary()
		c.send(&m)
	}
}

// leavers counts the replicas that are known to be in this view change.
func (c *Core) leavers() int { return bits.OnesCount32(c.election.leaving) }

// onStartViewChange joins a view change and votes when enough others are in it. A restarted
// replica does not join before it has asked for the present view.
func (c *Core) onStartViewChange(m *Message) {
	if !c.joinViewChange(m) {
		return
	}
	c.election.leaving |= 1 << m.From
	c.tryVote()
}

// joinViewChange follows a message of a view change into its view and reports whether this
// replica is in that view change. If not, as this replica's view is later or has begun, the
// message counts as a suspicion: its sender hears no primary. A primary tells it the view.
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

// tryVote votes once, when enough others are in this view change.
func (c *Core) tryVote() {
	others := (c.cfg.Replicas - 1) / 2
	if c.status != StatusViewChange || c.election.voted || c.leavers()-1 < others {
		return
	}
	c.election.voted = true
	c.castVote()
}

func (c *Core) castVote() {
	if c.Primary() == c.cfg.Replica {
		own := c.vote()
		own.From, own.View, own.LogView, own.Boot = c.cfg.Replica, c.view, c.logView, c.cfg.Boot
		c.recordVote(&own)
		return
	}
	c.sendVote()
}

// vote describes this replica's log above its commit point. For each op it gives one of
// three answers:
//
//   - it has the op, with this header;
//   - it never had it: above its head and above Doubt;
//   - it cannot tell: above its head and up to Doubt, or from a hole on. While a checkpoint
//     replaces the log, or if the log is longer than a vote can describe, it cannot tell about any op (Unknown).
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
	if !m.Unknown && !m.chained() || m.LogView > m.View || !c.joinViewChange(m) || c.Primary() != c.cfg.Replica {
		return
	}
	c.election.leaving |= 1 << m.From
	c.tryVote()
	c.recordVote(m)
}

// recordVote keeps one vote of each replica: the first one, unless that could not tell and a
// later one can, or the replica has restarted and votes anew.
func (c *Core) recordVote(m *Message) {
	for i := range c.election.votes {
		if v := &c.election.votes[i]; v.From == m.From {
			if m.Boot <= v.Boot && !tellsMore(m, v) {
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

// tellsMore reports whether a vote can tell about ops of which an earlier one of its sender could not.
func tellsMore(m, earlier *Message) bool {
	return !m.Unknown && (earlier.Unknown || m.Boot == earlier.Boot && m.Doubt < earlier.Doubt)
}

// tryMerge decides the log of the view, if the votes suffice, and starts to install it.
// log_view does not rise yet: it may only name this view when this disk has all of its log.
func (c *Core) tryMerge() {
	if c.election.merged {
		return
	}
	var log mergedLog
	log, c.election.outcome = merge(c.quorums, dropFormerLives(c.election.votes))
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
