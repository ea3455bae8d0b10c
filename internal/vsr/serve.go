package vsr

// Serving reports whether this replica may serve requests from its own state: it may propose as
// soon as it has Capacity, and
// it has applied every op that an earlier primary may have acknowledged to a client.
func (c *Core) Serving() bool {
	return !c.withheld && (c.IsPrimary() && c.log.base >= c.barrier && !c.awaitsMembers() || c.resumesLeading())
}

// Uncommitted visits the ops above the last applied one, in order. The prepare is nil for an op
// that was already in the log at startup, and may be for an oversize one.
func (c *Core) Uncommitted(visit func(h *Header, p *Prepare)) {
	for i := range c.log.entries {
		visit(c.log.entries[i].header, c.log.entries[i].prepare)
	}
}
