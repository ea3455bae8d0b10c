package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// sendSequenced appends a batch if its sequence number follows the producer's previous one.
//
// A sequence error is fatal to some producers, and a deposed primary that has not noticed yet sees
// gaps where there are none. The primary therefore proposes a no-op instead of the batch, and
// returns the error only once that has committed. A retry of a batch in flight waits for the
// original in the same way.
func (d *Shard) sendSequenced(g *dataGroup, req partition.SendRequest, done func(partition.SendReply), refuse func(galgo.Code)) {
	var verdict partition.Verdict
	d.groups.enqueue(g, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			verdict, _ = g.machine.CheckSequenced(req.Client, partition.Sequence(req.Request), req.Follows)
			switch code := d.transactions.check(g, req.Transaction); {
			case verdict == partition.Duplicate:
				g.respondIfDuplicate(req, done)
			case code != galgo.CodeOK:
				refuse(code)
			case g.machine.Frontier().Importing(), !d.surplus.admits(g, req.Client, ts):
				refuse(galgo.CodeTransientNotAccepted)
			case req.Gate != nil && !req.Gate.Admit():
				refuse(galgo.CodeTransientNotAccepted)
			case verdict == partition.Fresh && !d.cfg.admitsBytes(g, len(req.Batch)):
				refuse(galgo.CodeTransientNotAccepted)
			case verdict == partition.Fresh:
				return g.stamp(req, ts), true
			case verdict == partition.Gap && req.Follows: // the previous batch has failed, and the producer retries both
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
			case verdict == partition.Unknown:
				refuse(partition.CodeUnknown)
			case !g.respondIfDuplicate(req, done): // the original was in flight and has already been forgotten
				refuse(galgo.CodeTransientNotCommitted)
			}
		},
		refuse: refuse, needsRaise: sendNeedsRaise(&req), kind: sendRequest, client: req.Client, transactional: req.Transaction.Begun > 0,
	})
}
