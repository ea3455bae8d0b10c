package data

import (
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// Producers lists the sequenced producers of a partition. It returns false if the partition cannot be read now.
func Producers(d *Shard, id vsr.GroupID) ([]partition.ProducerState, bool) {
	g := d.groups.byID[id]
	if g == nil || !g.readable() {
		return nil, false
	}
	return partition.Producers(g.machine), true
}
