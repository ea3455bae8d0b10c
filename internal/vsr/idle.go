package vsr

// idle is a period in which no timer can fire unless an input arrives, so Tick only has to count.
// Most groups of a node are idle most of the time, and this keeps them cheap.
type idle struct {
	left  int  // ticks
	leads bool // the ticks advance clocks.heartbeat if true, else clocks.silent

	quiesced bool   // the period lasts until an input arrives; see mayStopTicks
	silent   uint32 // see NoteSilent
}

// IdleTicks returns the number of ticks in which no timer can fire unless an input arrives. The
// host may defer these ticks, but must pass them to Advance before the next input or query.
func (c *Core) IdleTicks() int { return c.idle.left }

// Advance is equivalent to that many calls of Tick.
func (c *Core) Advance(ticks uint64) {
	for ticks > 0 {
		if n := min(ticks, uint64(c.idle.left)); n > 0 {
			c.skipTicks(int(n))
			ticks -= n
			continue
		}
		c.Tick()
		ticks--
	}
}

// skipTicks advances the clocks within the idle period.
func (c *Core) skipTicks(ticks int) {
	c.idle.left -= ticks
	c.now += uint64(ticks)
	if !c.idle.leads {
		c.clocks.silent += ticks
		return
	}
	c.clocks.heartbeat += ticks
	if c.commitMax < c.log.head {
		c.clocks.retransmit -= ticks
	}
	if c.idle.quiesced {
		c.clocks.silent = c.ticksWithoutQuorum()
	}
}

// Wake ends the idle period, so that the next Tick checks all timers again. It affects only the
// cost of ticks.
func (c *Core) Wake() { c.idle.left = 0 }

// planIdle computes the idle period at the end of a tick. A period that is too short only costs CPU
// time; one that is too long delays a timer.
func (c *Core) planIdle() {
	c.idle.leads, c.idle.quiesced = c.leads(), c.mayStopTicks()
	switch {
	case c.idle.quiesced:
		c.idle.left = quiescedTicks
	case !c.settled() || c.target != nil || c.transferring():
	case c.quorumCheck.open || c.seeksCommitPoint() || c.epochs.contactTicks > 0:
	case c.idle.leads:
		c.idle.left = c.idleTicksOfPrimary()
	case c.log.base == c.commitMax: // it stops serving reads before it suspects, and is not idle from then on
		c.idle.left = max(0, c.timing.ElectionTicks-c.clocks.silent-1)
	}
}

// idleTicksOfPrimary returns the ticks until the next heartbeat or retransmission. It is 0 while a committed op is unapplied,
// the commit point is still to be announced, or contact with the quorum could time out before that
// heartbeat.
func (c *Core) idleTicksOfPrimary() int {
	owes := c.timing.CommitTicks > 0 && c.commitMax > c.clocks.announced
	if owes || c.log.base < c.commitMax || !c.hearsQuorum(c.ticksAgo(c.timing.HeartbeatTicks)) {
		return 0
	}
	ticks := c.timing.HeartbeatTicks - c.clocks.heartbeat
	if c.commitMax < c.log.head {
		ticks = min(ticks, c.clocks.retransmit)
	}
	return ticks - 1
}
