package replica

import (
	"math"

	"galgo/internal/vsr"
)

// Head is the end of a group's log, as its primary reports it for a backup.
type Head struct {
	Group    vsr.GroupID
	Term     vsr.Term
	Op       vsr.Op
	Identity vsr.Identity
	Members  uint8 // the number of them in the epoch of Term
}

// Is reports whether a replica whose last applied op has this header has the state at the head.
func (h *Head) Is(applied *vsr.Header) bool {
	return applied.Op == h.Op && (h.Op == 0 || applied.Identity == h.Identity)
}

// GroupView says that a replica is a member of an epoch, and has not entered a view above that of Term.
type GroupView struct {
	Group vsr.GroupID
	Term  vsr.Term
}

// Head returns the end of the log, or false if this replica is not the primary. Nor does a reconfiguration count as the end,
// because the next epoch may have later ops (G10).
func (g *Group[R]) Head(id vsr.GroupID) (Head, bool) {
	c := g.Core()
	return Head{id, c.View().Term(), c.Head(), c.HeadIdentity(), uint8(g.members.Len())}, c.IsPrimary() && !c.EndsEpoch()
}

// HighestView returns the replica's view. A learner, and one that may have forgotten its votes, returns the highest of all.
func (g *Group[R]) HighestView(id vsr.GroupID) GroupView {
	if c := g.Core(); c.View().Doubt == 0 && c.Status() != vsr.StatusLearner {
		return GroupView{id, c.View().Term()}
	}
	return GroupView{id, math.MaxUint64}
}
