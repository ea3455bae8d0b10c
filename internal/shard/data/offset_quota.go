package data

import (
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// payerOf returns partition.StoreOffset.Payer for a request.
func (d *Shard) payerOf(req *partition.WriteHeader) uint64 {
	g := d.groups.byID[vsr.GroupID(req.Group)]
	if g == nil || g.gone {
		return 0
	}
	return req.Payer(g.machine)
}
