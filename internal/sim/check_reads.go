package sim

import (
	"cmp"
	"slices"

	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// reads checks a read that a node answers from the state of a group at op. The op must not be lower than
// in an earlier read at this node, also not after a restart, and must not be out of date for longer than an
// election may take.
func (k *checks) reads(n *node, group vsr.GroupID, op vsr.Op) {
	if was := n.served[group]; op < was {
		k.w.fail("reads", "node %d answers from op %d of group %d; it has answered from op %d before", n.id, op, group, was)
	}
	n.served[group] = op
	k.w.cover.Reads++
	k.includesEarlierViews(n, group, op)
	k.afterSilence(n, group, op)
	if timeout := k.staleness(); timeout > 0 {
		if due := k.w.model.group(group).ackedBefore(k.w.now - timeout); op < due {
			k.w.fail("reads", "node %d answers from op %d of group %d; op %d was answered to a client more than %s s ago", n.id, op, group, due, seconds(timeout))
		}
		k.w.cover.ReadsTimed++
	}
}

// includesEarlierViews checks that a read includes everything that was answered before the view of the node began. It
// also fails if the node answers before it has heard anything of the group in this life: a group that seems
// new to it may be old.
func (k *checks) includesEarlierViews(n *node, group vsr.GroupID, op vsr.Op) {
	if k.w.plan.replicas == 1 {
		return
	}
	if !n.hears[group] {
		k.w.fail("reads", "node %d answers from op %d of group %d, and nobody has told it anything of the group in this life", n.id, op, group)
	}
	s, _ := n.status(group)
	for _, b := range k.w.model.group(group).viewStarts {
		if b.view <= s.State.View && op < b.acked {
			k.w.fail("reads", "node %d answers from op %d of group %d in view %d; op %d was answered before view %d began", n.id, op, group, s.State.View, b.acked, b.view)
		}
	}
}

// silence is how long a backup has not heard the primary of a group. It is counted in the node's own ticks,
// so slow nodes and late frames cannot hide an error.
type silence struct {
	since int // tick of its loop
	view  vsr.View
	beat  uint64 // the newest heartbeat of that view
	owed  vsr.Op // the commit point in the heartbeat that ended the silence
}

// silenceSlack allows for ticks between the arrival of a message and the turn that handles it.
const silenceSlack = 2

func (k *checks) silent(n *node, group vsr.GroupID) bool {
	ticks := n.loops[n.loopOf(group)].ticks - n.silences[group].since
	return ticks > k.w.plan.timing.ElectionTicks+silenceSlack
}

// receives notes what a node is told. Only a new heartbeat or a start_view of its primary ends a silence. The
// first heartbeat names what was committed meanwhile.
func (k *checks) receives(n *node, m *vsr.Message) {
	n.hears[m.Group] = true
	k.w.memoryFaults.receives(n, m)
	s, ok := n.status(m.Group)
	q := n.silences[m.Group]
	switch {
	case !ok:
		return
	case m.Kind == vsr.MessageStartView && !(m.View == s.State.View && follows(&s)): // else it is a repetition
	case m.Kind == vsr.MessageCommit && m.View == s.State.View && (q.view != m.View || m.Beat > q.beat):
		q.view, q.beat = m.View, m.Beat
		if s.Status == vsr.StatusNormal && k.silent(n, m.Group) {
			q.owed = max(q.owed, m.Commit)
			k.w.cover.Silences++
		}
	default:
		return
	}
	q.since = n.loops[n.loopOf(m.Group)].ticks
	n.silences[m.Group] = q
}

// follows reports whether the node has the log of a running view.
func follows(s *replica.Status) bool {
	return s.Status == vsr.StatusNormal && s.State.LogView == s.State.View && s.State.Doubt == 0
}

// afterSilence checks that a backup answers no reads when it has not heard its primary for an election
// timeout, and afterwards only from the commit point on that it was then told.
func (k *checks) afterSilence(n *node, group vsr.GroupID, op vsr.Op) {
	s, _ := n.status(group)
	if k.w.plan.replicas == 1 || s.Leader == n.id {
		return
	}
	if k.silent(n, group) {
		k.w.fail("reads", "node %d answers from op %d of group %d, and has not heard its primary for an election timeout", n.id, op, group)
	}
	if owed := n.silences[group].owed; op < owed {
		k.w.fail("reads", "node %d answers from op %d of group %d; when it heard its primary again, it was told of op %d", n.id, op, group, owed)
	}
}

// viewStart is the highest op of a group that was answered when one of its views began.
type viewStart struct {
	view  vsr.View
	acked vsr.Op
}

// begins notes that a view of the group is announced, and up to which op clients were answered
// before. Late votes may let a view begin after a later one has begun. What was answered since then
// need not be in its log, so only what was answered before the later view began counts.
func (g *groupModel) begins(view vsr.View) {
	i, known := slices.BinarySearchFunc(g.viewStarts, view, func(b viewStart, v vsr.View) int { return cmp.Compare(b.view, v) })
	if known {
		return
	}
	answered := g.acked
	for _, later := range g.viewStarts[i:] {
		answered = min(answered, later.acked)
	}
	g.viewStarts = slices.Insert(g.viewStarts, i, viewStart{view, answered})
}

// staleness returns how old, in µs, the state behind a read may be in a run without faults that delay nodes
// or frames. A primary that nobody follows goes on for an election timeout, and a backup that hears it for
// one more. The timeout grows up to eightfold while views do not begin. 0 means that there is no bound.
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

// timedOp is an op that was answered, and when.
type timedOp struct {
	op vsr.Op
	at int64
}

// acknowledge notes that a client was told that op is done.
func (g *groupModel) acknowledge(op vsr.Op, now int64) {
	if op > g.acked {
		g.acked = op
		g.acks = append(g.acks, timedOp{op, now})
	}
}

// ackedBefore returns the highest op that was answered up to a time.
func (g *groupModel) ackedBefore(then int64) (op vsr.Op) {
	for len(g.acks) > 0 && g.acks[0].at <= then {
		g.due = g.acks[0].op
		g.acks = g.acks[1:]
	}
	return g.due
}
