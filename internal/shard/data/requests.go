package data

import (
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// queuedRequest is a request that waits for a slot in its group's pipeline.
type queuedRequest struct {
	send *send // of a sendRequest, which has neither admit nor done
	// admit runs just before the request is proposed. It checks the request against the current
	// state, and fills in what only the primary can decide. If it returns false, it has already
	// responded.
	admit func(ts uint64) (vsr.Request, bool)
	done  func(*vsr.Prepare, partition.Result)
	// refuse responds if this replica will not see the request applied.
	refuse        func(galgo.Code)
	afterPins     bool // admit must see all that earlier ops pin, so it waits until they are applied
	endsCopy      bool // a copy cannot take it; see Histories.endCopy
	isReadBarrier bool
	transactional bool // a batch of a transaction, or its end
	kind          requestKind
	client        galgo.ClientID // zero for the ops that a primary proposes by itself
	queued        uint64         // the tick, for the kinds that flow control holds back
}

// idempotentSum marks the header of an idempotent write, so that backups and recovery treat it as
// the primary did.
var idempotentSum = [16]byte{1}

// markIdempotent makes the partition recognise retries of a request that is about to be proposed.
func (g *dataGroup) markIdempotent(r *vsr.Request) {
	r.RequestSum = idempotentSum
	g.machine.Frontier().NoteInFlight(r.Client, r.Request)
}

// respondIfDuplicate responds to a retry of an idempotent write that is committed or in flight, and
// reports whether it did.
func (g *dataGroup) respondIfDuplicate(req *partition.SendRequest, done func(partition.SendReply)) bool {
	switch verdict, base := g.machine.CheckIdempotent(req.Client, req.Request); verdict {
	case partition.Duplicate:
		done(partition.SendReply{Base: base, Op: uint64(g.replica.Core().CommitMin())})
	case partition.InFlight:
		done(partition.SendReply{Code: galgo.CodeTransientNotCommitted})
	case partition.Reused:
		done(partition.SendReply{Code: partition.KeyReused})
	case partition.TooOld:
		done(partition.SendReply{Code: galgo.CodeRequestAlreadyApplied})
	default:
		return false
	}
	return true
}

// Allowed checks whether a client may still write an offset. It runs on the event loop just before
// the op is proposed. A nil Allowed allows everything.
type Allowed func() galgo.Code

// StoreOffset commits a consumer's offset through the group's log.
func (d *Shard) StoreOffset(req partition.WriteHeader, body partition.StoreOffset, allowed Allowed, done func(partition.OffsetReply)) {
	body.Payer = d.payerOf(&req)
	check := func(g *dataGroup) galgo.Code {
		if g.purgedSince(&req) {
			return galgo.CodeInvalidOffset
		}
		if g.awaitsPurge(&req) {
			return galgo.CodeTransientNotAccepted
		}
		return g.machine.CheckStore(body.Kind, body.Key, body.Offset, body.Payer)
	}
	d.write(req, body, allowed, check, done)
}

// purgedSince reports whether the request's offset is from before a purge that is in the WAL.
func (g *dataGroup) purgedSince(req *partition.WriteHeader) bool {
	return req.HasGeneration && req.Generation < g.machine.Frontier().Generation()
}

// awaitsPurge reports whether the request is for the time after a purge that is not in the WAL yet, and would undo it.
func (g *dataGroup) awaitsPurge(req *partition.WriteHeader) bool {
	return req.HasGeneration && req.Generation > g.machine.Frontier().Generation()
}

// DeleteOffset removes a consumer's offset through the group's log.
func (d *Shard) DeleteOffset(req partition.WriteHeader, body partition.DeleteOffset, allowed Allowed, done func(partition.OffsetReply)) {
	check := func(g *dataGroup) galgo.Code {
		if g.purgedSince(&req) { // The purge has deleted the offset that the client means.
			return galgo.CodeConsumerOffsetNotFound
		}
		if g.awaitsPurge(&req) {
			return galgo.CodeTransientNotAccepted
		}
		return g.machine.CheckDelete(body.Kind, body.Key)
	}
	d.write(req, body, allowed, check, done)
}

// Fence records that a partition has a new owner within a consumer group. After that op, offset
// commits from the previous owner are refused.
func (d *Shard) Fence(req partition.WriteHeader, body partition.Fence, allowed Allowed, done func(partition.OffsetReply)) {
	check := func(*dataGroup) galgo.Code { return galgo.CodeOK }
	d.write(req, body, allowed, check, done)
}

func (d *Shard) write(req partition.WriteHeader, body partition.WriteBody, allowed Allowed, check func(*dataGroup) galgo.Code, done func(partition.OffsetReply)) {
	refuse := func(code galgo.Code) { done(partition.OffsetReply{Code: code}) }
	g, ok := d.ready(vsr.GroupID(req.Group), refuse)
	if !ok {
		return
	}
	idempotent := partition.ProducerOf(req.Client).Shared()
	store, isStore := body.(partition.StoreOffset)
	call := queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			if idempotent && g.respondIfDuplicate(&partition.SendRequest{Client: req.Client, Request: req.Request}, func(r partition.SendReply) {
				done(partition.OffsetReply{Code: r.Code, Op: r.Op})
			}) {
				return vsr.Request{}, false
			}
			if idempotent && !d.surplus.admits(g, req.Client, ts) {
				refuse(galgo.CodeTransientNotAccepted)
				return vsr.Request{}, false
			}
			if allowed != nil {
				if code := allowed(); code != galgo.CodeOK {
					refuse(code)
					return vsr.Request{}, false
				}
			}
			if req.Gate != nil && !req.Gate.Admit() {
				refuse(galgo.CodeTransientNotAccepted)
				return vsr.Request{}, false
			}
			if code := check(g); code != galgo.CodeOK {
				if g.replica.Lagging() {
					code = galgo.CodeTransientNotAccepted
				}
				refuse(code)
				return vsr.Request{}, false
			}
			if isStore {
				g.machine.Frontier().NoteStore(store.Offset)
			}
			r := vsr.Request{Client: req.Client, Request: req.Request, User: req.User, Operation: body.Operation(), Timestamp: ts, Body: body.Append(nil)}
			if idempotent {
				g.markIdempotent(&r)
			}
			return r, true
		},
		done: func(p *vsr.Prepare, r partition.Result) {
			done(partition.OffsetReply{Code: r.Code, Op: uint64(p.Op)})
		},
		refuse: refuse, client: req.Client,
	}
	barrier, isBarrier := body.(partition.ReadBarrier)
	if isBarrier {
		call.orderAs(barrier)
	}
	d.groups.enqueue(g, call)
}

// ready returns the group if it can accept requests. Otherwise it calls refuse with a retriable
// error.
func (d *Shard) ready(id vsr.GroupID, refuse func(galgo.Code)) (*dataGroup, bool) {
	g := d.requested(id)
	if g == nil || g.gone || d.pauses.Overdue() || d.cfg.awaitsRaise() || d.writer.Full() || d.throttle.failing() && d.throttle.tooFarBehind(g) || !g.replica.Core().Serving() {
		refuse(galgo.CodeTransientNotAccepted)
		return nil, false
	}
	g.takeOver()
	return g, true
}

// noTerm is one that no group reaches.
const noTerm = ^vsr.Term(0)

// takeOver prepares the state machine for proposing, once per view in which this replica is the
// primary. It passes in the ops of the WAL that are not applied yet, so that new offsets follow
// theirs and their retries are recognized.
func (g *dataGroup) takeOver() {
	term := g.replica.Core().View().Term()
	if g.ledTerm == term {
		return
	}
	g.ledTerm, g.purged, g.truncated, g.offsetDeletions = term, 0, 0, 0
	g.copyRead = false
	g.machine.ResetFrontier()
	g.replica.Uncommitted(func(p *vsr.Prepare) { g.machine.Frontier().Inherit(entryOf(p)) })
}

// propose moves queued requests into the pipeline while it has capacity.
func (d *Shard) propose(g *dataGroup) {
	g.postponed = false
	d.deleter.purge(g)
	d.deleter.truncate(g, d.retention)
	d.deleter.sweepOffsets(g)
	if len(g.queue) > 0 && !g.replica.Core().Serving() {
		g.refuseQueue(galgo.CodeTransientNotAccepted)
	}
	now := uint64(0)
	for len(g.queue) > 0 && g.replica.Core().Capacity() > 0 && !d.cfg.awaitsRaise() && !d.Cutter.holds(g) && !d.throttle.blocks(g) && g.selectNext() {
		if now == 0 {
			now = d.clock.Now() // once per turn, because reading the clock costs as much as a small message
		}
		if g.proposeRaise(now) || g.queue[0].endsCopy && d.cfg.Histories.endCopy(d, g, now) {
			continue
		}
		if d.retention.proposeSeal(g, now) || g.queue[0].kind == sendRequest && d.cfg.Histories.propose(d.env, g, now) {
			continue
		}
		if g.queue[0].kind == sendRequest {
			d.sharing.propose(g, now)
			continue
		}
		call := g.queue[0]
		g.queue = slices.Delete(g.queue, 0, 1) // This keeps the capacity for the next request.
		req, ok := call.admit(g.replica.Core().NextTimestamp(now))
		if !ok {
			continue
		}
		g.mustPropose(req, call.done, call.refuse)
	}
	d.throttle.watch(g)
}

func (g *dataGroup) mustPropose(req vsr.Request, done func(*vsr.Prepare, partition.Result), lost func(galgo.Code)) {
	if err := g.replica.Propose(req, done, lost); err != nil {
		panic(fmt.Sprintf("shard: group %d refuses a proposal although its pipeline has capacity: %v; this is a bug in galgo", g.spec.ID, err))
	}
}

// refuseQueue fails all queued requests with code, also those that wait for a purge.
func (g *dataGroup) refuseQueue(code galgo.Code) {
	queue := g.queue
	g.queue = nil
	g.waiting = slices.DeleteFunc(g.waiting, func(w waitingCall) bool {
		if w.refuse != nil {
			queue = append(queue, queuedRequest{refuse: w.refuse})
		}
		return w.refuse != nil
	})
	for _, call := range queue {
		call.refuse(code)
	}
}

// DeleteRecords deletes the messages below an offset through the group's log.
func (d *Shard) DeleteRecords(req partition.WriteHeader, body partition.DeleteRecords, allowed Allowed, done func(partition.OffsetReply)) {
	check := func(g *dataGroup) galgo.Code {
		if g.purgedSince(&req) {
			return galgo.CodeInvalidOffset
		}
		return galgo.CodeOK
	}
	d.write(req, body, allowed, check, done)
}

// Confirm commits a no-op as a read barrier. A replica that has applied the no-op has everything
// that any replica had served or admitted before. A single node only waits for its queue and its ops in flight.
func (d *Shard) Confirm(req partition.WriteHeader, barrier partition.ReadBarrier, allowed Allowed, done func(partition.OffsetReply)) {
	if !d.cfg.InCluster() {
		d.confirmAlone(vsr.GroupID(req.Group), barrier, done)
		return
	}
	// The gap is looked up before the no-op, so that the barrier covers any send that has already left it.
	gapDue := false
	check := func(g *dataGroup) galgo.Code {
		gapDue = d.cfg.Histories.gapDue(g)
		return galgo.CodeOK
	}
	d.write(req, barrier, allowed, check, func(r partition.OffsetReply) {
		r.Found = gapDue
		done(r)
	})
}

func (d *Shard) confirmAlone(id vsr.GroupID, barrier partition.ReadBarrier, done func(partition.OffsetReply)) {
	g := d.groups.byID[id]
	if g == nil || len(g.queue) == 0 {
		d.awaitHead(g, done)
		return
	}
	call := queuedRequest{
		admit: func(uint64) (vsr.Request, bool) {
			d.awaitHead(g, done)
			return vsr.Request{}, false
		},
		refuse: func(code galgo.Code) { done(partition.OffsetReply{Code: code}) },
	}
	call.orderAs(barrier)
	d.groups.enqueue(g, call)
}

// awaitHead responds when the ops in flight are applied. g may be nil.
func (d *Shard) awaitHead(g *dataGroup, done func(partition.OffsetReply)) {
	reply := partition.OffsetReply{Found: g != nil && g.readable() && d.cfg.Histories.gapDue(g)}
	if g == nil || g.replica.Core().Head() <= g.replica.Core().CommitMin() {
		done(reply)
		return
	}
	g.readers.Add(g.replica.Core().Head(), func(applied bool) {
		if !applied {
			reply = partition.OffsetReply{Code: galgo.CodeTransientNotAccepted}
		}
		done(reply)
	})
	d.groups.wake(g)
}
