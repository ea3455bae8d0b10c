package vsr

import "slices"

// A node has memory for only one oversize body, so none may wait there for a second one. Suppose that ops 5 and 6 are oversize, and
// that a new view can commit neither before its primary has both. If that kept 5 until its commit, it could never receive 6.
//
// So the core keeps such a body only while the host writes or applies it. The exception is an op that this primary has proposed,
// for which the node has further memory. See "Oversize batches" in docs/internals/transfer.md.

func (c *Core) isOversize(h *Header) bool {
	return c.cfg.OversizeAbove > 0 && h.Size > c.cfg.OversizeAbove
}

// forgetUnappended drops a prepare that the repair has put aside. It is requested again when the log needs it.
func (c *Core) forgetUnappended(p *Prepare) {
	t := c.target
	if t == nil {
		return
	}
	t.early = slices.DeleteFunc(t.early, func(early *Prepare) bool { return early == p })
	it := t.at(p.Op)
	if it != nil && it.prepare == p {
		it.prepare = nil
	}
}

// shed leaves the body of a durable op in the log, if it is oversize and cannot be applied yet.
func (c *Core) shed(op Op) {
	if c.cfg.OversizeAbove == 0 || op <= c.commitOut {
		return
	}
	e := c.log.entry(op)
	if e == nil || !c.isOversize(e.header) || c.leads() && e.header.View == c.view {
		return
	}
	e.header, e.prepare = new(*e.header), nil // The header was a part of the prepare.
}

// load asks for the body of the op that is to be applied next.
func (c *Core) load(e *entry) {
	if !e.loading {
		e.loading, c.out.Load = true, e.header
	}
}

// awaitsLoad reports whether a repair must not request an op yet. An oversize one would compete with the load for the turn, and
// then wait behind it in the log, and need a load too. The replica would acknowledge ever more than it has applied, and its
// primary would see no reason to slow the producers. A view change does not wait, because it holds up the whole group.
func (c *Core) awaitsLoad(it *item) bool {
	next := c.log.entry(c.commitOut + 1)
	return next != nil && next.loading && it.size > c.cfg.OversizeAbove && !c.target.install
}

// Loads reports whether the core still waits for an op of Ready.Load. A checkpoint may have replaced it.
func (c *Core) Loads(h *Header) bool {
	e := c.log.entry(h.Op)
	return e != nil && e.loading && e.header.Identity == h.Identity
}

// Loaded completes Ready.Load. The host must call it as long as Loads is true, however long the memory lacks.
func (c *Core) Loaded(p *Prepare) {
	if !c.Loads(&p.Header) {
		return
	}
	c.Wake()
	e := c.log.entry(p.Op)
	e.prepare, e.loading = p, false
	c.advance()
	c.shed(p.Op)
}
