package vsr

import "slices"

// holes are the ops of the log whose headers are intact but whose bodies were found corrupt at
// startup.
//
// Suppose that replicas A and B acknowledge op 7, so it commits, and C never receives it. Then A
// fails, and B restarts with the body of op 7 corrupt. If B truncated its log there, B and C would
// form a nack quorum, and the next view would discard a committed op. If B voted that it has the
// op, a view could keep an op that no replica can supply. So B keeps the header, votes "unknown"
// from the first hole on, and requests the body from its peers by identity. It does so in every
// status, because no view can start while every replica has a hole.
//
// log.held stays below the first hole, so the replica neither acknowledges nor applies from there
// on, and installs no view. It keeps and serves the ops above the hole, which may be the last
// intact copies. Holes are found only at startup. See "Holes in a log" in docs/internals/repair.md.
type holes struct {
	ops      []hole  // ascending
	source   uint8   // the node that got the last request
	ticks    int     // until the request to the next replica
	interval int     // the current retry interval, in ticks
	pending  int     // outstanding responses
	covered  []uint8 // the nodes that have freed one of the ops, because their checkpoints cover it
}

type hole struct {
	op      Op
	writing bool // handed out in Ready.Repair
	tried   int  // number of requests sent for it
}

// Holes returns how many ops of the log lack their body, and the first of them.
func (c *Core) Holes() (n int, first Op) {
	if len(c.holes.ops) == 0 {
		return 0, 0
	}
	return len(c.holes.ops), c.holes.ops[0].op
}

func (c *Core) openHoles(ops []Op) {
	for _, op := range ops {
		c.holes.ops = append(c.holes.ops, hole{op: op})
		c.log.entry(op).acks = 0
		c.log.held = min(c.log.held, op-1)
	}
	c.holes.source = c.node()
}

// holeAt returns the index of a hole, or -1.
func (c *Core) holeAt(op Op, id Identity) int {
	i := slices.IndexFunc(c.holes.ops, func(h hole) bool { return h.op == op })
	if i >= 0 && c.log.entry(op).header.Identity != id {
		return -1
	}
	return i
}

// forgetHoles drops the holes that have left the log, by a truncation or a checkpoint.
func (c *Core) forgetHoles() {
	if len(c.holes.ops) > 0 {
		c.holes.ops = slices.DeleteFunc(c.holes.ops, func(h hole) bool { return c.log.entry(h.op) == nil })
		c.log.advanceHeld(c.self())
	}
}

// endBeforeHole shortens a vote, so that it is "unknown" from the first hole above its commit point
// on.
func (c *Core) endBeforeHole(vote *Message) {
	i := slices.IndexFunc(c.holes.ops, func(h hole) bool { return h.op > vote.Commit })
	if i < 0 {
		return
	}
	vote.Doubt = max(vote.Doubt, vote.Op)
	vote.Op = c.holes.ops[i].op - 1
	vote.Identity, _ = c.log.identity(vote.Op)
	vote.Headers = vote.Headers[:vote.Op-vote.Commit]
}

// tickHoles requests the missing bodies from each replica in turn. The interval starts short,
// because connections may not be up yet. It falls back to a checkpoint transfer only after it has
// tried every replica.
func (c *Core) tickHoles() {
	h := &c.holes
	if len(h.ops) == 0 || c.transferring() {
		return
	}
	h.ticks--
	if h.ticks > 0 {
		return
	}
	h.interval = min(2*h.interval+firstRetryTick, c.timing.RepairTicks)
	h.source = c.sourceAfter(h.source)
	if first := h.ops[0]; slices.Contains(h.covered, h.source) && !first.writing && first.tried >= len(c.sourceNodes()) {
		h.covered = slices.DeleteFunc(h.covered, func(node uint8) bool { return node == h.source })
		c.beginTransfer(h.source)
		return
	}
	c.requestHoles()
}

func (c *Core) requestHoles() {
	h := &c.holes
	var refs []Ref
	for i := range h.ops[:min(len(h.ops), RefsMax)] {
		if o := &h.ops[i]; !o.writing {
			o.tried++
			refs = append(refs, Ref{o.op, c.log.entry(o.op).header.Identity})
		}
	}
	h.ticks, h.pending = h.interval, len(refs)
	if h.pending > 0 {
		c.send(&Message{Kind: MessageRequestPrepares, To: h.source, Rest: &Rest{Refs: refs}})
	}
}

// fillHole reports whether a prepare belongs to a hole, and if so hands it to the host to write.
func (c *Core) fillHole(p *Prepare) bool {
	i := c.holeAt(p.Op, p.Identity)
	if i >= 0 && !c.holes.ops[i].writing && c.transfer.stage != transferInstalling {
		c.holes.ops[i].writing = true
		p.Memory.Hold()
		c.out.Repair = append(c.out.Repair, p)
	}
	return i >= 0
}

// holeIsGone processes a peer's response that it lacks an op (MessageGone), and reports whether
// that op is a hole.
func (c *Core) holeIsGone(m *Message) bool {
	i := c.holeAt(m.Op, m.Identity)
	if i >= 0 && m.Low >= m.Op && !slices.Contains(c.holes.covered, m.From) {
		c.holes.covered = append(c.holes.covered, m.From)
	}
	return i >= 0
}

// RepairDone completes an element of Ready.Repair. durable reports whether the body was written
// over the corrupt one and synced.
func (c *Core) RepairDone(p *Prepare, durable bool) {
	i := c.holeAt(p.Op, p.Identity)
	if i < 0 {
		return
	}
	c.holes.ops[i].writing = false
	if !durable {
		return
	}
	c.holes.ops = slices.Delete(c.holes.ops, i, i+1)
	e := c.log.entry(p.Op)
	e.prepare, e.acks = p, e.acks|c.self()
	c.log.advanceHeld(c.self())
	c.holes.pending--
	if c.holes.pending == 0 {
		c.requestHoles()
	}
	if c.status == StatusViewChange && c.election.voted && len(c.holes.ops) == 0 {
		c.castVote()
	}
	c.finishInstall()
	c.advance()
	c.shed(p.Op)
}
