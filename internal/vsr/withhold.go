package vsr

// The host may find that its state is not what the log makes it. The log proves itself, so the
// replica goes on appending, acknowledging and voting.

// Withhold says whether the state of the host must not be used. Serving and Current are false
// meanwhile.
func (c *Core) Withhold(on bool) { c.withheld = on }

// Freeze says whether committed ops are kept from the host. A frozen replica lags, so that a
// checkpoint of another one is ahead of it.
func (c *Core) Freeze(on bool) {
	c.frozen = on
	c.Wake()
	c.advance()
}

// TakeCheckpoint has a backup ask another replica for a checkpoint above what is applied here,
// although its log lacks nothing. The host asks again if nothing comes of it.
func (c *Core) TakeCheckpoint(source uint8) {
	if c.status == StatusNormal {
		c.Wake()
		c.beginTransfer(source)
	}
}

// Send sends a message that the hosts exchange, in this replica's envelope.
func (c *Core) Send(m Message) { c.send(&m) }

// FromPeer reports whether a message is from another replica of this very group.
func (c *Core) FromPeer(m *Message) bool {
	return m.Group == c.cfg.Group && m.Incarnation == c.cfg.Incarnation && int(m.From) < c.cfg.Replicas && m.From != c.cfg.Replica
}

// Repair is RepairTicks, or its default.
func (t Timing) Repair() int { return t.complete().RepairTicks }
