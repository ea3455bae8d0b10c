package data

import (
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// PointOf is partition.PointOf. It returns nil if the partition cannot be read now.
func PointOf(d *Shard, id vsr.GroupID, op uint64, outcome func(begun uint64) (committed, known bool)) *partition.Point {
	g := d.groups.byID[id]
	if g == nil || !g.readable() {
		return nil
	}
	return new(partition.PointOf(g.machine, op, outcome))
}
