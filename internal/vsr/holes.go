package vsr

import "slices"

// holes are the ops of the log whose bodies the start has found damaged. This disk does not hold them, so
// log.held stays below the first, and all else follows from that: see "Holes in a log" in docs/protocol.md.
// Their number only falls.
type holes struct {
	ops     []hole // ascending
	source  uint8  // the replica that was asked last
	ticks   int    // until the next one is asked
	pause   int    // what ticks was set to
	asked   int    // answers that are due
	covered uint32 // bit i: replica i has freed one of the ops, as its checkpoint covers it
}

type hole struct {
	op      Op
	writing bool // handed out in Ready.Mend
	tried   int  // replicas that were asked for it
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
	c.holes.source = c.cfg.Replica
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

// endBeforeHole has a vote say "cannot tell" from the first hole above its commit point on.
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

// tickHoles asks one replica after the other, more often at first, as links may not be up yet.
func (c *Core) tickHoles() {
	h := &c.holes
	if len(h.ops) == 0 || c.transferring() {
		return
	}
	if h.ticks--; h.ticks > 0 {
		return
	}
	h.pause = min(2*h.pause+hurryFrom, c.timing.RepairTicks)
	h.source = c.replicaAfter(h.source)
	if first := h.ops[0]; h.covered&(1<<h.source) != 0 && !first.writing && first.tried >= c.cfg.Replicas-1 {
		h.covered &^= 1 << h.source
		c.beginTransfer(h.source)
		return
	}
	c.askForHoles()
}

func (c *Core) askForHoles() {
	h := &c.holes
	var refs []Ref
	for i := range h.ops[:min(len(h.ops), RefsMax)] {
		if o := &h.ops[i]; !o.writing {
			o.tried++
			refs = append(refs, Ref{o.op, c.log.entry(o.op).header.Identity})
		}
	}
	if h.ticks, h.asked = h.pause, len(refs); h.asked > 0 {
		c.send(&Message{Kind: MessageRequestPrepares, To: h.source, Rest: &Rest{Refs: refs}})
	}
}

// fillHole hands the host a prepare that fills a hole, and reports whether the prepare is of one.
func (c *Core) fillHole(p *Prepare) bool {
	i := c.holeAt(p.Op, p.Identity)
	if i >= 0 && !c.holes.ops[i].writing && c.transfer.stage != transferInstalling {
		c.holes.ops[i].writing = true
		c.out.Repair = append(c.out.Repair, p)
	}
	return i >= 0
}

// holeIsGone takes the answer of a replica that lacks an op, and reports whether the op is a hole.
func (c *Core) holeIsGone(m *Message) bool {
	i := c.holeAt(m.Op, m.Identity)
	if i >= 0 && m.Low >= m.Op {
		c.holes.covered |= 1 << m.From
	}
	return i >= 0
}

// RepairDone answers an element of Ready.Mend: the body is durable in its old place, or could not be written.
func (c *Core) RepairDone(p *Prepare, durable bool) {
	i := c.holeAt(p.Op, p.Identity)
	if i < 0 {
		return
	}
	if c.holes.ops[i].writing = false; !durable {
		return
	}
	c.holes.ops = slices.Delete(c.holes.ops, i, i+1)
	e := c.log.entry(p.Op)
	e.prepare, e.acks = p, e.acks|c.self()
	c.log.advanceHeld(c.self())
	if c.holes.asked--; c.holes.asked == 0 {
		c.askForHoles()
	}
	if c.status == StatusViewChange && c.election.voted && len(c.holes.ops) == 0 {
		c.castVote()
	}
	c.finishInstall()
	c.advance()
}
