package data

import (
	"errors"

	"galgo/internal/vsr"
)

// ErrNoGroup: the node does not have the group.
var ErrNoGroup = errors.New("shard: no such group on this node")

// StepDown is the same for a group of partitions; also ErrNoGroup.
func (d *Shard) StepDown(id vsr.GroupID) (uint8, error) {
	g := d.groups.byID[id]
	if g == nil || g.gone {
		return 0, ErrNoGroup
	}
	to, err := g.replica.StepDown()
	if err == nil {
		d.note("this node gives up a partition group, as it was asked to", "group", id, "to replica", to, "view", g.replica.Core().View().View)
	}
	return to, err
}

// Led lists the groups that this node leads.
func (d *Shard) Led() (ids []vsr.GroupID) {
	for _, g := range d.groups.sorted {
		if g.replica.Core().IsPrimary() {
			ids = append(ids, g.spec.ID)
		}
	}
	return ids
}

// MoveToPreferred gives groups that this node leads back to their homes, as long as take allows one
// more. A group moves when its view has lasted for settled ticks and every replica is caught
// up, so that nothing waits for the move. MoveToPreferred returns how many have moved. Call it on the
// loop.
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
			d.note("a partition group goes back to where it belongs", "group", g.spec.ID, "to replica", to, "view", c.View().View)
			g.replica.Touch()
		}
	}
	return moved
}
