package vsr

// The host may find that its state machine has diverged from those of the other replicas. The log
// is still protected by its hash chain, so the replica keeps appending, acknowledging and voting
// while the host uses the functions below to replace the state.

// Withhold forbids or allows serving the host's state. While it is forbidden, Serving and Current
// return false.
func (c *Core) Withhold(on bool) { c.withheld = on }

// Freeze sets whether the core stops handing out committed ops. A frozen replica falls behind, so
// that another replica's checkpoint is ahead of it and can be installed.
func (c *Core) Freeze(on bool) {
	c.frozen = on
	c.Wake()
	c.advance()
}

// TakeCheckpoint makes a backup or a learner fetch a checkpoint above its last applied op from another node,
// although its log is complete. The host calls it again if the transfer fails.
func (c *Core) TakeCheckpoint(source uint8) {
	if c.status == StatusNormal || c.status == StatusLearner {
		c.Wake()
		c.beginTransfer(source)
	}
}

// Send sends a message between hosts, with this replica's envelope.
func (c *Core) Send(m Message) { c.send(&m) }

// Repair returns RepairTicks, or its default.
func (t Timing) Repair() int { return t.complete().RepairTicks }
