package vsr

// Timing has all intervals and timeouts, in ticks; a tick is 10 ms in production. Zero
// means the default.
type Timing struct {
	HeartbeatTicks  int // between commit messages of a primary
	RetransmitTicks int // before an unacknowledged prepare is repeated; doubles up to 16 times
	ElectionTicks   int // of silence before a primary is suspected
	ViewChangeTicks int // in one view change before the next view is tried
	RepeatTicks     int // before a message of a view change is repeated
	ProbeTicks      int // between questions for the present view
	ProbeAttempts   int // unanswered ones before a restarted replica joins an election
	RepairTicks     int // before another source is asked for what is missing
	TransferRounds  int // of RepairTicks without progress before a transfer is given up
	// CommitTicks is how soon backups are told of a commit point that no later prepare
	// carries, so that clients can read from them. 0: with the next heartbeat.
	CommitTicks int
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

// Election is ElectionTicks, or its default.
func (t Timing) Election() int { return t.complete().ElectionTicks }

// backoffMax bounds the doublings between repetitions of a prepare.
const backoffMax = 4

// patienceMax bounds the doublings of the time that a view gets to begin.
const patienceMax = 3

// clocks count ticks. Each is compared with its limit in Tick and nowhere else.
type clocks struct {
	silent     int // since the primary was heard; as primary: since a quorum was
	patience   int // limit of silent, with jitter
	behind     int // for how long the op due is committed and not applied here
	due        Op
	beat       uint64 // number of the newest heartbeat that came,
	beatView   View   // and its view
	said       uint64 // number of this replica's last heartbeat, as primary of the view
	heartbeat  int    // since the last heartbeat was sent
	told       Op     // the commit point that backups were last told
	untold     int    // since the commit point went beyond told
	retransmit int    // until the oldest unacknowledged prepare is repeated
	backoff    int    // doublings of that
	commit     Op     // commit point when retransmit was set
	status     int    // in the present view change
	statusMax  int    // limit of status
	repeat     int    // since a message of an election was repeated
	probe      int    // until the next question for the view
	probes     int    // questions without an answer
	recovering int    // since this life began
	repair     int    // since the last request for something missing
}

func (c *Core) jitter(n int) int {
	if c.cfg.Rand == nil || n <= 0 {
		return 0
	}
	return int(c.cfg.Rand.Uint64N(uint64(n) + 1))
}

// patience returns a limit of about so many ticks, with jitter. It doubles after every two
// views in a row that never began, up to eightfold: the disks or links may be slow.
func (c *Core) patience(ticks int) int {
	return ticks<<min(c.election.tries/2, patienceMax) + c.jitter(ticks/4)
}

// restartElectionClock gives the primary the full election timeout again.
func (c *Core) restartElectionClock() {
	c.clocks.silent = 0
	c.clocks.patience = c.patience(c.timing.ElectionTicks)
	c.election.suspecting, c.election.cause = false, CauseNone
}

// hasExtraPatience reports whether the election timeout is longer than the usual one,
// because views before this one never began.
func (c *Core) hasExtraPatience() bool {
	return c.clocks.patience > c.timing.ElectionTicks+c.timing.ElectionTicks/4
}

// resetPatience brings back the usual election timeout, once a primary is followed. Else the
// next failover, and reads from a deposed primary, would last as much longer.
func (c *Core) resetPatience() { c.clocks.patience = c.patience(c.timing.ElectionTicks) }

// followers counts the replicas that have the log of this primary's view, itself included.
func (c *Core) followers() int {
	n := 1
	for i := range c.peers {
		if uint8(i) != c.cfg.Replica && c.peers[i].installed {
			n++
		}
	}
	return n
}

// Tick passes one unit of logical time.
func (c *Core) Tick() {
	switch {
	case c.cfg.Replicas == 1:
		return
	case c.doze.left > 0:
		c.sleep(1)
		return
	}
	c.now++
	c.spare = Ready{} // an idle group keeps no room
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
	}
	c.tickRollCall()
	c.tickSuspicion()
	c.tickHoles()
	c.tickRepair()
	c.tickTransfer()
	c.advance()
	c.fallAsleep()
}

// tickPrimary sends heartbeats to the backups that follow, start_view to the others, and
// repeats prepares. A primary stops its heartbeats, so that the others can replace it, in
// two cases: it hears no quorum (a link may work in one direction only); or for two election
// timeouts it has not applied what is committed, because its own disk hangs or is full.
func (c *Core) tickPrimary() {
	lately := c.ticksAgo(2 * c.timing.HeartbeatTicks)
	if !c.heard && c.hearsQuorum(max(lately, 1)) { // from now on its heartbeats count
		c.heard, c.clocks.heartbeat = true, c.timing.HeartbeatTicks
	}
	c.tickBehind()
	if c.hearsQuorum(lately) && c.clocks.behind < 2*c.timing.ElectionTicks {
		c.clocks.silent = 0
		c.election.suspecting, c.election.cause = false, CauseNone
	} else if c.clocks.silent++; c.clocks.silent >= c.clocks.patience {
		c.noteCause(CauseNoQuorum)
		c.election.suspecting = true
	}
	c.clocks.heartbeat++
	switch owes := c.owesCommit(); {
	case c.election.suspecting:
	case c.clocks.heartbeat >= c.timing.HeartbeatTicks:
		c.clocks.heartbeat = 0
		c.sendHeartbeats(true)
	case owes:
		c.sendHeartbeats(false)
	}
	c.tickRetransmit()
}

// AnnounceCommit has a primary tell the backups its commit point at once, and not with a tick: somebody waits for it there.
func (c *Core) AnnounceCommit() {
	if c.IsPrimary() && c.commitMax > c.clocks.told {
		c.sendHeartbeats(false)
	}
}

// owesCommit reports whether the backups have to be told of the commit point now, before
// the next heartbeat is due. It counts the ticks since they were not told.
func (c *Core) owesCommit() bool {
	if c.timing.CommitTicks <= 0 || c.commitMax <= c.clocks.told {
		c.clocks.untold = 0
		return false
	}
	c.clocks.untold++
	return c.clocks.untold >= c.timing.CommitTicks
}

// ticksAgo returns the number of the tick that was so many ago.
func (c *Core) ticksAgo(ticks int) uint64 { return c.now - min(c.now, uint64(ticks)) }

// hearsQuorum reports whether a replication quorum, this replica included, has sent
// something in this view since a tick.
func (c *Core) hearsQuorum(since uint64) bool {
	heard := 1
	for i := range c.peers {
		if uint8(i) != c.cfg.Replica && c.peers[i].heardAt >= since {
			heard++
		}
	}
	return heard >= c.quorums.Replication
}

// sendHeartbeats tells the backups that follow this view the commit point. If view is set,
// those that have not installed the log of the view get a start_view.
//
// A heartbeat has no number until a quorum has answered this primary, and then proves
// nothing: the primary of the first view of a group may have been away while the others went
// on to later views.
func (c *Core) sendHeartbeats(view bool) {
	if c.heard {
		c.clocks.said++
	}
	c.clocks.told = c.commitMax
	for i := range c.peers {
		switch {
		case uint8(i) == c.cfg.Replica:
		case c.peers[i].installed:
			c.send(&Message{Kind: MessageCommit, To: uint8(i), Op: c.log.head, Identity: c.log.headIdentity, Beat: c.clocks.said})
		case view:
			c.sendStartView(uint8(i), 0)
		}
	}
}

// tickRetransmit repeats prepares at growing intervals while nothing commits, and at the
// first interval again when something does. Jitter keeps the groups of a node from
// repeating all at the same tick.
func (c *Core) tickRetransmit() {
	if c.commitMax == c.log.head || c.clocks.commit != c.commitMax {
		c.clocks.commit, c.clocks.backoff = c.commitMax, 0
		c.clocks.retransmit = c.timing.RetransmitTicks
		return
	}
	if c.clocks.retransmit--; c.clocks.retransmit > 0 {
		return
	}
	c.clocks.backoff = min(c.clocks.backoff+1, backoffMax)
	next := c.timing.RetransmitTicks << c.clocks.backoff
	c.clocks.retransmit = next/2 + c.jitter(next/2)
	c.retransmit()
}

// tickBackup suspects a primary that is silent for the election timeout. If a newer view was
// seen in use, this replica is the one that is behind, and it asks for that view instead.
//
// Two more replicas ask for the present view: one that has still to install the log of its
// view and no longer knows what to fetch; and a replaced one until it has a log, as it may
// take a view only from an answer, and the log that it fetches may be gone with its primary.
func (c *Core) tickBackup() {
	if !c.settled() && (c.target == nil || c.doubt == DoubtAll) && !c.transferring() {
		c.tickProbe()
	}
	c.tickBehind()
	c.clocks.silent++
	if c.clocks.silent < c.clocks.patience || c.doubt == DoubtAll {
		return
	}
	if c.election.observed > c.view && c.clocks.probes < c.timing.ProbeAttempts {
		c.tickProbe()
		return
	}
	c.suspect()
}

// tickBehind counts for how long this replica has not applied what it knew to be committed.
func (c *Core) tickBehind() {
	c.clocks.behind++
	if c.log.base >= c.clocks.due {
		c.clocks.behind, c.clocks.due = 0, c.commitMax
	}
}

// tickViewChange repeats the messages of the view change and asks whether the view has begun
// already. After the timeout it enters the next view, but only if a view-change quorum is in
// this one and the disk holds this view. A replica that hears nobody, or whose disk is slow,
// must not run ahead through the views.
func (c *Core) tickViewChange() {
	if c.clocks.repeat++; c.clocks.repeat >= c.timing.RepeatTicks {
		c.clocks.repeat = 0
		c.sendViewChange()
	}
	c.tickProbe()
	if c.clocks.status++; c.clocks.status < c.clocks.statusMax {
		return
	}
	if c.leavers() >= c.quorums.ViewChange && !c.needsPersist() {
		c.noteCause(CauseNotBegun)
		c.enterViewChange(c.view + 1)
		return
	}
	c.clocks.status = 0
}

// tickRecovering asks for the present view, more often at first, as links to the others may
// not be up yet. If nobody answers, or all replicas ask, no view is running, and it joins an
// election.
func (c *Core) tickRecovering() {
	nobody := c.clocks.probes >= c.timing.ProbeAttempts || c.nobodyLeads()
	c.clocks.recovering++
	if n := c.clocks.recovering; n >= hurryFrom && n < c.timing.ProbeTicks && n&(n-1) == 0 {
		q := c.question()
		c.broadcast(&q)
	}
	c.tickProbe()
	if nobody && c.doubt != DoubtAll {
		c.suspect()
	}
}

// hurryFrom is the tick of the second question of a life. Each next one comes after twice as
// many ticks, until ProbeTicks.
const hurryFrom = 4

// tickSuspicion repeats the suspect message while the primary is suspected.
func (c *Core) tickSuspicion() {
	if !c.election.suspecting || c.status == StatusViewChange {
		return
	}
	if c.clocks.repeat++; c.clocks.repeat >= c.timing.RepeatTicks {
		c.clocks.repeat = 0
		c.sendSuspicion()
	}
}
