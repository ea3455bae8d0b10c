package replica

import (
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// quiescer replaces the heartbeats of an idle group by those of its shard; see "Quiescence" in docs/internals/failover.md.
//
// The primary sends quiesce to a backup that has its whole log, and the backup responds with quiesce_ok. Each of the two
// messages is a declaration: "until I revoke this, every heartbeat of my shard means that I am still idle at this position".
// So the receiver may count those heartbeats like the commit or prepare_ok messages that they replace.
//
// The quiescer does not watch the inputs of the group. After each turn it checks that the replica is still idle at the
// same position, and otherwise revokes its declarations. The shard sends heartbeats only between turns.
type quiescer struct {
	links   *shardLinks
	id      vsr.GroupID
	of      quiescerGroup
	members *ownMembers

	position      vsr.Position // at the last check
	writtenAt     uint64       // tick at which the primary last saw a new head; 0: never
	busyUntil     uint64       // tick before which the primary expects another op, and sends no quiesce
	early         *vsr.Message // a quiesce message that waits for the end of the turn; see step
	peers         []agreement  // by replica; nil if there is none
	linksDown     uint32       // a bit for each replica with a broken connection that the core has not been told yet
	awaitsPrimary bool         // the core has yet to be told to wait for its primary
	waking        bool         // the group waits for Group.Resume
}

// agreement holds the declarations between this replica and another, by the numbers of their messages.
type agreement struct {
	link           *shardLink // nil if there is no declaration
	sent, received uint64     // received is 0 until the other replica has declared too
	retryAt        uint64     // tick at which the primary sends quiesce again
}

func (a *agreement) needsRequest(now uint64) bool { return a.received == 0 && now >= a.retryAt }

// quiescerGroup is the part of a Group that its quiescer uses.
type quiescerGroup interface {
	owner
	// advanced returns the core after passing it the ticks that it has missed, but no pause.
	advanced() *vsr.Core
	// resumeLater asks the shard to call Group.Resume when it has the time.
	resumeLater()
}

// noteHeartbeats passes the last heartbeats of the other shards to a core that has seen the ticks up to coreTick.
func (q *quiescer) noteHeartbeats(c *vsr.Core, coreTick uint64) {
	if q.peers == nil {
		return
	}
	q.noteSilent(c)
	for i, a := range q.peers {
		if a.received > 0 {
			c.NoteHeartbeat(uint8(i), int(coreTick)-int(a.link.heardAt))
		}
	}
}

func (q *quiescer) noteSilent(c *vsr.Core) { c.NoteSilent(q.members.Replicas(q.links.silent)) }

// tick makes an idle primary send quiesce, and repeats that at the heartbeat interval for the backups that have not responded.
//
// After ops that were less than an interval apart, it first waits for an interval without one. After a single op it does
// not: the message then travels with the commit point, which saves the heartbeats and a round trip.
func (q *quiescer) tick(c *vsr.Core) {
	if q.links.cfg.Shards == 0 || !c.IsPrimary() {
		return
	}
	now := *q.links.now
	position, idle := c.Idle()
	if position.Head != q.position.Head {
		if q.writtenAt > 0 && now-q.writtenAt < q.links.interval {
			q.busyUntil = now + q.links.interval
		}
		q.writtenAt = now
	}
	if q.position = position; !idle || now < q.busyUntil {
		return
	}
	for to := range q.members.others() {
		if q.peers != nil && !q.peers[to].needsRequest(now) || !c.Acknowledged(to) {
			continue
		}
		if l := q.links.linkOf(q.members.Node(to), q.id); l != nil {
			q.declare(c, vsr.MessageQuiesce, to, l)
			q.peers[to].retryAt = now + q.links.interval
		}
	}
}

func (q *quiescer) declare(c *vsr.Core, kind vsr.MessageKind, to uint8, l *shardLink) {
	if q.peers == nil {
		q.peers = make([]agreement, q.members.Len())
	}
	m := q.links.message(kind, l)
	m.To, m.Op, m.Identity = uint8(q.members.Node(to)), c.Head(), c.HeadIdentity()
	c.Send(m)
	q.peers[to].link, q.peers[to].sent, l.groups[q.id] = l, m.Beat, q
	q.of.Touch()
}

// step handles quiesce and quiesce_ok from the current process of another node. A backup that has just learned of a commit
// is not idle before its turn has applied the op, so the message waits for that, as if the network had delayed it.
func (q *quiescer) step(m *vsr.Message) {
	c := q.of.Core()
	q.review(c)
	if m.Kind == vsr.MessageQuiesce && c.Due() && c.CommitMin() < m.Op {
		q.early = new(*m)
		return
	}
	q.agree(c, m)
}

// agree accepts a declaration if this replica is idle at the same position.
func (q *quiescer) agree(c *vsr.Core, m *vsr.Message) {
	position, idle := c.Idle()
	from, member := c.MemberOf(m)
	if q.links.cfg.Shards == 0 || !idle || !member || position != (vsr.Position{View: m.View, Head: m.Op}) {
		return
	}
	l := q.links.linkOf(membership.NodeID(m.From), q.id)
	unrequested := m.Kind == vsr.MessageQuiesceOk && (q.peers == nil || q.peers[from].link == nil)
	if l == nil || unrequested || !q.links.accepts(l, m) {
		return
	}
	if m.Kind == vsr.MessageQuiesce {
		q.position = position
		q.declare(c, vsr.MessageQuiesceOk, from, l)
	}
	q.peers[from].received = max(q.peers[from].received, m.Beat)
	c.SetQuiesced(from, true)
	q.noteSilent(c)
	c.Wake()
	q.of.Touch()
}

// review revokes all declarations unless the replica is still idle at the same position. It then handles a message that has waited.
func (q *quiescer) review(c *vsr.Core) {
	if q.peers != nil {
		if position, idle := c.Idle(); !idle || position != q.position {
			if position.View == q.position.View && position.Head > q.position.Head {
				c.NoteHeartbeatSent(int(*q.links.now - q.links.sentAt))
			}
			q.revokeAll(c)
			c.Wake()
		}
	}
	if m := q.early; m != nil {
		q.early = nil
		if m.Boot == q.links.nodes[m.From].boot {
			q.agree(c, m)
		}
	}
}

func (q *quiescer) revokeAll(c *vsr.Core) {
	for i, a := range q.peers {
		if a.link != nil {
			q.links.revoke(a.link, q.id, a.sent)
			c.SetQuiesced(uint8(i), false)
		}
	}
	q.peers = nil
}

// revoked handles a revocation from another replica, and wakes the group.
//
// A revocation that is older than the last declaration of that replica is ignored. It is repeated until it is acknowledged,
// and the group may have quiesced again meanwhile.
func (q *quiescer) revoked(node membership.NodeID, beat uint64) {
	from := q.members.Replica(node)
	if a := q.peers[from]; a.received > 0 && a.received <= beat {
		c := q.forget(from)
		q.links.revoke(a.link, q.id, a.sent)
		c.Wake()
		q.of.Touch()
	}
}

// linkEnded handles the end of all agreements with a shard. That concerns many groups at once, so the group wakes when
// the shard has the time. If the other shard is alive, it is waking its groups too, and a backup waits for that.
func (q *quiescer) linkEnded(node membership.NodeID, alive bool) {
	q.forget(q.members.Replica(node))
	q.awaitsPrimary = alive
	q.of.resumeLater()
}

// forget stops counting the heartbeats of another replica's shard.
//
// A primary that is left without a quorum revokes its other declarations now. It may not wake for a while, and its shard's
// heartbeats would meanwhile let a backup serve reads from a view that the others have left.
func (q *quiescer) forget(replica uint8) *vsr.Core {
	c := q.of.advanced()
	q.peers[replica] = agreement{}
	c.SetQuiesced(replica, false)
	if !c.QuorumQuiesced() {
		q.revokeAll(c)
	}
	return c
}

// Resume wakes a group that has asked for it with GroupConfig.ResumeLater. The shard calls it early if a request
// needs the group. For any other group it does nothing.
func (g *Group[R]) Resume() {
	if g.quiescer.waking {
		g.wakeNow()
		g.resumed()
	}
}

// wakeNow restarts the timers, and tells the core what it has missed.
func (g *Group[R]) wakeNow() {
	q := &g.quiescer
	q.waking = false
	c := g.Core()
	g.dormant = false
	c.Wake()
	if q.awaitsPrimary {
		c.AwaitPrimary()
	}
	for r := range g.members.others() {
		if q.linksDown>>r&1 != 0 {
			c.LinkDown(r)
		}
	}
	q.awaitsPrimary, q.linksDown = false, 0
	g.Touch()
}

// resumeLater implements quiescerGroup. A group whose timers are running resumes at once, because they must not wait.
func (g *Group[R]) resumeLater() {
	q := &g.quiescer
	asked := q.waking
	q.waking = true
	switch {
	case !g.Stopped():
		g.wakeNow()
	case !asked:
		g.later()
	}
}

// AwaitsResume reports whether the group has asked for a call of Resume.
func (g *Group[R]) AwaitsResume() bool { return g.quiescer.waking }

// Stopped reports whether the group needs no ticks until it is resumed or gets input.
func (g *Group[R]) Stopped() bool { return g.dormant || g.rawCore.Quiesced() }

// Paused wakes the group after a pause of the event loop, now or later; see Host.Paused. Even a group that was awake
// may have to wait, because too many groups that are awake cause one pause after another.
func (g *Group[R]) Paused() {
	if !g.Stopped() && !g.dirty {
		g.advanced().StopTicks()
	}
	g.resumeLater()
}

// LinkDown reports that the connection to a node broke.
func (g *Group[R]) LinkDown(node membership.NodeID) {
	replica := g.members.Replica(node)
	if replica != g.members.self && g.rawCore.Primary() == replica { // the core ignores any other
		g.quiescer.linksDown |= 1 << replica
		g.resumeLater()
	}
}
