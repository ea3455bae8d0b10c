package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// proposeRaise proposes partition.OpRaise unless the log has it. It precedes every other op of this release, so it is the first op of a new partition.
func (g *dataGroup) proposeRaise(now uint64) (proposed bool) {
	if g.machine.Frontier().Raised() {
		return false
	}
	g.machine.Frontier().NoteRaise()
	g.mustPropose(vsr.Request{Operation: partition.OpRaise, Timestamp: g.replica.Core().NextTimestamp(now)}, nil, func(galgo.Code) {})
	return true
}

// raiseForConsumers raises a partition that an earlier release has written last, if its offsets would otherwise hold messages
// for ever. It queues a request that has no op of its own.
func (gs *groupSet) raiseForConsumers(g *dataGroup, r partition.Retention) {
	if !r.KeepUnread {
		return
	}
	g.takeOver()
	if g.machine.ConsumersNeedRaise(&r) {
		gs.enqueue(g, queuedRequest{
			admit:  func(uint64) (vsr.Request, bool) { return vsr.Request{}, false },
			refuse: func(galgo.Code) {}, // The next pass tries again.
		})
	}
}
