package vsr

// doze is a number of ticks in which nothing becomes due unless an input comes, so Tick
// only has to count them. Most groups of a node are idle most of the time, and this keeps
// them cheap.
type doze struct {
	left  int  // ticks
	leads bool // the heartbeat clock counts them, else the one of the primary's silence
}

// IdleTicks returns for how many ticks nothing will become due unless an input comes. The host
// may pass them late and together, but before the next input or question.
func (c *Core) IdleTicks() int { return c.doze.left }

// Advance does the same as that many calls of Tick.
func (c *Core) Advance(ticks uint64) {
	for ticks > 0 {
		if n := min(ticks, uint64(c.doze.left)); n > 0 {
			c.sleep(int(n))
			ticks -= n
			continue
		}
		c.Tick()
		ticks--
	}
}

// sleep counts ticks of the doze.
func (c *Core) sleep(ticks int) {
	c.doze.left -= ticks
	c.now += uint64(ticks)
	if c.doze.leads {
		c.clocks.heartbeat += ticks
	} else {
		c.clocks.silent += ticks
	}
}

// Wake ends the doze: from the next tick on the core looks at all its clocks again. It
// changes nothing but the cost of those ticks.
func (c *Core) Wake() { c.doze.left = 0 }

// fallAsleep decides, at the end of a tick, how long the core may doze. A doze that is too
// short costs only time; one that is too long delays what is due.
func (c *Core) fallAsleep() {
	c.doze.leads = c.leads()
	switch {
	case !c.settled() || c.target != nil || c.transferring():
	case c.roll.open:
	case c.doze.leads:
		c.doze.left = c.dozeOfPrimary()
	case c.log.base == c.commitMax: // 0 for a replica that suspects its primary
		c.doze.left = max(0, c.clocks.patience-c.clocks.silent-1)
	}
}

// dozeOfPrimary returns the ticks until the next heartbeat. It is 0 while something is
// uncommitted, a commit point is still to be told, or a quorum may fall silent before then.
func (c *Core) dozeOfPrimary() int {
	owes := c.timing.CommitTicks > 0 && c.commitMax > c.clocks.told
	if owes || c.log.base < c.log.head || !c.hearsQuorum(c.ticksAgo(c.timing.HeartbeatTicks)) {
		return 0
	}
	return c.timing.HeartbeatTicks - c.clocks.heartbeat - 1
}
