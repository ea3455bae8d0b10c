package vsr

// Timing has all intervals and timeouts, in ticks; a tick is 10 ms in production. Zero
// means the default.
type Timing struct {
	HeartbeatTicks  int // between commit messages of a primary
	RetransmitTicks int // before an unacknowledged prepare is resent; backs off to 16 times this
	ElectionTicks   int // of silence before a primary is suspected
	ViewChangeTicks int // in one view change before the next view is tried
	RepeatTicks     int // before a view change message is resent
	ProbeTicks      int // between request_start_view messages
	ProbeAttempts   int // unanswered probes before a restarted replica joins an election
	RepairTicks     int // before repair switches to another source
	TransferRounds  int // periods of RepairTicks without progress before a transfer is abandoned
	// CommitTicks is the delay after which the primary announces a commit point that no later
	// prepare has carried, so that clients can read those ops from backups. 0 means with the next
	// heartbeat.
	CommitTicks int
	// ContactTicks is the delay after which the replicas of a new group contact each other. 0 means with the first
	// heartbeat.
	ContactTicks int
}

// Defaults of Timing.
var timingDefault = Timing{
	HeartbeatTicks: 50, RetransmitTicks: 25, ElectionTicks: 500, ViewChangeTicks: 500, RepeatTicks: 50,
	ProbeTicks: 100, ProbeAttempts: 5, RepairTicks: 100, TransferRounds: 5,
}

func (t Timing) complete() Timing {
	d := timingDefault
	for _, f := range []struct{ set, standard *int }{
		{&t.HeartbeatTicks, &d.HeartbeatTicks}, {&t.RetransmitTicks, &d.RetransmitTicks},
		{&t.ElectionTicks, &d.ElectionTicks}, {&t.ViewChangeTicks, &d.ViewChangeTicks},
		{&t.RepeatTicks, &d.RepeatTicks}, {&t.ProbeTicks, &d.ProbeTicks},
		{&t.ProbeAttempts, &d.ProbeAttempts}, {&t.RepairTicks, &d.RepairTicks},
		{&t.TransferRounds, &d.TransferRounds},
	} {
		if *f.set <= 0 {
			*f.set = *f.standard
		}
	}
	return t
}

// Election returns ElectionTicks, or its default.
func (t Timing) Election() int { return t.complete().ElectionTicks }

// Heartbeat returns HeartbeatTicks, or its default.
func (t Timing) Heartbeat() int { return t.complete().HeartbeatTicks }

// backoffMax limits how often the retransmit interval doubles.
const backoffMax = 4

// timeoutBackoffMax limits how often the election and view change timeouts double.
const timeoutBackoffMax = 3

// jitterShare limits the jitter of a timeout to this fraction of it. A view has no competing
// candidates, so jitter only spreads the work of many groups, and all of it delays a failover.
const jitterShare = 16

// clocks are the timers of a replica, in ticks. Only Tick compares them with their limits.
type clocks struct {
	silent          int // since the last heartbeat; on the primary: since contact with a quorum
	electionTimeout int // limit of silent, with jitter
	behind          int // since the op due was known to be committed, while it is not applied here
	due             Op
	beat            uint64 // number of the newest heartbeat received
	beatView        View   // view of that heartbeat
	sentBeat        uint64 // number of the last heartbeat sent as the primary of this view
	heartbeat       int    // since the last heartbeat was sent
	announced       Op     // the commit point last sent to the backups
	unannounced     int    // since the commit point passed announced
	retransmit      int    // until the oldest unacknowledged prepare is resent
	backoff         int    // how often the retransmit interval has doubled
	commit          Op     // commit point when retransmit was set
	status          int    // since the current view change started
	statusMax       int    // limit of status
	repeat          int    // since suspect or the view change messages were last sent
	probe           int    // until the next request_start_view
	probes          int    // unanswered probes
	recovering      int    // since startup
	repair          int    // since the last repair request
}

func (c *Core) jitter(n int) int {
	if c.cfg.Rand == nil || n <= 0 {
		return 0
	}
	return int(c.cfg.Rand.Uint64N(uint64(n) + 1))
}

// timeout returns the given timeout with jitter and backoff. It doubles after every two consecutive
// view changes that failed, up to eightfold, because the disks or the network may be slow.
func (c *Core) timeout(ticks int) int {
	return ticks<<min(c.election.tries/2, timeoutBackoffMax) + c.jitter(ticks/jitterShare)
}

// restartElectionClock gives the primary the full election timeout again.
func (c *Core) restartElectionClock() {
	c.clocks.silent = 0
	c.clocks.electionTimeout = c.timeout(c.timing.ElectionTicks)
	c.election.suspecting, c.election.cause = false, CauseNone
}

// timeoutBackedOff reports whether failed view changes have extended the election timeout.
func (c *Core) timeoutBackedOff() bool {
	return c.clocks.electionTimeout > c.timing.ElectionTicks+c.timing.ElectionTicks/jitterShare
}

// resetTimeoutBackoff restores the normal election timeout once a view is running. Otherwise the
// next failover would take longer, and a deposed primary would serve reads for longer.
func (c *Core) resetTimeoutBackoff() { c.clocks.electionTimeout = c.timeout(c.timing.ElectionTicks) }

// noteViewRuns makes a backup forget the view changes that have failed before this view.
func (c *Core) noteViewRuns() {
	c.election.tries = 0
	if c.timeoutBackedOff() {
		c.resetTimeoutBackoff()
	}
}

// followers counts the replicas that have the log of this primary's view, itself included.
func (c *Core) followers() int {
	n := 1
	for i := range c.peers {
		if uint8(i) != c.replica && c.peers[i].installed {
			n++
		}
	}
	return n
}

// Tick advances logical time by one tick.
func (c *Core) Tick() {
	switch {
	case c.idle.left > 0:
		c.skipTicks(1)
		return
	case c.replicas == 1 && c.status != StatusLearner:
		c.tickSingle()
		return
	}
	c.now++
	switch c.status {
	case StatusNormal:
		if c.leads() {
			c.tickPrimary()
		} else {
			c.tickBackup()
		}
	case StatusViewChange:
		c.tickViewChange()
	case StatusRecovering:
		c.tickRecovering()
	case StatusLearner:
		c.tickLearner()
	}
	c.tickCommitPoint()
	c.tickNewGroup()
	c.tickNewEpoch()
	c.tickQuorumCheck()
	c.tickSuspicion()
	c.tickHoles()
	c.tickRepair()
	c.tickTransfer()
	c.advance()
	c.planIdle()
}

// tickSingle is the tick of a group's only member, which has no timers. It needs ticks only to tell which of its
// learners still respond.
func (c *Core) tickSingle() {
	c.now++
	c.idle = idle{left: quiescedTicks, leads: true}
}

// tickPrimary sends heartbeats to the backups that have installed the view and start_view to the
// others, and retransmits prepares.
//
// In two cases a primary stops its heartbeats, so that the backups replace it. Either it hears from
// no quorum, which happens when a link works in only one direction. Or it has failed to apply a
// committed op for an election timeout, because its disk hangs or is full. The backups have that op
// on their disks, so one of them would do better, and the primary tells them at once. If all disks
// stall together, nothing is committed and the primary stays.
func (c *Core) tickPrimary() {
	lately := c.ticksAgo(2 * c.timing.HeartbeatTicks)
	if !c.heard && c.hearsQuorum(max(lately, 1)) { // from now on its heartbeats are numbered
		c.heard, c.clocks.heartbeat = true, c.timing.HeartbeatTicks
	}
	c.tickBehind()
	if c.clocks.behind >= c.timing.ElectionTicks {
		c.noteCause(CauseDiskStalled)
		c.suspect()
		return
	}
	if c.hearsQuorum(lately) {
		c.clocks.silent = 0
		c.election.suspecting, c.election.cause = false, CauseNone
	} else {
		c.clocks.silent++
		if c.clocks.silent >= c.clocks.electionTimeout {
			c.noteCause(CauseNoQuorum)
			c.election.suspecting = true
		}
	}
	c.clocks.heartbeat++
	switch owes := c.owesCommit(); {
	case c.election.suspecting:
		c.requestAcks()
	case c.clocks.heartbeat >= c.timing.HeartbeatTicks, owes && c.followers() == c.replicas:
		c.clocks.heartbeat = 0
		c.sendHeartbeats(true)
	case owes: // The next heartbeat stays due, because the other backups need its start_view.
		c.sendHeartbeats(false)
	}
	c.tickRetransmit()
}

// requestAcks lets a primary that suspects itself find out that its quorum is back. Backups with a
// longer election timeout would otherwise stay silent until it expires. These heartbeats have the
// number 0, so they delay no election and permit no read.
func (c *Core) requestAcks() {
	if c.clocks.heartbeat >= c.timing.HeartbeatTicks {
		c.clocks.heartbeat = 0
		c.broadcast(&Message{Kind: MessageCommit, Op: c.log.head, Identity: c.log.headIdentity})
	}
}

// HeartbeatAge returns the ticks since a primary has sent its last heartbeat.
func (c *Core) HeartbeatAge() int { return c.clocks.heartbeat }

// SendHeartbeat makes a primary send its next heartbeat now. The host calls it when its ticks are
// much slower than its clock.
func (c *Core) SendHeartbeat() {
	if c.leads() && !c.election.suspecting {
		c.clocks.heartbeat = 0
		c.sendHeartbeats(true)
	}
}

// AnnounceCommit makes a primary send its commit point now instead of at a later tick, because a
// request is waiting for it on a backup.
func (c *Core) AnnounceCommit() {
	if c.IsPrimary() && c.commitMax > c.clocks.announced {
		c.sendHeartbeats(false)
	}
}

// owesCommit counts the ticks for which the commit point has been unannounced, and reports whether
// it must be sent before the next heartbeat.
func (c *Core) owesCommit() bool {
	if c.timing.CommitTicks <= 0 || c.commitMax <= c.clocks.announced {
		c.clocks.unannounced = 0
		return false
	}
	c.clocks.unannounced++
	return c.clocks.unannounced >= c.timing.CommitTicks
}

// ticksAgo returns the current tick minus ticks, or 0.
func (c *Core) ticksAgo(ticks int) uint64 { return c.now - min(c.now, uint64(ticks)) }

// hearsQuorum reports whether a replication quorum, including this replica, has sent a message in
// this view since the given tick.
func (c *Core) hearsQuorum(since uint64) bool {
	heard := 1
	for i := range c.peers {
		if uint8(i) != c.replica && c.peers[i].heardAt >= since {
			heard++
		}
	}
	return heard >= c.quorums.Replication
}

// sendHeartbeats sends the commit point to the backups that have installed this view. If view is
// true, the other backups get a start_view.
//
// Heartbeats have the number 0, which backups do not count, until a quorum has responded to this
// primary. The primary of a group's first view starts without an election, and may have been down
// while the other replicas moved on to later views.
func (c *Core) sendHeartbeats(view bool) {
	if c.heard {
		c.clocks.sentBeat++
	}
	c.clocks.announced = c.commitMax
	for i := range c.peers {
		switch {
		case uint8(i) == c.replica || c.peers[i].quiesced:
		case c.peers[i].installed:
			c.send(&Message{Kind: MessageCommit, To: uint8(i), Op: c.log.head, Identity: c.log.headIdentity, Beat: c.clocks.sentBeat})
		case view:
			c.sendStartView(uint8(i), 0)
		}
	}
}

// tickRetransmit retransmits prepares with exponential backoff, which is reset whenever an op
// commits. Jitter keeps the groups of a node from retransmitting at the same tick.
func (c *Core) tickRetransmit() {
	if c.commitMax == c.log.head || c.clocks.commit != c.commitMax {
		c.clocks.commit, c.clocks.backoff = c.commitMax, 0
		c.clocks.retransmit = c.timing.RetransmitTicks
		return
	}
	c.clocks.retransmit--
	if c.clocks.retransmit > 0 {
		return
	}
	c.clocks.backoff = min(c.clocks.backoff+1, backoffMax)
	next := c.timing.RetransmitTicks << c.clocks.backoff
	c.clocks.retransmit = next/2 + c.jitter(next/2)
	c.retransmit()
}

// tickBackup suspects the primary after the election timeout. If the replica has seen a newer view
// running, it is behind itself, and requests that view instead.
//
// A backup also probes for the current view in two other cases. It must still install the log of
// its view but has no repair target. Or its disk was replaced and it has no log yet: it may adopt a
// view only from a response to its own probe, and the log that it is fetching may have disappeared
// with its primary.
func (c *Core) tickBackup() {
	if !c.settled() && (c.target == nil || c.doubt == DoubtAll) && !c.transferring() {
		c.tickProbe()
	}
	c.tickBehind()
	c.clocks.silent++
	if c.clocks.silent < c.clocks.electionTimeout || c.doubt == DoubtAll {
		return
	}
	if c.election.observed > c.view && c.clocks.probes < c.timing.ProbeAttempts {
		c.tickProbe()
		return
	}
	c.suspect()
}

// onPrimarySuspectsItself ends a backup's election timeout if a suspect message is from its primary,
// which has stopped its heartbeats. After a pause the message may be old: the primary may have
// missed only this replica, and resumes with its next acknowledgement.
func (c *Core) onPrimarySuspectsItself(m *Message) {
	if m.From == c.Primary() && m.View == c.view && m.LogView == c.view && c.settled() && !c.quorumCheck.open {
		c.noteCause(CausePrimaryGaveUp)
		c.clocks.silent = c.clocks.electionTimeout
		c.suspect()
	}
}

// tickBehind measures how long an op that is known to be committed has remained unapplied.
func (c *Core) tickBehind() {
	c.clocks.behind++
	if c.log.base >= c.clocks.due {
		c.clocks.behind, c.clocks.due = 0, c.commitMax
	}
}

// tickViewChange resends the view change messages, and probes in case the view has already started.
// After the timeout it moves to the next view, but only if a view-change quorum has joined this one
// and this view is durable. Otherwise a partitioned replica, or one with a slow disk, would race
// through view numbers and disrupt the group when it returns.
func (c *Core) tickViewChange() {
	c.clocks.repeat++
	if c.clocks.repeat >= c.timing.RepeatTicks {
		c.clocks.repeat = 0
		c.sendViewChange()
	}
	c.tickProbe()
	c.clocks.status++
	if c.clocks.status < c.clocks.statusMax && !c.electIsDown() {
		return
	}
	if c.leavers() >= c.quorums.ViewChange && !c.needsPersist() {
		c.noteCause(CauseNotBegun)
		c.enterViewChange(c.viewAfterTimeout())
		return
	}
	c.clocks.status = 0
}

// tickRecovering probes for the current view, more often at first, because connections may not be
// up yet. If no replica responds, or all are probing, no view is running and the replica joins an
// election.
func (c *Core) tickRecovering() {
	nobody := c.clocks.probes >= c.timing.ProbeAttempts || c.nobodyLeads()
	c.clocks.recovering++
	if n := c.clocks.recovering; n >= firstRetryTick && n < c.timing.ProbeTicks && n&(n-1) == 0 {
		q := c.viewRequest()
		c.broadcast(&q)
	}
	c.tickProbe()
	if nobody && c.doubt != DoubtAll {
		c.suspect()
	}
}

// firstRetryTick is the tick after startup at which a request is first retried. The interval then
// doubles up to ProbeTicks.
const firstRetryTick = 4

// tickSuspicion repeats the suspect message while the primary is suspected.
func (c *Core) tickSuspicion() {
	if !c.election.suspecting || c.status == StatusViewChange {
		return
	}
	c.clocks.repeat++
	if c.clocks.repeat >= c.timing.RepeatTicks {
		c.clocks.repeat = 0
		c.sendSuspicion()
	}
}
