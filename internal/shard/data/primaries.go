package data

import (
	"errors"

	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// ErrNoGroup means that this node has no replica of the group.
var ErrNoGroup = errors.New("shard: no such group on this node")

// StepDown hands the role of primary of a group to another replica; see replica.Group.StepDown. It
// also fails with ErrNoGroup.
func (d *Shard) StepDown(id vsr.GroupID) (membership.NodeID, error) {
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

// Prefer hands a group that this node leads to its preferred node; see replica.Group.Prefer.
func (d *Shard) Prefer(id vsr.GroupID) {
	if g := d.groups.byID[id]; g != nil && !g.gone {
		g.replica.Prefer()
	}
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

// rebalancing is the state of a pass over the groups.
type rebalancing struct {
	next  int // index of the next group; a created or removed group may shift it by one
	moved int
}

// Rebalance continues a pass over the groups, and moves each primary that it visits to the node where it belongs;
// see replica.Group.Target. The pass stops at a group that the rate of moves holds up.
func (d *Shard) Rebalance(p *replica.Placement) {
	pass, groups := &d.rebalancing, d.groups.sorted
	for end := min(len(groups), pass.next+(len(groups)+p.Steps-1)/p.Steps); pass.next < end; pass.next++ {
		g := groups[pass.next].replica
		to, ok := g.Target(p)
		if ok && !p.Take() {
			return
		}
		if ok && g.StepDownFor(to) == nil {
			pass.moved++
		}
	}
	if pass.next >= len(groups) {
		if pass.moved > 0 {
			d.note("moved primaries of partitions back to their preferred nodes", "partitions", pass.moved)
		}
		*pass = rebalancing{}
	}
}

// evacuationsMax limits the view changes that one call of Evacuate starts.
const evacuationsMax = 512

// Evacuate moves primaries to the given nodes, as far as those are caught up. The caller repeats it.
func (d *Shard) Evacuate(to membership.NodeSet) {
	moved := 0
	for _, g := range d.groups.sorted {
		if moved < evacuationsMax && g.replica.Evacuate(to) {
			moved++
		}
	}
}
