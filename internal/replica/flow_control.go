package replica

import (
	"slices"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	// slowdownMax limits by how much producers are slowed. One failing disk must not take the throughput of a cluster down with it.
	slowdownMax = 16
	// gainMin is how much faster than the producers a replica must be to count as catching up.
	gainMin = 1.25
	// lossesMin is the number of consecutive samples in which a replica must lose ground. A single one may span an outage.
	lossesMin = 2
	// winsMin is the number of consecutive samples above the producers' own rate that show a stall to have been an outage.
	// The bursts of a slow disk are shorter.
	winsMin = 4
	// followPeriods limits the sample of a member that keeps up. An overloaded disk takes all that has piled up in each of
	// its ever longer syncs.
	followPeriods = 4
	// An overloaded disk alternates between stalls and bursts. So a sample counts for memoryPeriods, and for at least
	// memoryStalls times the longest one. Otherwise a single stall would pass for a failing disk, and end the limit.
	memoryPeriods = 10
	memoryStalls  = 4
	// burstTicks is for how long producers can save up an unused rate.
	burstTicks = 10
	// A send is held back for holdPeriods, and never for more than holdTicksMax, which is half of the time after which
	// requests stop being retried. Producers can send in that time what they have in flight, whatever the limit.
	holdPeriods  = 5
	holdTicksMax = 500
	// slowNoteTicks is the least time between two log lines of a shard about slow replicas.
	slowNoteTicks = 6000
)

// FlowControl lets the primary of a partition slow its producers while a replica that the group needs loses ground. Commits
// wait only for a quorum, so nothing else would ever let such a replica catch up. See "Flow control" in docs/internals/transfer.md.
//
// It reads the progress of a replica from the messages that the replica sends anyway, so it works with every release.
type FlowControl struct {
	host       *Host
	id         vsr.GroupID
	of         owner
	members    *ownMembers
	assignment *membership.Assignment

	term      vsr.Term // of the fields below
	followers []follower
	proposed  uint64 // bytes

	credit   float64 // bytes that may be proposed now; negative after an op that has exceeded it
	refilled uint64  // tick
	demand   float64 // bytes per tick of the producers, when they were last not held back
	heldAt   uint64  // the last tick at which they were
}

// follower is a replica that is far behind.
type follower struct {
	node membership.NodeID
	boot uint64
	op   vsr.Op // up to which it has the log

	// A replica that has installed a checkpoint may need the next one at once, however few ops it lacks. So it has caught
	// up only at goal, which was the head when its transfer ended.
	transfers   bool
	goal        vsr.Op
	installedAt uint64 // the tick at which its last transfer ended, or 0

	sample  flowSample
	losses  int     // see lossesMin
	wins    int     // see winsMin
	pace    float64 // its average bytes per tick, since it began to lose ground
	span    uint64  // ticks since then
	longest uint64  // ticks of the longest sample since then
	limit   float64 // bytes per tick for the producers, or 0
	until   uint64  // the tick at which the last sample is too old to act on
}

// flowSample is the state at the start of a period in which a replica's pace is compared with that of the producers.
type flowSample struct {
	tick, proposed uint64
	op, head       vsr.Op
}

// observe takes a message to the primary of a term, whose committed log ends at head.
func (f *FlowControl) observe(m *vsr.Message, term vsr.Term, head vsr.Op) {
	op, acknowledges, ok := progressOf(m)
	if !ok {
		return
	}
	if f.term != term {
		f.term, f.followers = term, nil
	}
	node, now := membership.NodeID(m.From), flowSample{f.host.now, f.proposed, op, head}
	at := slices.IndexFunc(f.followers, func(r follower) bool { return r.node == node })
	near, transfers := op+vsr.PipelineCeiling >= head, m.Kind == vsr.MessageRequestOffer
	if at < 0 {
		if near && !transfers {
			return
		}
		at, f.followers = len(f.followers), append(f.followers, follower{})
	}
	r := &f.followers[at]
	switch {
	case m.Boot < r.boot:
		return
	case m.Boot > r.boot:
		*r = follower{node: node, boot: m.Boot, op: op, sample: now}
	case op > r.op:
		r.op = op
		if r.transfers {
			if r.installedAt == 0 { // The first transfer says nothing, because it may be limited to spare the producers.
				r.sample, r.losses, r.limit, r.longest = now, 0, 0, 0
			}
			r.transfers, r.goal, r.installedAt = false, head, now.tick
		}
		if now.tick-r.sample.tick >= f.period() {
			f.endSample(r, now, m.Learner)
		}
	}
	r.transfers = r.transfers || transfers
	if acknowledges && (op >= head || near && !r.transfers && op >= r.goal) {
		f.followers = slices.Delete(f.followers, at, at+1)
	}
}

// period is the least length of a sample, and the longest time for which one op delays the next.
func (f *FlowControl) period() uint64 { return uint64(f.host.cfg.Timing.Repair()) }

// endSample decides on the limit. A sample ends only with progress, so one that includes a transfer covers all of it.
//
// The limit is in bytes, because producers that wait send fewer and larger batches.
func (f *FlowControl) endSample(r *follower, now flowSample, learner bool) {
	ticks, gained, added := now.tick-r.sample.tick, float64(now.op-r.sample.op), float64(now.head-r.sample.head)
	rate := float64(now.proposed-r.sample.proposed) / float64(ticks)
	held := f.heldAt > now.tick-min(now.tick, max(f.memory(r), ticks))
	installed := r.installedAt > r.sample.tick
	// In a busy partition a few milliseconds are hundreds of ops. That harms no member, but keeps a learner from joining.
	follows := !learner && !installed && now.op >= r.sample.head && ticks <= followPeriods*f.period()
	r.sample = now
	if !held || rate > f.demand {
		f.demand = rate
	}
	if r.wins++; rate*gained <= f.demand*added {
		r.wins = 0
	}
	undecided, recovered := f.undecided(r), r.wins >= winsMin && r.longest > memoryPeriods*f.period()
	if added == 0 || recovered || (follows || gained >= gainMin*added && !undecided) && (r.limit == 0 || !held) {
		r.losses, r.limit, r.longest = 0, 0, 0
		return
	}
	if r.losses++; r.losses < lossesMin {
		return
	}
	r.span, r.longest = r.span+ticks, max(r.longest, ticks)
	r.until = now.tick + max(ticks+memoryPeriods*f.period(), 2*r.longest)
	switch pace := rate * gained / added; {
	case r.losses == lossesMin:
		r.pace, r.span = pace, ticks
	case undecided:
		r.pace += (pace - r.pace) * float64(ticks) / float64(r.span)
	case installed && pace < r.pace: // A transfer is long, but no stall that a burst would make up for.
		r.pace += (pace - r.pace) * float64(ticks) / float64(max(memoryPeriods*f.period(), ticks))
	default:
		r.pace += (pace - r.pace) * float64(ticks) / float64(f.memory(r))
	}
	least := f.demand / slowdownMax
	if r.pace <= least {
		r.limit = 0
		if !f.undecided(r) {
			f.note(r, "a replica is far too slow for the producers, so its partition lacks a copy: check the disk and the network of its node, or replace the node")
		}
		return
	}
	r.limit = max(r.pace/2, least)
	f.note(r, "slowing the producers of a partition until a replica has caught up; if this repeats, check the disk and the network of its node")
}

// memory returns the ticks over which the pace of a replica is averaged.
func (f *FlowControl) memory(r *follower) uint64 {
	return max(memoryPeriods*f.period(), memoryStalls*r.longest)
}

// undecided reports whether a replica seems too slow to wait for, but may be in a stall that its next burst makes up for.
func (f *FlowControl) undecided(r *follower) bool {
	return r.losses >= lossesMin && r.limit == 0 && r.span < f.memory(r)
}

func (f *FlowControl) note(r *follower, msg string) {
	if h := f.host; h.now >= h.nextSlowNote {
		h.nextSlowNote = h.now + slowNoteTicks
		h.cfg.Note(msg, "group", f.id, "replica", r.node)
	}
}

// slow returns those of some nodes whose replicas lose ground, and the limit that follows from that, or 0.
func (f *FlowControl) slow(needed membership.NodeSet) (nodes membership.NodeSet, limit float64) {
	for i := range f.followers {
		if r := &f.followers[i]; r.losses >= lossesMin && !f.undecided(r) && f.host.now < r.until && needed.Has(r.node) {
			nodes = nodes.With(r.node)
			if r.limit > 0 && (limit == 0 || r.limit < limit) {
				limit = r.limit
			}
		}
	}
	return nodes, limit
}

func (f *FlowControl) noteProposed(bytes int) {
	f.proposed += uint64(bytes)
	f.credit -= float64(bytes)
}

// holds reports whether a request that was queued at a tick must wait, if the replicas on some nodes are needed.
func (f *FlowControl) holds(needed membership.NodeSet, queued uint64) bool {
	now := f.host.now
	_, limit := f.slow(needed)
	f.credit = min(max(f.credit, -limit*float64(f.period()))+limit*float64(now-f.refilled), limit*burstTicks)
	f.refilled = now
	if f.credit >= 0 {
		return false
	}
	f.heldAt = now
	return now-queued < min(holdPeriods*f.period(), holdTicksMax)
}

// HoldsBack reports whether a send that was queued at a tick of the host must wait for a slow replica. The caller asks
// again at each tick.
func (f *FlowControl) HoldsBack(queued uint64) bool {
	return len(f.followers) > 0 && f.holds(f.needed(), queued)
}

// Limited reports whether producers are being slowed.
func (f *FlowControl) Limited() bool {
	_, limit := f.slow(f.needed())
	return limit > 0
}

// needed returns the nodes for which this primary would slow its producers. That would not help a node that is
// down or full, and a replica that is moving away need not catch up.
func (f *FlowControl) needed() membership.NodeSet {
	if c := f.of.Core(); !c.IsPrimary() || c.View().Term() != f.term {
		return membership.NodeSet{}
	}
	nodes := f.members.Set()
	if a := f.assignment; a.Reassigning() && !a.Cancelled {
		nodes = a.Wanted.Set()
	}
	if f.host.cfg.Liveness == nil {
		return nodes
	}
	if l := f.host.cfg.Liveness(); !l.Responsive.Empty() { // Otherwise the failure detector has no result.
		nodes = nodes.Intersect(l.Responsive).Minus(l.Full)
	}
	return nodes
}
