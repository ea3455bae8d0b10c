package replica

import (
	"iter"

	"galgo/internal/vsr"
)

// Members is the membership of one group. Replicas are numbered from 0.
type Members struct {
	Self  uint8 // the replica on this node
	Count int
}

// Single reports whether the group has no other replica.
func (m Members) Single() bool { return m.Count == 1 }

// Others yields the other replicas in ascending order.
func (m Members) Others() iter.Seq[uint8] {
	return func(yield func(uint8) bool) {
		for r := range uint8(m.Count) {
			if r != m.Self && !yield(r) {
				return
			}
		}
	}
}

// IsPeer reports whether r is another replica of the group.
func (m Members) IsPeer(r uint8) bool { return int(r) < m.Count && r != m.Self }

// Preferred returns the preferred primary of a group. It follows from the group id, which spreads the primaries
// over the nodes. It leads the first view, and the primary moves back to it after a failover.
func (m Members) Preferred(id vsr.GroupID) uint8 { return uint8(uint64(id) % uint64(m.Count)) }

// successor chooses the next primary among the replicas that are caught up: the preferred one if possible, and
// otherwise one that depends on the group id.
func (m Members) successor(id vsr.GroupID, c *vsr.Core) (uint8, bool) {
	if p := m.Preferred(id); p != m.Self && c.CaughtUp(p) {
		return p, true
	}
	others := uint64(m.Count - 1)
	for i := range others {
		step := 1 + (uint64(id)/uint64(m.Count)+i)%others
		if to := uint8((uint64(m.Self) + step) % uint64(m.Count)); c.CaughtUp(to) {
			return to, true
		}
	}
	return 0, false
}

// StepDown hands the role of primary to another replica and returns that replica. It fails with vsr.ErrNotPrimary
// or vsr.ErrNoSuccessor.
func (g *Group[R]) StepDown() (uint8, error) {
	c := g.Core()
	defer g.Touch()
	if !c.IsPrimary() {
		return 0, vsr.ErrNotPrimary
	}
	to, ok := g.members.successor(g.id, c)
	if !ok {
		return 0, vsr.ErrNoSuccessor
	}
	return to, c.StepDown(to)
}

// CanMoveToPreferred reports whether this replica is the primary and could hand over to the preferred one without
// delaying a request: the view has lasted for settled ticks, and every replica is caught up.
func (g *Group[R]) CanMoveToPreferred(settled uint64) (to uint8, ok bool) {
	c, to := g.Core(), g.members.Preferred(g.id)
	if to == g.members.Self || !c.IsPrimary() || c.ViewAge() < settled {
		return 0, false
	}
	for r := range uint8(g.members.Count) {
		if !c.CaughtUp(r) {
			return 0, false
		}
	}
	return to, true
}
