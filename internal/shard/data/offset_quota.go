package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// payerOf returns partition.StoreOffset.Payer for a request.
func (rt *retention) payerOf(req *partition.OffsetRequest) uint64 {
	g := rt.groups.byID[vsr.GroupID(req.Group)]
	if g == nil || g.gone {
		return 0
	}
	if payer := req.Payer(g.machine); payer != 0 && rt.limitsOf(g).OffsetQuotas {
		return payer
	}
	return 0
}

// expireOffsets queues the deletion of abandoned offsets whose room is needed.
func (rt *retention) expireOffsets(g *dataGroup, r *partition.Retention) {
	if !r.OffsetQuotas {
		return
	}
	expired := partition.ExpiredOffsets(g.machine, r)
	if expired.Len() == 0 {
		return
	}
	g.takeOver()
	rt.groups.enqueue(g, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			rt.note("deleting offsets that were abandoned for 7 days, because the limit stored_offsets or stored_offsets_per_user is nearly reached; give consumers fixed names",
				"group", g.spec.ID, "offsets", expired.Len())
			return vsr.Request{Operation: partition.OpExpireOffsets, Timestamp: ts, Body: expired.Append(nil)}, true
		},
		refuse: func(galgo.Code) {}, // the next pass tries again
	})
}
