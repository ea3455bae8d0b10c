package sim

import (
	"strings"

	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// contacts checks that replicas serve reads only while they are in contact with their view, and that
// they send the heartbeats that others need and no more.
//
// It does not follow the agreements by which groups quiesce. Instead it records what was true of the
// sender when a shard's heartbeat left. The heartbeat counts for a group only if the group's own
// message would have said the same.
type contacts struct {
	w       *world
	sent    map[heartbeatID][]vouched  // the groups of the sender that were in contact with their view
	newest  map[heartbeatSource]uint64 // the highest heartbeat number that has arrived
	heard   map[groupInProcess]*heardBy
	leading map[groupInProcess]int64 // monotonic time of the metadata primary's last heartbeat
	active  int64                    // time of the last heartbeat of any partition group, or of the last step of a view change
}

// vouched is a group for which the heartbeat of a shard stands, as its sender had it.
type vouched struct {
	group   vsr.GroupID
	term    vsr.Term
	head    vsr.Op
	primary bool
}

type heartbeatID struct {
	from       membership.NodeID
	shard      uint32
	boot, beat uint64
}

// heartbeatSource identifies a stream of numbered messages, as one process receives it.
type heartbeatSource struct {
	to   groupInProcess // the group is 0 for the heartbeats of a shard
	loop int            // that receives them, and knows nothing of the numbers that other shards have got
	from heartbeatID    // without beat
}

// heardBy holds the loop's tick count at the last message from each replica.
type heardBy struct {
	epoch vsr.Epoch // the highest in a message of the group
	term  vsr.Term  // in which this replica was last seen as the primary
	leads bool
	ticks [membership.NodesMax]int
}

func newContacts(w *world) *contacts {
	return &contacts{
		w: w, sent: map[heartbeatID][]vouched{}, newest: map[heartbeatSource]uint64{},
		heard: map[groupInProcess]*heardBy{}, leading: map[groupInProcess]int64{},
	}
}

func (c *contacts) sends(n *node, m *membership.Frame) {
	switch {
	case m.Kind == vsr.MessageShardHeartbeat:
		groups := make([]vouched, 0, len(c.w.checks.seen[n.id])/max(n.shards, 1))
		for id, s := range c.w.checks.seen[n.id] { // order-free: each group is checked by itself
			if s.Led && n.loopOf(id) == 1+int(m.Link.Shard) {
				groups = append(groups, vouched{s.Group, s.State.Term(), s.Head, s.Primary})
			}
		}
		c.sent[heartbeatID{m.From(), m.Link.Shard, m.Boot, m.Beat}] = groups
	case m.Group == vsr.MetadataGroup && (m.Kind == vsr.MessageCommit || m.Kind == vsr.MessageStartView):
		delete(c.leading, groupInProcess{n.id, n.process, m.Group})
	case m.Kind == vsr.MessageCommit, m.Kind == vsr.MessageStartView: // A backup with a slow disk confirms a new view late.
		c.active = c.w.now
	}
}

// receives records a message that a node receives. An old heartbeat of a shard proves nothing.
func (c *contacts) receives(n *node, m *membership.Frame) {
	if m.Kind != vsr.MessageShardHeartbeat {
		c.hears(n, m.Group, m.From())
		h := c.of(n, m.Group)
		h.epoch = max(h.epoch, m.Epoch)
		if m.Kind == vsr.MessageQuiesce && c.isNew(n, m.Group, m) {
			n.endSilence(m.Group)
		}
		return
	}
	if !c.isNew(n, 0, m) {
		return
	}
	for _, sender := range c.sent[heartbeatID{m.From(), m.Link.Shard, m.Boot, m.Beat}] {
		s, ok := c.w.checks.seen[n.id][sender.group]
		if !ok || s.State.Term() != sender.term || n.loopOf(sender.group) != n.loopOf(m.Group) {
			continue
		}
		c.hears(n, s.Group, m.From())
		if sender.primary && sender.head <= s.CommitMin {
			n.endSilence(s.Group)
		}
	}
}

func (c *contacts) isNew(n *node, group vsr.GroupID, m *membership.Frame) bool {
	source := heartbeatSource{groupInProcess{n.id, n.process, group}, n.loopOf(m.Group), heartbeatID{from: m.From(), shard: m.Link.Shard, boot: m.Boot}}
	was := c.newest[source]
	c.newest[source] = max(was, m.Beat)
	return m.Beat > was
}

func (c *contacts) of(n *node, group vsr.GroupID) *heardBy {
	key := groupInProcess{n.id, n.process, group}
	h := c.heard[key]
	if h == nil {
		h = &heardBy{}
		c.heard[key] = h
	}
	return h
}

func (c *contacts) hears(n *node, group vsr.GroupID, from membership.NodeID) {
	c.of(n, group).ticks[from] = n.loops[n.loopOf(group)].ticks
}

// turned checks a group after an iteration of its event loop. It must not be readable unless a backup
// has heard its primary, or the primary a quorum, within the election timeout.
func (c *contacts) turned(n *node, s *replica.Status) {
	switch {
	case isAlone(s):
	case s.Readable && s.State.Epoch > 0 && c.of(n, s.Group).epoch < s.State.Epoch:
		c.w.fail("contact", "node %d would serve reads of group %d, but has had no message of epoch %d", n.id, s.Group, s.State.Epoch)
	case s.Leader != n.id || s.Status == vsr.StatusLearner:
		if s.Readable && c.w.checks.silent(n, s.Group) {
			c.w.fail("contact", "node %d would serve reads of group %d, but has had no heartbeat from its primary for an election timeout", n.id, s.Group)
		}
	case s.Readable && c.inContact(n, s) < vsr.QuorumsOf(s.Members.Len()).Replication:
		c.w.fail("contact", "node %d would serve reads of group %d as its primary, but has heard no quorum for an election timeout", n.id, s.Group)
	}
}

// inContact counts the replicas that a primary has heard, including itself. The start of a view
// counts as a message from all.
func (c *contacts) inContact(n *node, s *replica.Status) int {
	p, h, now := &c.w.plan, c.of(n, s.Group), n.loops[n.loopOf(s.Group)].ticks
	begins := !h.leads || h.term != s.State.Term()
	h.leads, h.term = true, s.State.Term()
	count := 1
	for i := range s.Members.Set().Nodes() {
		if begins {
			h.ticks[i] = now
		}
		if i != n.id && now-h.ticks[i] <= p.timing.ElectionTicks+2*p.timing.HeartbeatTicks+silenceSlack {
			count++
		}
	}
	return count
}

// ticked checks that the primary of the metadata sends its heartbeats by the clock, however slow its
// ticks are. Two intervals may each take twice their time.
func (c *contacts) ticked(n *node) {
	key := groupInProcess{n.id, n.process, vsr.MetadataGroup}
	_, now := n.clocks()
	s := c.w.checks.lastSeen(n, vsr.MetadataGroup)
	switch last, ok := c.leading[key]; {
	case isAlone(&s) || !s.Primary || !s.Led: // The primary of a new group first waits for its disk.
		delete(c.leading, key)
	case !ok:
		c.leading[key] = now
	case now-last > 4*int64(c.w.plan.timing.HeartbeatTicks)*10*millisecond:
		c.w.fail("contact", "node %d is the primary of the metadata and ticks, but has sent no heartbeat for %s s", n.id, seconds(now-last))
	}
}

// noted records view changes, and checks that a node reports a pause only if it may have had one.
func (c *contacts) noted(n *node, msg string) {
	if strings.Contains(msg, "view change started") { // The balancer moves the primaries of idle groups too.
		c.active = c.w.now
	}
	f := c.w.plan.faults
	if strings.Contains(msg, "was paused") && !f[faultPause] && !f[faultSlow] && !f[faultClock] && !f[faultFork] {
		c.w.fail("contact", "node %d reports a pause, but has had none", n.id)
	}
}

// quiesces checks that the partition groups of an idle cluster stop their own heartbeats, and stay
// readable without them.
func (c *contacts) quiesces() {
	w := c.w
	if w.plan.replicas == 1 || w.net.quiescence.hasEarlierRelease() {
		return
	}
	wanted := 2 * int64(w.plan.timing.ElectionTicks) * 10 * millisecond
	began := w.now
	for until := w.now + convergeTimeout; w.now-max(c.active, began) < wanted; {
		if w.now > until {
			w.fail("quiesce", "idle groups still send their own heartbeats after %d s", convergeTimeout/second)
		}
		if !w.step() {
			return
		}
	}
	for _, n := range w.nodes {
		for _, s := range w.statuses(n) {
			if s.Group != vsr.MetadataGroup && !s.Led {
				w.fail("quiesce", "node %d has lost contact with the view of the idle group %d: %s", n.id, s.Group, statusString(s))
			}
		}
	}
}
