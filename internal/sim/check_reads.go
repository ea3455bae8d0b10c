package sim

import (
	"cmp"
	"slices"

	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// reads checks a read that a node serves from the state of a group at op. Reads on one node must be
// monotonic, even across restarts, and must not be stale for longer than an election may take.
func (k *checks) reads(n *node, group vsr.GroupID, op vsr.Op) {
	if was := n.served[group]; op < was {
		k.w.fail("reads", "node %d serves a read from op %d of group %d, but served an earlier read from the later op %d", n.id, op, group, was)
	}
	k.w.model.checkNotRestoring(group, "a read")
	n.served[group] = op
	k.w.cover.Reads++
	k.includesEarlierViews(n, group, op)
	k.afterSilence(n, group, op)
	if timeout := k.staleness(); timeout > 0 {
		if due := k.w.model.group(group).ackedBefore(k.w.now - timeout); op < due {
			k.w.fail("reads", "node %d serves a read from op %d of group %d; op %d was acknowledged to a client more than %s s ago", n.id, op, group, due, seconds(timeout))
		}
		k.w.cover.ReadsTimed++
	}
}

// includesEarlierViews checks that a read includes every op that was acknowledged before the node's
// view began. It also fails if this process serves a read before it has received any message of the
// group, because a group that looks new to the node may have a long history.
func (k *checks) includesEarlierViews(n *node, group vsr.GroupID, op vsr.Op) {
	s, _ := n.status(group)
	if isAlone(&s) {
		return
	}
	if !n.hears[group] {
		k.w.fail("reads", "node %d serves a read from op %d of group %d, but this process has received no message of the group", n.id, op, group)
	}
	for _, b := range k.w.model.group(group).viewStarts {
		if b.term <= s.State.Term() && op < b.acked {
			k.w.fail("reads", "node %d serves a read from op %d of group %d in view %d; op %d was acknowledged before term %x began", n.id, op, group, s.State.View, b.acked, b.term)
		}
	}
}

// silence tracks how long a backup has had no heartbeat from the primary of a group. It counts the
// node's own ticks, so slow nodes and late frames cannot hide a bug.
type silence struct {
	since int // The loop's tick count at the last heartbeat.
	term  vsr.Term
	beat  uint64 // The newest heartbeat of that view.
	owed  vsr.Op // The commit point in the heartbeat that ended the silence.
}

// silenceSlack allows for ticks between the arrival of a message and the event loop iteration that
// handles it.
const silenceSlack = 2

func (k *checks) silent(n *node, group vsr.GroupID) bool {
	ticks := n.loops[n.loopOf(group)].ticks - n.silences[group].since
	return ticks > k.w.plan.timing.ElectionTicks+silenceSlack
}

// receives records a message that a node receives. Only a new heartbeat or a start_view from its
// primary ends a silence. The first heartbeat after a silence carries the commit point that reads
// must then include.
func (k *checks) receives(n *node, m *membership.Frame) {
	k.contacts.receives(n, m)
	if m.Kind == vsr.MessageShardHeartbeat {
		return
	}
	n.hears[m.Group] = true
	k.w.memoryFaults.receives(n, m)
	s, ok := n.status(m.Group)
	q := n.silences[m.Group]
	switch {
	case !ok:
		return
	case m.Kind == vsr.MessageCommitPoint && m.Echo == n.boots:
	case m.Kind == vsr.MessageStartView && !(m.Term() == s.State.Term() && follows(&s)): // A start_view of the current view is a duplicate.
	case m.Kind == vsr.MessageCommit && m.Term() == s.State.Term() && (q.term != m.Term() || m.Beat > q.beat):
		if !s.AwaitsResume { // The shard may drop it, and an older heartbeat is then new to the replica.
			q.term, q.beat = m.Term(), m.Beat
		}
		if s.Status == vsr.StatusNormal && k.silent(n, m.Group) {
			q.owed = max(q.owed, m.Commit)
			k.w.cover.Silences++
		}
	default:
		return
	}
	n.silences[m.Group] = q
	n.endSilence(m.Group)
}

func (n *node) endSilence(group vsr.GroupID) {
	q := n.silences[group]
	q.since = n.loops[n.loopOf(group)].ticks
	n.silences[group] = q
}

func isAlone(s *replica.Status) bool { return s.Members.Len() == 1 && s.Status != vsr.StatusLearner }

// follows reports whether the replica is in normal status and has the log of its current view.
func follows(s *replica.Status) bool {
	return s.Status == vsr.StatusNormal && s.State.LogView == s.State.View && s.State.Doubt == 0
}

// afterSilence checks that a backup serves no reads after an election timeout without a heartbeat.
// Once heartbeats resume, its reads must include the commit point of the first one.
func (k *checks) afterSilence(n *node, group vsr.GroupID, op vsr.Op) {
	s, _ := n.status(group)
	if isAlone(&s) || s.Leader == n.id {
		return
	}
	if k.silent(n, group) {
		k.w.fail("reads", "node %d serves a read from op %d of group %d, but has had no heartbeat from its primary for an election timeout", n.id, op, group)
	}
	if owed := n.silences[group].owed; op < owed {
		k.w.fail("reads", "node %d serves a read from op %d of group %d; the first heartbeat after a silence had commit point %d", n.id, op, group, owed)
	}
}

// viewStart records the highest op of a group that clients had an acknowledgement for when a view
// began.
type viewStart struct {
	term  vsr.Term
	acked vsr.Op
}

// begins records that a view of the group is announced, and the highest op that was acknowledged
// before. Delayed votes can start a view after a later view has started. Ops acknowledged in that
// later view need not be in the earlier view's log, so only ops acknowledged before the later view
// count.
func (g *groupModel) begins(term vsr.Term) {
	i, known := slices.BinarySearchFunc(g.viewStarts, term, func(b viewStart, t vsr.Term) int { return cmp.Compare(b.term, t) })
	if known {
		return
	}
	acked := g.acked
	for _, later := range g.viewStarts[i:] {
		acked = min(acked, later.acked)
	}
	g.viewStarts = slices.Insert(g.viewStarts, i, viewStart{term, acked})
}

// staleness returns the maximum age in µs of the state that a read is served from, or 0 if the
// run's faults delay nodes or frames and so allow no bound. A deposed primary keeps serving for one
// election timeout, and a backup that follows it for one more. The timeout grows up to eightfold
// while view changes fail.
func (k *checks) staleness() int64 {
	p := &k.w.plan
	for _, f := range []fault{faultPause, faultSlow, faultDelay, faultEcho} {
		if p.faults[f] {
			return 0
		}
	}
	ticks := 2*p.timing.HeartbeatTicks + 11*p.timing.ElectionTicks + 10
	return int64(ticks)*(10*millisecond+p.nodes.drift) + second
}

// timedOp is an op with the time at which it was acknowledged to a client.
type timedOp struct {
	op vsr.Op
	at int64
}

// acknowledge records that a client has received the acknowledgement of op.
func (g *groupModel) acknowledge(op vsr.Op, now int64) {
	if op > g.acked {
		g.acked = op
		g.acks = append(g.acks, timedOp{op, now})
	}
}

// ackedBefore returns the highest op that was acknowledged up to a time. The times of successive
// calls must not decrease.
func (g *groupModel) ackedBefore(then int64) (op vsr.Op) {
	for len(g.acks) > 0 && g.acks[0].at <= then {
		g.due = g.acks[0].op
		g.acks = g.acks[1:]
	}
	return g.due
}
