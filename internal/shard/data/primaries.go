package data

import (
	"errors"

	"galgo/internal/vsr"
)

// ErrNoGroup means that this node has no replica of the group.
var ErrNoGroup = errors.New("shard: no such group on this node")

// StepDown hands the role of primary of a group to another replica; see replica.Group.StepDown. It
// also fails with ErrNoGroup.
func (d *Shard) StepDown(id vsr.GroupID) (uint8, error) {
	g := d.groups.byID[id]
	if g == nil || g.gone {
		return 0, ErrNoGroup
	}
	to, err := g.replica.StepDown()
	if err == nil {
		d.note("stepping down as the primary of a partition, as requested", "group", id, "to replica", to, "view", g.replica.Core().View().View)
	}
	return to, err
}

// Led lists the groups of which this node is the primary.
func (d *Shard) Led() (ids []vsr.GroupID) {
	for _, g := range d.groups.sorted {
		if g.replica.Core().IsPrimary() {
			ids = append(ids, g.spec.ID)
		}
	}
	return ids
}

// MoveToPreferred hands groups over to their preferred primaries for as long as take returns true,
// and returns how many it has moved. It skips groups whose view has lasted for fewer than settled
// ticks; see replica.Group.CanMoveToPreferred.
func (d *Shard) MoveToPreferred(settled uint64, take func() bool) (moved int) {
	for _, g := range d.groups.sorted {
		to, ok := g.replica.CanMoveToPreferred(settled)
		if !ok {
			continue
		}
		if !take() {
			return moved
		}
		if c := g.replica.Core(); c.StepDown(to) == nil {
			moved++
			d.note("moving the primary of a partition back to its preferred node", "group", g.spec.ID, "to replica", to, "view", c.View().View)
			g.replica.Touch()
		}
	}
	return moved
}
