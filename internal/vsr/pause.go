package vsr

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// quorumCheckOp is the op whose header a quorum check requests. No log has it, so every release of
// galgo responds with gone, which echoes the request's identity and carries the sender's view and
// commit point. The identity holds the requester's boot number and pause number, so a matching
// response was sent after the pause.
const quorumCheckOp Op = math.MaxUint64

// quorumCheckRetry is the tick of the first retry. It is early because the other replicas may still
// be creating the group.
const quorumCheckRetry = 8

// quorumCheck finds out whether the replica's view is still the latest after the process was
// paused.
//
// Suppose that the primary's virtual machine is suspended for a minute. The backups elect a new
// primary, which commits more ops. When the old primary resumes, it has seen no ticks, so no
// timeout has expired, and acknowledgements from before the pause are still in its sockets. It
// would serve stale reads, and its heartbeats would let a backup that was paused with it do the
// same.
//
// So when the host detects a pause, the replica stops serving and sending heartbeats, and requests
// a fresh response from every replica. The check ends when the primary has responded and the
// replicas that have not are too few to have started a later view. Reads then wait until the
// primary's commit point is applied. The replica keeps acknowledging, voting and responding to
// checks, so a majority that was paused together resumes after one round trip, without an election.
// See "Pauses" in docs/internals/failover.md.
type quorumCheck struct {
	pause      uint64 // number of the latest pause
	open       bool
	view       View   // the view that the responses are counted for
	responders uint32 // bit i: replica i has confirmed that it is in no later view
	ticks      int    // since the first request in that view
	owed       Op     // the read barrier at the end of the check
}

// NotePauses passes the number of pauses that the host has detected since startup, and reports
// whether it has changed. If so, the replica serves no requests until a quorum check has confirmed
// its view.
func (c *Core) NotePauses(pauses uint64) bool {
	if pauses == c.quorumCheck.pause {
		return false
	}
	c.quorumCheck = quorumCheck{pause: pauses, open: !c.epochs.current.IsOnly(c.cfg.Self), view: c.view}
	c.out.Send = nil
	for i := range c.peers { // these expire by ticks, and there were none during the pause
		c.peers[i].suspectAt, c.peers[i].probedAt = 0, 0
	}
	if !c.Quiesced() { // otherwise the check begins when the host wakes the group
		c.Wake()
		c.tickQuorumCheck()
	}
	return true
}

// Revalidating reports whether the replica was paused and may still lack ops that were committed in
// the meantime.
func (c *Core) Revalidating() bool {
	return c.quorumCheck.open || c.log.base < min(c.quorumCheck.owed, c.barrier)
}

func (c *Core) quorumCheckIdentity() (id Identity) {
	binary.LittleEndian.PutUint64(id[:], c.cfg.Boot)
	binary.LittleEndian.PutUint64(id[8:], c.quorumCheck.pause)
	return id
}

// knowsView reports whether this replica has a view to check: it has the log of that view, or is a
// learner that a primary has responded to.
func (c *Core) knowsView() bool { return c.settled() || c.epochs.confirmedAt > 0 }

// tickQuorumCheck sends the requests, once this replica knows its view. It retries after
// quorumCheckRetry ticks, and then only at the heartbeat interval, because all groups of a node
// check at the same time.
func (c *Core) tickQuorumCheck() {
	r := &c.quorumCheck
	if !r.open || !c.knowsView() {
		return
	}
	if r.view != c.view {
		r.view, r.responders, r.ticks = c.view, 0, 0
	}
	if n := r.ticks; n == quorumCheckRetry || n%c.timing.HeartbeatTicks == 0 {
		for _, m := range c.epochs.current.Members {
			if m.Node != c.node() {
				c.send(&Message{Kind: MessageRequestHeaders, To: m.Node, Op: quorumCheckOp, Low: quorumCheckOp, Identity: c.quorumCheckIdentity()})
			}
		}
	}
	r.ticks++
	c.endQuorumCheck()
}

// stepQuorumCheck processes the request or response of a quorum check. It returns false for any
// other message.
func (c *Core) stepQuorumCheck(m *Message) bool {
	switch {
	case m.Op != quorumCheckOp:
		return false
	case m.Kind == MessageRequestHeaders:
		c.onQuorumCheckRequest(m)
	case m.Kind == MessageGone:
		c.onQuorumCheckResponse(m)
	}
	return true
}

// onQuorumCheckRequest responds, unless this replica's view or commit point could be too low.
func (c *Core) onQuorumCheckRequest(m *Message) {
	switch {
	case c.needsPersist() || c.status == StatusLearner:
	case c.doubt == DoubtAll: // it has lost the record of its views
	case c.Primary() == c.replica && !c.leads() && m.View <= c.view: // a restarted primary has lost its commit point
	default:
		c.sendGone(m.From, m.Op, m.Identity)
	}
}

func (c *Core) onQuorumCheckResponse(m *Message) {
	r := &c.quorumCheck
	from, member := c.MemberOf(m)
	if !r.open || r.view != c.view || !c.knowsView() || !member {
		return
	}
	if m.Identity != c.quorumCheckIdentity() || m.View > c.view {
		return
	}
	if from == c.Primary() {
		if m.LogView != c.view {
			return
		}
		c.barrier = max(c.barrier, m.Commit)
	}
	r.responders |= 1 << from
	c.endQuorumCheck()
}

// endQuorumCheck ends the check when the primary has responded and the replicas that have not are
// fewer than a view-change quorum. No later view can then have started before the pause ended.
func (c *Core) endQuorumCheck() {
	here := c.quorumCheck.responders
	if c.status != StatusLearner {
		here |= c.self()
	}
	absent := c.replicas - bits.OnesCount32(here)
	if here>>c.Primary()&1 != 0 && absent < c.quorums.ViewChange {
		if c.leads() { // backups may have applied ops that are not durable here yet
			c.barrier = max(c.barrier, c.commitMax)
		}
		c.quorumCheck.open, c.quorumCheck.owed = false, c.barrier
	}
}
