package data

import (
	"sync"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// send is a batch on its way through a shard. It is reused after its one reply, together with its callbacks, so that a batch
// allocates none of them.
type send struct {
	d       *Shard
	g       *dataGroup
	req     partition.SendRequest
	done    func(partition.SendReply)
	verdict partition.Verdict // of a sequenced batch

	run    func()
	queued queuedRequest
}

var sends sync.Pool

// PrepareSend returns a function that appends a batch to a partition, and calls done exactly once. It must run on the event
// loop, once at most. Any goroutine may call PrepareSend.
func (d *Shard) PrepareSend(req *partition.SendRequest, done func(partition.SendReply)) func() {
	s, _ := sends.Get().(*send)
	if s == nil {
		s = new(send)
		s.run, s.queued = s.enqueue, queuedRequest{admit: s.admit, done: s.applied, refuse: s.refuse, kind: sendRequest, endsCopy: true}
	}
	s.d, s.req, s.done = d, *req, done
	return s.run
}

// reply ends the send, which must not be used afterwards.
func (s *send) reply(r partition.SendReply) {
	done := s.done
	s.d, s.g, s.req, s.done, s.verdict = nil, nil, partition.SendRequest{}, nil, partition.Fresh
	done(r)
	sends.Put(s)
}

func (s *send) refuse(code galgo.Code) { s.reply(partition.SendReply{Code: code}) }

func (s *send) isSequenced() bool {
	return s.req.Idempotent && partition.ProducerOf(s.req.Client).Sequenced()
}

func (s *send) enqueue() {
	d, req := s.d, &s.req
	g, ok := d.ready(vsr.GroupID(req.Group), s.refuse)
	if !ok {
		return
	}
	if uint64(req.Generation) > g.machine.Generation() { // This precedes the check for duplicates, which a purge below level 5 resets.
		d.groups.retryAfterPurge(g, uint64(req.Generation), s.run, s.queued.refuse)
		return
	}
	if req.Idempotent && !s.isSequenced() && g.respondIfDuplicate(*req, s.reply) {
		return
	}
	s.g, s.queued.needsRaise, s.queued.client, s.queued.transactional = g, sendNeedsRaise(req), req.Client, req.Transaction.Begun > 0
	d.groups.enqueue(g, s.queued)
}

func (s *send) admit(ts uint64) (vsr.Request, bool) {
	switch d, g, req := s.d, s.g, &s.req; {
	case req.IsProbe():
		return s.admitProbe(ts)
	case s.isSequenced():
		return s.admitSequenced(ts)
	case req.Idempotent && g.respondIfDuplicate(*req, s.reply):
	case !s.mayProceed(ts), !d.cfg.admitsBytes(g, len(req.Batch)):
		s.refuse(galgo.CodeTransientNotAccepted)
	default:
		return g.stamp(req, ts), true
	}
	return vsr.Request{}, false
}

// mayProceed reports whether the partition can take the client's next write.
func (s *send) mayProceed(ts uint64) bool {
	d, g, req := s.d, s.g, &s.req
	if g.machine.Frontier().Importing() || req.Idempotent && !d.surplus.admits(g, req.Client, ts) {
		return false
	}
	return req.Gate == nil || req.Gate.Admit()
}

// admitSequenced admits a batch if its sequence number follows the producer's previous one.
//
// A sequence error is fatal to some producers, and a deposed primary that has not noticed yet sees
// gaps where there are none. The primary therefore proposes a no-op instead of the batch, and
// returns the error only once that has committed. A retry of a batch in flight waits for the
// original in the same way.
func (s *send) admitSequenced(ts uint64) (vsr.Request, bool) {
	d, g, req := s.d, s.g, &s.req
	s.verdict, _ = g.machine.CheckSequenced(req.Client, partition.Sequence(req.Request), req.Follows)
	switch verdict, code := s.verdict, d.transactions.check(g, req.Transaction); {
	case verdict == partition.Duplicate:
		g.respondIfDuplicate(*req, s.reply)
	case code != galgo.CodeOK:
		s.refuse(code)
	case !s.mayProceed(ts), verdict == partition.Fresh && !d.cfg.admitsBytes(g, len(req.Batch)):
		s.refuse(galgo.CodeTransientNotAccepted)
	case verdict == partition.Fresh:
		return g.stamp(req, ts), true
	case verdict == partition.Gap && req.Follows: // the previous batch has failed, and the producer retries both
		s.refuse(galgo.CodeTransientNotCommitted)
	default:
		return vsr.Request{Operation: partition.OpNone, Timestamp: ts}, true
	}
	return vsr.Request{}, false
}

// admitProbe proposes a no-op, because a deposed primary does not know what its successor has stored.
func (s *send) admitProbe(ts uint64) (vsr.Request, bool) {
	if !s.mayProceed(ts) {
		s.refuse(galgo.CodeTransientNotAccepted)
		return vsr.Request{}, false
	}
	return vsr.Request{Operation: partition.OpNone, Timestamp: ts}, true
}

func (s *send) applied(p *vsr.Prepare, r partition.Result) {
	switch verdict := s.verdict; {
	case s.req.IsProbe():
		if !s.g.respondIfDuplicate(s.req, s.reply) {
			s.refuse(galgo.CodeSchemaMismatch)
		}
	case verdict == partition.Fresh:
		s.reply(partition.SendReply{Code: r.Code, Base: r.Base, Op: uint64(p.Op)})
	case verdict == partition.Gap:
		s.refuse(partition.CodeGap)
	case verdict == partition.Fenced:
		s.refuse(partition.CodeFenced)
	case verdict == partition.Unknown:
		s.refuse(partition.CodeUnknown)
	case !s.g.respondIfDuplicate(s.req, s.reply): // the original was in flight and has already been forgotten
		s.refuse(galgo.CodeTransientNotCommitted)
	}
}

func sendNeedsRaise(req *partition.SendRequest) bool {
	return batch.Batch(req.Batch).IsCompressed() || req.Transaction.Begun > 0 || partition.ProducerOf(req.Client).NeedsRaise()
}

// stamp assigns offsets to a batch, and returns the op that appends it.
func (g *dataGroup) stamp(req *partition.SendRequest, ts uint64) vsr.Request {
	r := vsr.Request{Client: req.Client, Request: req.Request, User: req.User, Operation: partition.OpSend, Timestamp: ts, Body: req.Batch}
	r.Offset = g.machine.Frontier().Stamp(req.Batch, ts)
	r.SetTransaction(req.Transaction.Begun)
	if req.Idempotent {
		g.markIdempotent(&r)
	}
	return r
}
