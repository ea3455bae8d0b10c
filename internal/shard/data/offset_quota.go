package data

import (
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// payerOf returns partition.StoreOffset.Payer for a request.
func (rt *retention) payerOf(req *partition.WriteHeader) uint64 {
	g := rt.groups.byID[vsr.GroupID(req.Group)]
	if g == nil || g.gone {
		return 0
	}
	if payer := req.Payer(g.machine); payer != 0 && rt.limitsOf(g).OffsetQuotas {
		return payer
	}
	return 0
}
