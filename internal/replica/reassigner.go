package replica

import (
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// reassigner carries out the part of a reassignment that falls to a group's primary: it proposes the reconfiguration, and
// decides when the new epoch may be recorded. See "Membership changes" in docs/internals/membership.md.
type reassigner struct {
	host       *Host
	of         owner
	comparer   *comparer
	held       func() bool // see GroupConfig
	assignment membership.Assignment

	enteredAt        uint64 // the tick at which this replica has entered its epoch, or 0
	compareAt, pause uint64 // the tick of the next comparison, and the ticks from the last one
}

// leads reports whether the group has a reassignment, and this replica is its primary.
func (r *reassigner) leads() bool { return r.assignment.Reassigning() && r.of.Core().Serving() }

// tick compares the states until that shows the wanted members to be ready, and then reconfigures.
func (r *reassigner) tick() {
	if !r.leads() {
		return
	}
	c, now := r.of.Core(), r.host.now
	waits := c.View().Epoch > r.assignment.Epoch || !r.assignment.Cancelled && c.CheckReconfiguration(r.assignment.Wanted.Slice()) == nil
	if waits && now >= r.compareAt {
		timeout := uint64(r.host.cfg.Timing.Repair())
		r.pause = min(max(2*r.pause, timeout/4), readyTimeouts*timeout/2)
		r.compareAt = now + r.pause
		r.comparer.startRoundSoon()
	}
	r.reconfigure()
}

// compareSoon ends the pause between two comparisons, because the next one may have another result.
func (r *reassigner) compareSoon() { r.compareAt, r.pause = 0, 0 }

// reconfigure proposes the op that ends the recorded epoch, if it is time. A failure changes nothing, and the next tick or
// turn retries.
func (r *reassigner) reconfigure() {
	a := &r.assignment
	if !r.leads() || r.of.Core().View().Epoch != a.Epoch || r.held() {
		return
	}
	members := a.Recorded
	if !a.Cancelled {
		if members = a.Wanted; !r.areReady(members, true) {
			return
		}
	}
	c := r.of.Core()
	if _, _, err := c.Reconfigure(members.Slice(), c.NextTimestamp(0)); err == nil {
		r.of.Touch()
	}
}

// areReady reports whether a view-change quorum of some members has a sound copy of this replica's state and, with allNew,
// whether those that are not among the recorded members all have one.
func (r *reassigner) areReady(members membership.List, allNew bool) bool {
	ready := r.comparer.ready()
	for m := range members.All() {
		if allNew && !r.assignment.Recorded.Has(m) && !ready.Has(membership.NodeID(m.Node)) {
			return false
		}
	}
	return ready.Intersect(members.Set()).Len() >= vsr.QuorumsOf(members.Len()).ViewChange
}

// recordable returns the membership of the new epoch once the former members are no longer needed (G7), and otherwise nil.
// The last new member may have failed, and is awaited only for a while. A cancellation ends that wait, because the
// removal of its node causes one, and the member cannot be replaced before the record.
func (r *reassigner) recordable() *vsr.Membership {
	if !r.leads() {
		return nil
	}
	c := r.of.Core()
	m := c.Membership()
	if m.Epoch != r.assignment.Epoch+1 || c.Acknowledgers() < vsr.QuorumsOf(len(m.Members)).Replication {
		return nil
	}
	members, patient := membership.ListOf(m.Members...), !r.assignment.Cancelled && r.host.now-r.enteredAt < r.host.cfg.RecordTicks
	if members != r.assignment.Recorded && !r.areReady(members, patient) { // A cancellation gives up no member.
		return nil
	}
	return m
}

// Assign passes what the metadata says about the members of the group. sources are further nodes that may have a replica.
func (g *Group[R]) Assign(a membership.Assignment, sources membership.NodeSet) {
	g.Resume()
	if g.members.Len() == 0 {
		g.Core().NoteFirstMembers(a.Initial().Slice())
		g.members = ownMembersOf(g.rawCore.Membership(), g.self)
	}
	g.assign(a, sources)
	g.Touch()
}

func (g *Group[R]) assign(a membership.Assignment, sources membership.NodeSet) {
	var nodes []uint8
	if sources = sources.Union(a.Nodes()); !sources.Minus(g.members.Set()).Empty() || a != (membership.Assignment{Recorded: g.members.List}) {
		for node := range sources.Nodes() {
			nodes = append(nodes, uint8(node))
		}
	}
	if a.Cancelled && !g.reassigner.assignment.Cancelled { // Its cause may be the loss of a disk that has been ready.
		g.comparer.dropRounds()
	}
	g.reassigner.assignment, g.comparer.reassigning = a, a.Reassigning()
	g.reassigner.compareSoon()
	g.Core().NoteMetadata(a.Epoch, nodes)
}
