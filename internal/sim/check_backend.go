package sim

import (
	"bytes"
	"math/rand/v2"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
)

// checkedBackend wraps the backend of a broker, and compares each response with the model. Only at
// this layer is it known which op the node had applied when it planned a read, so the checks can be
// exact.
type checkedBackend struct {
	backend.Backend
	n       *node
	process int
	rng     *rand.Rand
	open    int // Writes to partitions without a response. The router may still retry one that its client has given up.
}

// expectedPollCodes are the refusals that a valid poll can get, because nodes lag and partitions change their owners.
var expectedPollCodes = []galgo.Code{galgo.CodeTransientNotAccepted, galgo.CodeConsumerGroupPartitionNotOwned}

// heldBackMax keeps a delay, which a slow node multiplies, from outlasting the time that the cluster has to converge.
const heldBackMax = 60 * second

// holdBack runs a write after a random delay.
func (b *checkedBackend) holdBack(most int64, write func()) {
	b.n.after(min(between(b.rng, millisecond, most), heldBackMax/b.n.slow), write)
}

// SendAll implements backend.Backend.
func (b *checkedBackend) SendAll(sends []partition.Send) {
	var now []partition.Send
	for _, s := range sends {
		b.open++
		b.n.w.queues.replaceCopy(b, &s.SendRequest)
		if !s.IsProbe() {
			s.Batch, s.Memory = buffer.Join(s.Batch)
			s.Borrowed = s.Memory != nil
		}
		s.Done = b.checkedReply(s.Group, s.Memory, s.Done)
		if w := b.n.w; s.Transaction.Begun > 0 && !w.faultsEnded && oneIn(b.rng, 12) { // Its transaction may end meanwhile.
			b.holdBack(4*second, func() { b.Backend.SendAll([]partition.Send{s}) })
		} else {
			now = append(now, s)
		}
	}
	b.Backend.SendAll(now)
}

func (b *checkedBackend) checkedReply(group uint64, memory *buffer.Buffer, done func(partition.SendReply)) func(partition.SendReply) {
	return func(r partition.SendReply) {
		b.open--
		memory.Release()
		if r.Code == galgo.CodeOK {
			b.n.show(vsr.GroupID(group), vsr.Op(r.Op))
		}
		done(r)
	}
}

// Poll implements backend.Backend.
func (b *checkedBackend) Poll(req backend.PollRequest, done func(backend.PollReply)) {
	served := b.n.beginRead(vsr.GroupID(req.Group))
	peersSkipRemains := b.View().Level().Has(schema.ReportedLosses)
	var history *historyPoll
	if t := b.n.w.tier; t != nil && req.Key == historyConsumer {
		history = t.reads.polling
	}
	b.Backend.Poll(req, func(r backend.PollReply) {
		if r.Code == galgo.CodeOK && req.Count > 0 && req.Suspect == nil && b.n.process == b.process {
			q := pollCheck{
				n: b.n, process: b.process, group: vsr.GroupID(req.Group), consumer: consumerKey{req.Kind, req.Key},
				strategy: req.Strategy, count: req.Count, bytes: req.Bytes, plan: req.Plan, uncommitted: req.Uncommitted, shadows: true,
			}
			q.op, q.remote = served()
			q.skipRemains = req.SkipRemains && (!q.remote || peersSkipRemains)
			if history != nil {
				history.lastRead = &q
			}
			if !q.remote || req.PassThrough == 0 { // Otherwise the other node has left batches compressed.
				q.read()
			}
		}
		if r.Code != galgo.CodeOK && !slices.Contains(expectedPollCodes, r.Code) && !b.n.w.atlas.explains(vsr.GroupID(req.Group), r.Code) {
			b.n.w.fail("polls", "poll of group %d at node %d fails with %v", req.Group, b.n.id, r.Code)
		}
		done(r)
	})
}

// Polled implements backend.Backend.
func (b *checkedBackend) Polled(req backend.PollRequest, last uint64, any bool) bool {
	allowed := b.Backend.Polled(req, last, any)
	if allowed && any {
		b.n.w.checks.delivered(req)
	}
	return allowed
}

// Write implements backend.Backend. It holds back some writes of shared sessions, so that a purge or a rebalance can
// come between the broker's checks and the partition.
func (b *checkedBackend) Write(req partition.WriteHeader, body partition.WriteBody, done func(partition.OffsetReply)) {
	b.open++
	if op, ok := body.(partition.QueueOp); ok {
		b.writeQueue(req, op, done)
		return
	}
	if w := b.n.w; partition.ProducerOf(req.Client).Shared() && !w.loadEnded && oneIn(b.rng, 8) {
		b.holdBack(2*w.plan.work.replyTimeout, func() { b.write(req, body, done) })
		return
	}
	b.write(req, body, done)
}

// writeQueue holds back some ops and some responses, so that the dispatcher repeats an op before or after it has taken effect.
func (b *checkedBackend) writeQueue(req partition.WriteHeader, op partition.QueueOp, done func(partition.OffsetReply)) {
	w := b.n.w
	sent := w.queues.sends(b.n, vsr.GroupID(req.Group), op.Op)
	mayStall := func(f func()) {
		if w.plan.faults[faultClient] && !w.faultsEnded && oneIn(b.rng, 60) {
			b.holdBack(2*w.plan.work.replyTimeout, f)
		} else {
			f()
		}
	}
	mayStall(func() {
		b.Backend.Write(req, op, func(r partition.OffsetReply) {
			mayStall(func() {
				b.open--
				w.queues.responded(sent, op.Op, &r)
				done(r)
			})
		})
	})
}

func (b *checkedBackend) write(req partition.WriteHeader, body partition.WriteBody, done func(partition.OffsetReply)) {
	shared := b.n.w.model.sessions.writes[requestKey{req.Client, req.Request, vsr.GroupID(req.Group)}]
	repeated := shared != nil && shared.op != 0
	b.Backend.Write(req, body, func(r partition.OffsetReply) {
		b.open--
		if r.Code == galgo.CodeOK {
			b.n.show(vsr.GroupID(req.Group), vsr.Op(r.Op))
		}
		if shared != nil {
			shared.checkResponse(b.n.w, r, repeated)
		} else {
			b.checkWrite(req, body, r)
		}
		done(r)
	})
}

func (b *checkedBackend) checkWrite(req partition.WriteHeader, body partition.WriteBody, r partition.OffsetReply) {
	w := b.n.w
	g := w.model.group(vsr.GroupID(req.Group))
	op := body.Operation()
	switch {
	case r.Code.Retriable(), r.Code == galgo.CodeResourceNotFound, r.Code == galgo.CodeInvalidOffset && op == partition.OpStoreOffset:
	case r.Code != galgo.CodeOK:
		w.fail("offsets", "write %d of group %d at node %d fails with %v", op, g.id, b.n.id, r.Code)
	case op == partition.OpStoreOffset:
		g.checkOffsetResponse(w, req, body, r)
	case body == (partition.ReadBarrier{}) && b.n.cluster == nil: // A single node needs no op for it.
	case !g.hasApplied(vsr.Op(r.Op)):
		w.fail("acknowledged", "write %d of group %d at node %d is acknowledged at op %d, which no replica has applied", op, g.id, b.n.id, r.Op)
	case op == partition.OpFence:
		w.cover.Claims++
	}
}

// hasApplied reports whether a replica has applied an op, or may have applied it and lost it in a
// power loss.
func (g *groupModel) hasApplied(op vsr.Op) bool { return op > 0 && (op <= g.head() || g.forgot) }

// Metadata implements backend.Backend. It delays some writes of coordinators, as if their
// goroutine had stalled. A successor may then write first, and the late write must be fenced.
func (b *checkedBackend) Metadata(req metadata.Request, done func(metadata.Response)) {
	if req.Operation == schema.OperationMirror {
		b.n.w.mirrors.proposed(req.Body)
	}
	if (req.Operation == schema.OperationTransaction || req.Operation == schema.OperationMirror || req.Operation == schema.OperationAlterSubject) && !b.n.w.faultsEnded && oneIn(b.rng, 16) {
		b.holdBack(3*b.n.w.plan.work.replyTimeout, func() { b.Backend.Metadata(req, done) })
		return
	}
	byCoordinator := req.Operation == schema.OperationGroupWrite || req.Operation == schema.OperationGroupBatch
	if !byCoordinator && req.Operation != schema.OperationMemberCommit {
		b.Backend.Metadata(req, done)
		return
	}
	w := b.n.w
	send := func() {
		b.Backend.Metadata(req, func(r metadata.Response) {
			m := w.model
			logged := r.Outcome == metadata.OutcomeReply && bytes.Equal(m.kafka.bodies[r.Op], req.Body) && bytes.Equal(m.results[r.Op-1].output.Body, r.Body)
			if !logged && !r.Code.Retriable() {
				w.fail("kafka groups", "%v at node %d gets the response %+v, which matches no committed op", req.Operation, b.n.id, r)
			}
			done(r)
		})
	}
	if byCoordinator && !w.faultsEnded && oneIn(b.rng, 6) {
		b.holdBack(3*w.plan.work.replyTimeout, send)
		return
	}
	send()
}
