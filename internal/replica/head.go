package replica

import (
	"math"

	"galgo/internal/vsr"
)

// Head is the end of a group's log, as its primary reports it for a backup.
type Head struct {
	Group    vsr.GroupID
	View     vsr.View
	Op       vsr.Op
	Identity vsr.Identity
}

// Is reports whether a replica whose last applied op has this header has the state at the head.
func (h *Head) Is(applied *vsr.Header) bool {
	return applied.Op == h.Op && (h.Op == 0 || applied.Identity == h.Identity)
}

// GroupView says that a replica has not entered a view of its group above View.
type GroupView struct {
	Group vsr.GroupID
	View  vsr.View
}

// Head returns the end of the log, or false if this replica is not the primary.
func (g *Group[R]) Head(id vsr.GroupID) (Head, bool) {
	c := g.Core()
	return Head{id, c.View().View, c.Head(), c.HeadIdentity()}, c.IsPrimary()
}

// HighestView returns the replica's view. One that may have forgotten its votes returns the highest of all views.
func (g *Group[R]) HighestView(id vsr.GroupID) GroupView {
	if state := g.Core().View(); state.Doubt == 0 {
		return GroupView{id, state.View}
	}
	return GroupView{id, math.MaxUint32}
}
