package vsr

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// rollCallOp is the op whose header a roll call asks for. No log has it, so every release answers
// with gone, which repeats the identity of the question and shows view and commit point. The
// identity names life and pause of the asker: a frame that waited in a buffer cannot have it.
const rollCallOp Op = math.MaxUint64

// rollCallAgain is the tick of the second question. The others may just be making the group.
const rollCallAgain = 8

// rollCall is how a replica that stood still finds out whether its view is still the latest.
type rollCall struct {
	pause   uint64 // number of the last one
	open    bool
	view    View   // for which the answers count
	answers uint32 // bit i: replica i has promised no later view
	ticks   int    // since the first question in that view
	owed    Op     // the barrier when the roll call ended
}

// NotePauses says how many pauses the host has noticed in this life, and reports whether that is
// news. The replica then serves nobody until it has heard the others afresh.
func (c *Core) NotePauses(pauses uint64) bool {
	if pauses == c.roll.pause {
		return false
	}
	c.Wake()
	c.roll = rollCall{pause: pauses, open: true, view: c.view}
	c.out.Send = emptied(c.out.Send)
	for i := range c.peers { // these expire by ticks, and the pause had none
		c.peers[i].suspectAt, c.peers[i].askedAt = 0, 0
	}
	c.tickRollCall()
	return true
}

// Revalidating reports whether the replica stood still, and may lack what was committed meanwhile.
func (c *Core) Revalidating() bool { return c.roll.open || c.log.base < min(c.roll.owed, c.barrier) }

func (c *Core) rollCallIdentity() (id Identity) {
	binary.LittleEndian.PutUint64(id[:], c.cfg.Boot)
	binary.LittleEndian.PutUint64(id[8:], c.roll.pause)
	return id
}

// tickRollCall asks the others, once this replica has the log of its view. It asks again after
// rollCallAgain ticks, and then as often as heartbeats go: all groups of a node ask at once.
func (c *Core) tickRollCall() {
	r := &c.roll
	if !r.open || !c.settled() {
		return
	}
	if r.view != c.view {
		r.view, r.answers, r.ticks = c.view, 0, 0
	}
	if n := r.ticks; n == rollCallAgain || n%c.timing.HeartbeatTicks == 0 {
		c.broadcast(&Message{Kind: MessageRequestHeaders, Op: rollCallOp, Low: rollCallOp, Identity: c.rollCallIdentity()})
	}
	r.ticks++
	c.endRollCall()
}

// tookRollCall takes the question or the answer of a roll call; false if the message is neither.
func (c *Core) tookRollCall(m *Message) bool {
	switch {
	case m.Op != rollCallOp:
		return false
	case m.Kind == MessageRequestHeaders:
		c.answerRollCall(m)
	case m.Kind == MessageGone:
		c.onRollCallAnswer(m)
	}
	return true
}

// answerRollCall answers, unless the answer would mislead.
func (c *Core) answerRollCall(m *Message) {
	switch {
	case c.needsPersist():
	case c.doubt == DoubtAll: // it has forgotten which views it promised
	case c.Primary() == c.cfg.Replica && !c.leads() && m.View <= c.view: // it has forgotten what it committed
	default:
		c.sendGone(m.From, m.Op, m.Identity)
	}
}

func (c *Core) onRollCallAnswer(m *Message) {
	r := &c.roll
	if !r.open || r.view != c.view || !c.settled() {
		return
	}
	if m.Identity != c.rollCallIdentity() || m.View > c.view {
		return
	}
	if m.From == c.Primary() {
		if m.LogView != c.view {
			return
		}
		c.barrier = max(c.barrier, m.Commit)
	}
	r.answers |= 1 << m.From
	c.endRollCall()
}

// endRollCall ends it when the primary has answered, and those who have not are no view-change
// quorum: no later view had begun when the pause ended.
func (c *Core) endRollCall() {
	here := c.roll.answers | c.self()
	absent := c.cfg.Replicas - bits.OnesCount32(here)
	if here>>c.Primary()&1 != 0 && absent < c.quorums.ViewChange {
		if c.leads() { // backups may have applied more than its own disk holds
			c.barrier = max(c.barrier, c.commitMax)
		}
		c.roll.open, c.roll.owed = false, c.barrier
	}
}
