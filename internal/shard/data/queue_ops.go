package data

import (
	"slices"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/vsr"
)

// queueOps writes into the ops of queues what only the primary knows: the time, and whether a queue is too large.
type queueOps struct {
	cfg    *Config
	memory *queueMemory
}

// groupQueues is the state of queueOps and queueMemory for one group.
type groupQueues struct {
	queueUsage
	measuredAt uint64 // op

	term     vsr.Term // in which the fields below were set; see leads
	leads    bool     // this process has had a request as the primary
	proposed bool     // an op of a queue, in this term
	since    int64    // the monotonic time in µs of that op, or else of the first request
}

// admit completes an op, and reports whether it must be proposed now.
func (qs *queueOps) admit(g *dataGroup, op *queue.Op, log *queue.Log) bool {
	q, core := &g.queues, g.replica.Core()
	wall, now := qs.cfg.Clocks()
	if !q.leads || q.term != core.View().Term() {
		q.term, q.leads, q.proposed, q.since = core.View().Term(), true, false, now
	}
	op.Time = queue.Time{Wall: uint64(max(wall, 0)), Elapsed: uint64(now - q.since), NewPrimary: !q.proposed}
	op.Crowded, op.Floor = false, 0
	if qs.memory.isCrowded(g, op.Queue, now) {
		g.machine.Queues.Ration(op, qs.memory.floor(g, op.Queue))
	}
	if !g.machine.Queues.Needs(op, log) {
		return false
	}
	q.proposed, q.since = true, now
	g.machine.Frontier().NoteQueueOp(uint64(core.Head()+1), op)
	return true
}

// voidLateSeeks voids each queue.GuardedSeek whose topic has been fenced since its check. It returns false if it cannot tell.
func (d *Shard) voidLateSeeks(g *dataGroup, op *queue.Op) bool {
	for i := range op.Steps {
		placement := op.Steps[i].Placement()
		if placement == 0 || d.cfg.CheckPlacement == nil {
			continue
		}
		switch d.cfg.CheckPlacement(g.spec.ID, &partition.SendRequest{Placement: placement}) {
		case galgo.CodeOK:
		case partition.CodeKeysMoved:
			op.Steps = slices.Clone(op.Steps) // The sender may be reading them.
			op.Steps[i].Void()
		default:
			return false
		}
	}
	return true
}

// WriteQueue runs the op of a queue: through the group's log, unless it would change nothing.
func (d *Shard) WriteQueue(group uint64, op queue.Op, done func(partition.OffsetReply)) {
	refuse := func(code galgo.Code) { done(partition.OffsetReply{Code: code}) }
	g, ok := d.ready(vsr.GroupID(group), refuse)
	if !ok {
		return
	}
	respond := func(at uint64, r partition.Result) { done(partition.OffsetReply{Code: r.Code, Op: at, Queue: r.Queue}) }
	d.groups.enqueue(g, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			switch log := g.machine.QueueLog(ts); {
			case op.Validate() != nil: // Every replica would panic.
				refuse(galgo.CodeInvalidCommand)
			case d.deleter.consumerGroupDeleted(g, op.Queue):
				refuse(galgo.CodeConsumerGroupIDNotFound)
			case g.lacksImport() || op.Generation > g.machine.Generation(), g.machine.Frontier().Copying():
				refuse(galgo.CodeTransientNotAccepted)
			case !d.voidLateSeeks(g, &op):
				refuse(galgo.CodeTransientNotAccepted)
			case d.queueOps.admit(g, &op, log):
				return vsr.Request{Operation: partition.OpQueue, Timestamp: ts, Body: op.Append(nil)}, true
			case !g.readable():
				refuse(galgo.CodeTransientNotAccepted)
			default:
				respond(g.machine.Op(), partition.QueueResult(g.machine.Queues.Respond(&op, log)))
			}
			return vsr.Request{}, false
		},
		done:   func(p *vsr.Prepare, r partition.Result) { respond(uint64(p.Op), r) },
		refuse: refuse, endsCopy: true,
	})
}
