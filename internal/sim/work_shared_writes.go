package sim

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// writesRemembered is how many writes of a shared session a partition recognises at least.
const writesRemembered = 8

// sharedWrite makes one attempt of a send or an offset write, always under the same number. It reports whether the
// connection is still of use.
type sharedWrite func(*sharedConn) bool

// begin records a write, so that any connection can repeat it. Some writes are held back, and arrive only as a repeat.
func (a *sharedConn) begin(group uint64, write sharedWrite) bool {
	a.shared.writes = append(a.shared.writes, write)
	a.shared.written[group]++
	return !a.w.loadEnded && oneIn(a.rng, 10) || write(a)
}

// repeatWrite repeats one of the last writes, or any, whether its outcome is known or not.
func (a *sharedConn) repeatWrite() bool {
	all := a.shared.writes
	if len(all) == 0 {
		return true
	}
	a.w.cover.SharedWritesRepeated++
	return pick(a.rng, all[max(0, len(all)-pick(a.rng, 1, 4, len(all))):]...)(a)
}

// settled checks the codes that all writes have in common, and reports whether the connection is still of use.
func (a *sharedConn) settled(group uint64, code galgo.Code) bool {
	if code == galgo.CodeRequestAlreadyApplied {
		a.w.cover.WritesTooOld++
		if n := a.shared.written[group]; n <= writesRemembered {
			a.w.fail("once", "group %d refuses a write of session %d as too old, but has got only %d of them", group, a.shared.epoch, n)
		}
	}
	return !code.Retriable() || oneIn(a.rng, 2)
}

func (a *sharedConn) send() bool {
	p := a.anyPosition()
	return p == nil || a.sendTo(p)
}

func (a *sharedConn) sendTo(p *metadata.Partition) bool {
	s := a.newSend(vsr.GroupID(p.Group))
	s.number, s.routed, s.purges = a.nextNumber(), true, p.PurgeGeneration
	a.record(s)
	return a.begin(p.Group, func(a *sharedConn) bool {
		code := a.trySend(a.session, s, p)
		if code == partition.CodeGap || code == partition.CodeFenced || code == partition.CodeUnknown {
			a.w.fail("sends", "batch %d to group %d fails with %v", s.serial, s.group, code)
		}
		return a.settled(p.Group, code)
	})
}

// trySend makes one attempt. Like the protocol, it sends nothing if the node has another incarnation of the partition.
func (a *sharedConn) trySend(sender *broker.Session, s *sendRecord, p *metadata.Partition) galgo.Code {
	now, ok := a.conn.View().PartitionOf(p.Group)
	if !ok || now.Incarnation() != p.Incarnation() {
		return galgo.CodeHistoryUnavailable
	}
	to := broker.RefOf(now)
	if code := a.conn.Recheck(a.session, to); code != galgo.CodeOK {
		return code
	}
	s.attempts++
	r := a.conn.Produce(a.ctx, sender, new(int64), broker.Batch{To: to, Records: s.batch(), Keys: broker.KeysUnchecked, Number: s.number, Idempotent: true})[0]
	switch r.Code {
	case partition.CodeGap, partition.CodeFenced, partition.CodeUnknown:
	default:
		a.checkPipeline([]*sendRecord{s}, []partition.SendReply{r})
	}
	return r.Code
}

// strictProducer is the idempotent producer of an application. It outlives the sessions, and has one batch in flight.
type strictProducer struct {
	client  *client
	group   uint64
	next    sequence
	pending *sendRecord
}

func (p *strictProducer) newEpoch() {
	p.pending, p.next = nil, sequence{epoch: p.next.epoch + 1}
}

// sendStrictly sends the pending batch of the strict producer, or a new one. It continues its sequence after a purge,
// which the partition must refuse.
func (a *sharedConn) sendStrictly() bool {
	p := &a.app.strict
	if !a.w.model.exists(vsr.GroupID(p.group)) {
		to := a.anyGroup()
		if to == nil {
			return true
		}
		p.group = to.Group
		p.newEpoch()
	}
	to, ok := a.conn.View().PartitionOf(p.group)
	if !ok {
		return true
	}
	if p.pending == nil {
		p.pending = p.client.newSend(vsr.GroupID(p.group))
		p.pending.sequence, p.pending.routed = new(p.next), true
		if len(a.w.nodes) == 1 {
			p.pending.sequence.unknownIn = a.w.model.group(p.pending.group).generation()
		}
		p.client.record(p.pending)
	}
	s := p.pending
	sender, number, _ := a.session.AsProducer(batch.Producer{Present: true, ID: int64(a.app.index), Epoch: s.sequence.epoch, Sequence: s.sequence.first}, s.count)
	s.number = number
	code := a.trySend(sender, s, to)
	if a.losesResponse() {
		return false
	}
	if p.pending == s { // Otherwise another connection has settled it.
		p.settle(code)
	}
	return true
}

func (p *strictProducer) settle(code galgo.Code) {
	w, s := p.client.w, p.pending
	switch code {
	case galgo.CodeOK:
		w.cover.StrictSends++
		p.pending, p.next.first = nil, p.next.first+int32(s.count)
	case partition.CodeGap, partition.CodeFenced, partition.CodeUnknown:
		w.cover.StrictRefused++
		if w.model.group(s.group).remembers() {
			w.fail("sequences", "batch %d to group %d continues the acknowledged sequence, but is refused with %v", s.serial, s.group, code)
		}
		p.newEpoch()
	}
}

// offsetWrite is a store or a deletion of an offset by a shared session.
type offsetWrite struct {
	number     uint64
	consumer   galgo.Consumer
	partition  *metadata.Partition // the incarnation that the client means
	ownerEpoch uint64
	offset     uint64
	deletes    bool
	op         vsr.Op // at which it has taken effect; 0 if it has not
}

// writeOffset stores or deletes the offset of a consumer or of an external group. Both kinds use the same ids.
func (a *sharedConn) writeOffset() bool {
	p := a.anyPosition()
	if p == nil {
		return true
	}
	return a.beginOffsetWrite(&offsetWrite{
		consumer:  galgo.Consumer{Kind: pick(a.rng, galgo.ConsumerSingle, galgo.ConsumerExternal), ID: galgo.NumericID(a.rng.Uint32N(3))},
		partition: p, offset: a.rng.Uint64N(a.w.model.group(vsr.GroupID(p.Group)).next + 4), deletes: oneIn(a.rng, 4),
	})
}

func (a *sharedConn) beginOffsetWrite(o *offsetWrite) bool {
	o.number = a.nextNumber()
	a.w.model.sessions.writes[requestKey{partition.NewSharedProducer(a.shared.epoch).ID, o.number, vsr.GroupID(o.partition.Group)}] = o
	return a.begin(o.partition.Group, func(a *sharedConn) bool { return a.settled(o.partition.Group, a.tryOffsetWrite(o)) })
}

// tryOffsetWrite names the partition by its ids, which may belong to another one by now.
func (a *sharedConn) tryOffsetWrite(o *offsetWrite) galgo.Code {
	p, consumer := o.partition, a.conn.Consumer()
	to, code := consumer.OffsetTarget(a.session.Caller(o.number), o.consumer, galgo.NumericID(p.Stream), galgo.NumericID(p.Topic), codec.Partition(p.ID))
	if code == galgo.CodeOK {
		code = to.Expect(a.conn.View(), groups.Position{Incarnation: p.Incarnation(), OwnerEpoch: o.ownerEpoch})
	}
	if code != galgo.CodeOK {
		a.w.cover.countStale(code)
		return code
	}
	if !sameIncarnation(to.Partition, p) {
		a.w.fail("positions", "%v accepts an offset of %+v for %+v", a.node, p, to.Partition)
	}
	r, ok := broker.Await(a.ctx, a.conn, func(done func(partition.OffsetReply)) {
		if o.deletes {
			consumer.DeleteOffset(&to, done)
		} else {
			consumer.StoreOffset(&to, o.offset, done)
		}
	}, nil)
	if !ok {
		return galgo.CodeTransientNotCommitted
	}
	return r.Code
}

func sameIncarnation(a, b *metadata.Partition) bool {
	return a.Group == b.Group && a.PurgeGeneration == b.PurgeGeneration
}

// checkResponse compares the response of the partition with its log. repeated means that the write had taken effect
// before this attempt began.
func (o *offsetWrite) checkResponse(w *world, r partition.OffsetReply, repeated bool) {
	g := w.model.group(vsr.GroupID(o.partition.Group))
	switch r.Code {
	case galgo.CodeTransientNotAccepted, galgo.CodeTransientNotCommitted, galgo.CodeRequestAlreadyApplied:
	case galgo.CodeOK:
		if g.forgot {
			return
		}
		if o.op == 0 || o.op > vsr.Op(r.Op) {
			w.fail("acknowledged", "group %d acknowledges the offset write %+v at op %d", g.id, o, r.Op)
		}
		g.acknowledge(o.op, w.now)
	case galgo.CodeResourceNotFound, galgo.CodeInvalidOffset, galgo.CodeConsumerOffsetNotFound:
		// In a cluster, a former primary may refuse by a state that lacks the first attempt.
		now, exists := w.model.metadata.View().PartitionOf(o.partition.Group)
		switch {
		case g.forgot || !exists || !sameIncarnation(now, o.partition):
		case repeated && len(w.nodes) == 1:
			w.fail("once", "group %d responds with %v to a repeat of the offset write %+v", g.id, r.Code, o)
		case r.Code == galgo.CodeInvalidOffset && o.consumer.Kind == galgo.ConsumerExternal:
			w.fail("offsets", "group %d refuses the offset of an external group without a purge: %+v", g.id, o)
		}
	default:
		w.fail("offsets", "the offset write %+v fails with %v", o, r.Code)
	}
}
