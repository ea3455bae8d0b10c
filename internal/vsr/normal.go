package vsr

import (
	"fmt"
	"math/bits"
)

// Request is an operation that a client or galgo itself wants in the log. User, Timestamp
// and Offset are decided by the primary.
type Request struct {
	Client     [16]byte
	RequestSum [16]byte
	Session    uint64
	Request    uint64
	User       uint32
	Operation  uint8
	Timestamp  uint64 // µs, from NextTimestamp
	Offset     uint64
	Body       []byte
}

// retransmitMax bounds the prepares that are repeated to a backup at one time.
const retransmitMax = 8

// NextTimestamp returns the time that the next prepare must carry: now, or just
// after the previous one where the clock stands still or has gone back.
func (c *Core) NextTimestamp(now uint64) uint64 { return max(now, c.log.timestamp+1) }

// Propose gives the request the next op, seals it into a prepare and sends it to all
// backups. It fails with ErrNotPrimary or ErrPipelineFull, and has then done nothing.
// A new primary returns ErrNotPrimary until its view is durable.
func (c *Core) Propose(r Request) (Op, Identity, error) {
	if !c.IsPrimary() {
		return 0, Identity{}, ErrNotPrimary
	}
	if c.Room() <= 0 {
		return 0, Identity{}, ErrPipelineFull
	}
	if r.Timestamp <= c.log.timestamp {
		panic(fmt.Sprintf("vsr: group %d: timestamp %d is not above %d", c.cfg.Group, r.Timestamp, c.log.timestamp))
	}
	c.Wake()
	p := &Prepare{
		Header: Header{
			Parent: c.log.headIdentity, Cluster: c.cfg.Cluster, Client: r.Client, RequestSum: r.RequestSum,
			Group: c.cfg.Group, Incarnation: c.cfg.Incarnation, Op: c.log.head + 1, Commit: c.commitMax,
			Timestamp: r.Timestamp, Session: r.Session, Request: r.Request, Offset: r.Offset,
			View: c.view, User: r.User, Operation: r.Operation,
		},
		Body: r.Body,
	}
	p.Finalize()
	c.append(p)
	c.verified, c.clocks.told = p.Op, c.commitMax
	c.broadcast(&Message{Kind: MessagePrepare, Op: p.Op, Identity: p.Identity, Prepare: p})
	return p.Op, p.Identity, nil
}

// fromPrimary reports whether a message of the normal case is from the primary of this
// replica's view, and that view is running here. If the message shows a newer view, the
// replica asks for that view; a sender of an older view is told of this one.
func (c *Core) fromPrimary(m *Message) bool {
	switch {
	case m.View > c.view:
		c.askForNewerView(m)
		return false
	case m.View < c.view:
		c.tellView(m.From)
		return false
	}
	return c.status == StatusNormal && m.From == c.Primary()
}

// ofThisGroup reports whether a prepare belongs to this group at all.
func (c *Core) ofThisGroup(p *Prepare) bool {
	return p != nil && p.Group == c.cfg.Group && p.Cluster == c.cfg.Cluster && p.Incarnation == c.cfg.Incarnation
}

// onPrepare appends the next op of the primary if its parent is the head. A prepare that
// is in the log already is acknowledged again if this disk holds it. One that leaves a gap
// is kept until repair has closed the gap.
func (c *Core) onPrepare(m *Message) {
	if !c.fromPrimary(m) || !c.ofThisGroup(m.Prepare) {
		return
	}
	p := m.Prepare
	c.learnCommit(m.Commit)
	switch {
	case p.Op <= c.log.base:
		c.ack()
	case p.Op <= c.log.head && c.log.entry(p.Op).header.Identity == p.Identity:
		if p.Op <= c.log.held {
			c.ack()
		}
	case c.mayExtend() && p.Op == c.log.head+1:
		if p.Parent == c.log.headIdentity && c.backupRoom() {
			c.append(p)
			c.verified = p.Op
			c.meetTarget() // the prepare may close a gap
			c.appendFetched()
		}
	default:
		c.extendTarget(p)
	}
	c.advance()
}

// mayExtend reports whether ops that were sealed in this view may enter the log: only when
// log_view = view is durable. Else a crash could leave them on top of an older log.
func (c *Core) mayExtend() bool {
	return c.settled() && !c.needsPersist() && !c.transferring()
}

func (c *Core) backupRoom() bool { return c.log.head-c.log.base < windowMax }

// AppendDone says that a prepare is on stable storage. The host calls it once for each
// prepare that it was given. Only from now on does this replica count as holding the op:
// a primary counts itself towards the quorum, a backup acknowledges. The completion of a
// prepare that was cut or replaced meanwhile is ignored.
func (c *Core) AppendDone(op Op, id Identity) {
	if !c.log.done(op, id, c.self()) {
		return
	}
	held := c.log.held
	c.log.advanceHeld(c.self())
	if c.log.held > held && !c.leads() {
		c.ack()
	}
	c.finishInstall()
	c.advance()
}

// ack asks for an acknowledgement with the next Ready. One message then covers all appends
// that were completed until then.
func (c *Core) ack() { c.acking = true }

// sendAck tells the primary up to which op this disk holds everything, so it names the last
// op before the first hole. Only a settled replica in a durable view acknowledges: in any
// other state the op may still be replaced.
func (c *Core) sendAck() {
	if !c.acking {
		return
	}
	c.acking = false
	if !c.settled() || c.leads() || c.cfg.Replicas == 1 || c.transferring() {
		return
	}
	id, ok := c.log.identity(c.log.held)
	if !ok {
		panic(fmt.Sprintf("vsr: group %d: held op %d is below commit_min %d", c.cfg.Group, c.log.held, c.log.base))
	}
	c.send(&Message{Kind: MessagePrepareOk, To: c.Primary(), Op: c.log.held, Identity: id})
}

// onPrepareOk counts a backup that holds the op and, since each prepare names its parent,
// all ops before it. Acknowledgements of an earlier life of the backup were dropped before,
// by ofPresentLife.
func (c *Core) onPrepareOk(m *Message) {
	if m.View != c.view || !c.leads() {
		return
	}
	p := &c.peers[m.From]
	p.installed, p.held, c.election.tries = true, max(p.held, m.Op), 0
	if c.hasExtraPatience() && c.followers() >= c.quorums.Replication {
		c.resetPatience()
	}
	if e := c.log.entry(m.Op); e == nil || e.header.Identity != m.Identity {
		return
	}
	for op := m.Op; op > c.log.base && c.log.entry(op).acks&(1<<m.From) == 0; op-- {
		c.log.entry(op).acks |= 1 << m.From
	}
	c.advance()
}

// onCommit takes a heartbeat of the primary: its commit point and its head. Only a heartbeat
// that is newer than the last one proves that the primary lives: one that the network
// delivers twice must not delay an election.
func (c *Core) onCommit(m *Message) {
	fresh := c.isNewBeat(m)
	if !c.fromPrimary(m) {
		return
	}
	c.learnCommit(m.Commit)
	if fresh {
		if !c.Hears() { // after a silence: others may have committed and answered meanwhile
			c.barrier = max(c.barrier, c.commitMax)
		}
		c.clocks.silent = 0
		c.heard = true
		c.election.suspecting, c.election.tries = false, 0
		if c.hasExtraPatience() {
			c.resetPatience()
		}
		c.election.cause = CauseNone
	}
	if c.settled() && m.Op > c.log.head && c.target == nil {
		c.setTarget(target{op: m.Op, identity: m.Identity, below: m.Op, belowIdentity: m.Identity})
	}
	c.ack()
	c.advance()
}

// isNewBeat remembers a heartbeat and reports whether it is newer than all before. It also
// remembers one of a view that this replica cannot follow yet, so that the same heartbeat is
// not new later. Each primary numbers its heartbeats from 1; the number is 0 until a quorum
// has answered the primary, and such a heartbeat proves nothing.
func (c *Core) isNewBeat(m *Message) bool {
	if m.Beat == 0 || m.From != c.primaryOf(m.View) || m.View < c.clocks.beatView || m.View == c.clocks.beatView && m.Beat <= c.clocks.beat {
		return false
	}
	c.clocks.beatView, c.clocks.beat = m.View, m.Beat
	return true
}

func (c *Core) learnCommit(op Op) { c.commitMax = max(c.commitMax, op) }

// advance moves the commit point over every op that has its quorum. Then it hands out the
// ops that may be applied: committed, held by this disk, and proven to be in the log that
// the commit point was announced for. Ops commit nowhere else.
func (c *Core) advance() {
	if c.leads() {
		for c.commitMax < c.log.head {
			e := c.log.entry(c.commitMax + 1)
			if e == nil || bits.OnesCount32(e.acks) < c.quorums.Replication {
				break
			}
			c.commitMax++
		}
	}
	if c.transfer.stage == transferInstalling || c.frozen {
		return
	}
	for c.commitOut < min(c.commitMax, c.log.held, c.verified) {
		e := c.log.entry(c.commitOut + 1)
		c.commitOut++
		c.out.Commit = append(c.out.Commit, Committed{Op: e.header.Op, Identity: e.header.Identity, Prepare: e.prepare})
	}
}

// Applied says that the host has applied everything up to op.
func (c *Core) Applied(op Op) {
	if op < c.log.base || op > c.commitOut {
		panic(fmt.Sprintf("vsr: group %d: applied op %d, but %d was before it and %d was handed out", c.cfg.Group, op, c.log.base, c.commitOut))
	}
	c.log.applied(op)
	c.tryInstall()
	c.appendFetched()
}

// CheckpointDone says that a durable checkpoint holds everything up to op, which has this
// identity. The log up to there may be freed; peers that still need it take the checkpoint.
func (c *Core) CheckpointDone(op Op, id Identity) {
	if op > c.log.base || op == c.log.base && id != c.log.baseIdentity {
		panic(fmt.Sprintf("vsr: group %d: checkpoint of op %d, %v, but applied is op %d, %v", c.cfg.Group, op, id, c.log.base, c.log.baseIdentity))
	}
	c.checkpoint = max(c.checkpoint, op)
}

// retransmit repeats the oldest prepares without a quorum to the backups that have not
// acknowledged them. It skips prepares whose body is only on disk, and backups that do not
// have the log of the view yet: those fetch what they miss by repair.
func (c *Core) retransmit() {
	for i := range min(int(c.log.head-c.commitMax), retransmitMax) {
		e := c.log.entry(c.commitMax + 1 + Op(i))
		if e.prepare == nil {
			continue
		}
		for r := range c.cfg.Replicas {
			if e.acks&(1<<r) == 0 && uint8(r) != c.cfg.Replica && c.peers[r].installed {
				c.send(&Message{Kind: MessagePrepare, To: uint8(r), Op: e.header.Op, Identity: e.header.Identity, Prepare: e.prepare})
			}
		}
	}
}
