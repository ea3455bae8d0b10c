package vsr

import (
	"iter"
	"math/bits"
)

// Liveness is what the host knows about the nodes of the replicas, with a bit for each replica. It
// only guides the choice of the next primary, so wrong or outdated bits cost time and never safety.
type Liveness struct {
	// Responsive nodes have responded recently. They include this node, so 0 means that the host
	// knows nothing.
	Responsive uint32
	// Degraded nodes respond, but should lead only if no other can: they lag, or have a cut link.
	Degraded uint32
}

// Ranking yields all replicas of a group in the order in which they should be its primary.
//
// The group id numbers the permutations of the replicas. So whichever nodes are down, each of the
// others comes first in an equal share of consecutive groups, and all nodes know which without a
// message.
func Ranking(group GroupID, replicas int) iter.Seq[uint8] {
	return func(yield func(uint8) bool) {
		digits, at, taken := uint64(group), replicas-1, uint32(0)
		for left := uint64(replicas); left > 0; left-- {
			for steps := 1 + digits%left; steps > 0; {
				at = (at + 1) % replicas
				if taken>>at&1 == 0 {
					steps--
				}
			}
			if !yield(uint8(at)) {
				return
			}
			digits, taken = digits/left, taken|1<<at
		}
	}
}

func (c *Core) liveness() Liveness {
	if c.cfg.Liveness == nil {
		return Liveness{}
	}
	return c.cfg.Liveness()
}

// viewAfterSuspicion chooses the view that replaces latest, whose primary is suspected by the given
// replicas. Any later view is safe. If replicas choose different ones, they all end up in the highest.
//
// If the primary's node is down, the successor is the first of the ranking that is up. If that node
// still responds, the successor is the next after it instead. Otherwise two nodes whose disks are full
// could hand a group to each other for ever, while a third is healthy.
func (c *Core) viewAfterSuspicion(latest View, suspecters uint32) View {
	live := c.liveness()
	if live.Responsive == 0 {
		return latest + 1
	}
	failed := c.primaryOf(latest)
	candidates := c.candidates(live.Responsive&^(1<<failed), suspecters) &^ (1 << failed)
	down := live.Responsive>>failed&1 == 0 || c.election.cause == CauseLinkDown || c.election.cause == CauseRestarted
	if restarted := c.self() | c.probers(); c.status == StatusRecovering && restarted>>failed&1 != 0 {
		candidates, down = candidates|restarted, true // Replicas that restart together are all as good as each other.
	}
	if healthy := candidates &^ live.Degraded; healthy != 0 {
		candidates = healthy
	}
	if down {
		return c.nextViewOf(c.firstOf(candidates), latest)
	}
	return c.nextViewOf(c.nextOf(candidates, failed), latest)
}

// candidates returns the responsive replicas if they can elect a primary. Otherwise the host has not noticed
// yet who is back, and the senders of messages count too. They are the second choice, because a replica
// that sends may still receive nothing.
func (c *Core) candidates(responsive, senders uint32) uint32 {
	if bits.OnesCount32(responsive) >= c.quorums.ViewChange {
		return responsive
	}
	return responsive | senders
}

// viewAfterTimeout chooses the view that replaces one that has not started. Every replica that is up
// gets its turn.
func (c *Core) viewAfterTimeout() View {
	live := c.liveness()
	if live.Responsive == 0 {
		return c.view + 1
	}
	return c.nextViewOf(c.nextOf(c.candidates(live.Responsive, c.election.leaving), c.Primary()), c.view)
}

// electIsDown reports whether the election has chosen a node that is now known to be down, because two nodes have
// died together. It holds only for the first view of an election, so cut links cannot end view after view.
func (c *Core) electIsDown() bool {
	up := c.liveness().Responsive
	return c.election.tries == 1 && (up|c.election.leaving)>>c.Primary()&1 == 0 && bits.OnesCount32(up) >= c.quorums.ViewChange
}

// firstOf returns the first replica of the ranking that is in a set, or this replica if the set is empty.
func (c *Core) firstOf(set uint32) uint8 {
	for r := range Ranking(c.cfg.Group, c.replicas) {
		if set>>r&1 != 0 {
			return r
		}
	}
	return c.replica
}

// nextOf is firstOf for a search that begins behind a replica, and wraps around.
func (c *Core) nextOf(set uint32, after uint8) uint8 {
	passed := false
	for r := range Ranking(c.cfg.Group, c.replicas) {
		if passed && set>>r&1 != 0 {
			return r
		}
		passed = passed || r == after
	}
	return c.firstOf(set)
}

// nextViewOf returns the first view after the given one that has this primary.
func (c *Core) nextViewOf(primary uint8, after View) View {
	return nextViewOf(primary, c.replicas, after)
}

func nextViewOf(primary uint8, replicas int, after View) View {
	n := View(replicas)
	return after + 1 + (View(primary)+n-(after+1)%n)%n
}

// Successor returns the replica that this primary should step down for: the first of the ranking that
// is caught up, and if possible not degraded.
func (c *Core) Successor() (uint8, bool) {
	candidates := c.CaughtUpSet() &^ c.self()
	if healthy := candidates &^ c.liveness().Degraded; healthy != 0 {
		candidates = healthy
	}
	return c.firstOf(candidates), candidates != 0
}

// CaughtUpSet has a bit for each replica for which CaughtUp is true.
func (c *Core) CaughtUpSet() (set uint32) {
	for r := range uint8(c.replicas) {
		if c.CaughtUp(r) {
			set |= 1 << r
		}
	}
	return set
}

// FarBehind reports whether this replica must fetch more than a pipeline of ops before it could lead.
func (c *Core) FarBehind() bool {
	return c.transferring() || c.doubt == DoubtAll || c.Wants() > PipelineCeiling
}
