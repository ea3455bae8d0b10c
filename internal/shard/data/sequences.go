package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// sendSequenced stores a batch if it continues those of its producer.
//
// A refusal ends some producers for good, and a primary that was replaced without knowing it sees gaps where there are
// none. So an empty op takes the place of the batch, and the refusal leaves when that is committed. A repetition of a
// batch in flight waits for it in the same way.
func (d *Shard) sendSequenced(g *dataGroup, req partition.SendRequest, done func(partition.SendReply), refuse func(galgo.Code)) {
	var verdict partition.Verdict
	d.groups.enqueue(g, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			verdict, _ = g.machine.CheckSequenced(req.Client, partition.Sequence(req.Request), req.Follows)
			switch {
			case verdict == partition.Duplicate:
				g.respondIfDuplicate(req, done)
			case !d.surplus.admits(g, req.Client, ts):
				refuse(galgo.CodeTransientNotAccepted)
			case req.Gate != nil && !req.Gate.Admit():
				refuse(galgo.CodeTransientNotAccepted)
			case verdict == partition.Fresh:
				return g.stamp(req, ts), true
			case verdict == partition.Gap && req.Follows: // the one before it has failed, and both come again
				refuse(galgo.CodeTransientNotCommitted)
			default:
				return vsr.Request{Operation: partition.OpNone, Timestamp: ts}, true
			}
			return vsr.Request{}, false
		},
		done: func(p *vsr.Prepare, r partition.Result) {
			switch {
			case verdict == partition.Fresh:
				done(partition.SendReply{Base: r.Base, Op: uint64(p.Op)})
			case verdict == partition.Gap:
				refuse(partition.CodeGap)
			case verdict == partition.Fenced:
				refuse(partition.CodeFenced)
			case !g.respondIfDuplicate(req, done): // it was in flight, and is forgotten already
				refuse(galgo.CodeTransientNotCommitted)
			}
		},
		refuse: refuse,
	})
}
