package sim

import (
	"slices"

	"galgo"
	"galgo/internal/engine"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// partProducers is the random stream for the number of Kafka producers. The following streams
// belong to the producers.
const partProducers part = 1 << 40

// producerWindow is how many batches Kafka's clients have in flight.
const producerWindow = 5

// producer is an idempotent Kafka producer for one partition. Its batches get the same checks as
// all other batches, plus checks of their sequence numbers. It sometimes also deletes records, or
// sends a read barrier.
type producer struct {
	*client
	group   vsr.GroupID
	next    sequence
	pending []*sendRecord // not acknowledged, in order
	known   bool          // a batch of this epoch was acknowledged
}

// sequence is the producer epoch and the first sequence number of a batch.
type sequence struct {
	epoch int16
	first int32
	// unknownIn is the purge generation in which a strict producer must begin at sequence 0, or 0. It is set only if the
	// primary had certainly applied that purge when it checked the batch.
	unknownIn uint64
	wrong     bool // deliberately out of order, so it must be refused
}

func (c *clientSet) beginProducers() {
	for i := range pick(stream(c.w.seed, partProducers), 0, 0, 1, 2) {
		p := &producer{client: &client{
			w: c.w, clientSet: c, index: len(c.clients) + i, id: partition.NewSequencedProducer(uint64(i)).ID,
			rng: stream(c.w.seed, partProducers+1+part(i)), node: c.w.nodes[0],
		}}
		c.producers = append(c.producers, p.client)
		p.begun()
		p.later()
	}
}

func (p *producer) later() { p.w.after(between(p.rng, millisecond, 4*p.w.plan.work.think), p.turn) }

func (p *producer) turn() {
	if !p.w.model.exists(p.group) {
		p.newEpoch()
		if g := p.anyGroup(); g != nil {
			p.group = vsr.GroupID(g.Group)
		}
	}
	switch d := p.w.nemesis.scenario; {
	case p.w.loadEnded && len(p.pending) == 0:
		p.done()
	case p.w.loadEnded:
		p.flush()
	case !p.w.model.exists(p.group), d != nil && (d.noRequests || d.onlyReads):
		p.later()
	case oneIn(p.rng, 25):
		p.deleteRecords()
	case oneIn(p.rng, 10):
		p.confirm()
	default:
		p.fill()
		p.flush()
	}
}

// newEpoch abandons the pending batches and starts a new producer epoch.
func (p *producer) newEpoch() {
	for _, s := range p.pending {
		s.finish()
	}
	p.pending, p.known = nil, false
	if p.next.first > 0 {
		p.next = sequence{epoch: p.next.epoch + 1}
	}
}

func (p *producer) fill() {
	switch idle := p.known && len(p.pending) == 0; {
	case idle && oneIn(p.rng, 10):
		p.add(sequence{epoch: max(0, p.next.epoch-pick[int16](p.rng, 0, 1)), first: 1<<30 + int32(len(p.clientSet.sends))<<8, wrong: true})
		return
	case idle && oneIn(p.rng, 10):
		p.newEpoch()
	case len(p.pending) > 0 && p.pending[0].sequence.wrong:
		return
	}
	for n := 1 + p.rng.IntN(producerWindow); len(p.pending) < n; {
		p.next.first += int32(p.add(p.next).count)
	}
}

func (p *producer) add(at sequence) *sendRecord {
	s := p.newSend(p.group)
	s.sequence, s.number = &at, uint64(partition.NewSequence(at.epoch, at.first, int32(s.count)))
	p.enter(s)
	p.pending = append(p.pending, s)
	return s
}

// flush pipelines all pending batches over one connection.
func (p *producer) flush() {
	sent, g := slices.Clone(p.pending), p.w.model.group(p.group)
	try(p.client, "produce", func(e *engine.Engine, done func([]partition.SendReply)) {
		replies, left := make([]partition.SendReply, len(sent)), len(sent)
		before := g.head()
		for i, s := range sent {
			s.attempts++
			req := partition.SendRequest{Group: uint64(s.group), Batch: s.batch(), Client: p.id, Request: s.number, Idempotent: true, Follows: i > 0}
			req.Gate = gate(p.w.faultsEnded || !oneIn(p.rng, 12))
			e.Send(req, func(r partition.SendReply) {
				replies[i] = r
				if r.Code == partition.CodeGap && g.head() == before && !g.forgot {
					p.w.fail("sequences", "batch %d is refused as out of order, but no commit has shown that the node leads group %d", s.serial, g.id)
				}
				left--
				if left == 0 {
					done(replies)
				}
			})
		}
	}, func(replies []partition.SendReply, _ attemptResult) {
		for i := 0; i < len(replies) && p.take(sent[i], replies[i]); i++ {
			p.pending = p.pending[1:]
		}
		if len(p.pending) == len(sent) || oneIn(p.rng, 4) { // Sometimes move without a reason, like a client with stale metadata that sends to a former primary.
			p.move()
			p.aimAt(p.group)
		}
		p.later()
	})
}

// gate admits or refuses a single batch. A refusal simulates a queue that is briefly full.
type gate bool

func (g gate) Admit() bool { return bool(g) }

// take handles the response to the oldest pending batch, and reports whether the batch was
// acknowledged.
func (p *producer) take(s *sendRecord, r partition.SendReply) bool {
	p.w.logf("send %d of producer %d, %+v, to group %d: %v", s.serial, p.index, *s.sequence, s.group, r.Code)
	switch r.Code {
	case galgo.CodeOK:
		p.w.cover.Sequenced++
		p.known = true
		s.ack(r)
		return true
	case partition.CodeGap, partition.CodeFenced:
		if !s.sequence.wrong && p.w.model.group(s.group).remembers() {
			p.w.fail("sequences", "batch %d to group %d continues the acknowledged sequence, but is refused with %v", s.serial, s.group, r.Code)
		}
		p.w.cover.OutOfSequence++
		s.refuse()
		p.newEpoch()
	case galgo.CodeTransientNotAccepted:
		s.refuse()
	case galgo.CodeTransientNotCommitted, galgo.CodeResourceNotFound:
	default:
		p.w.fail("sends", "batch %d to group %d fails with %v", s.serial, s.group, r.Code)
	}
	return false
}

// remembers reports whether a partition must still know all its producers: it has lost no ops.
func (g *groupModel) remembers() bool { return !g.forgot }

// inSequence checks that a batch which has just been stored continues the last one of its producer.
func (k *checks) inSequence(g *groupModel, op vsr.Op, s *sendRecord) {
	is := s.sequence
	ok := is.first == 0 || g.forgot || g.generation() != is.unknownIn
	for _, e := range slices.Backward(g.sends[:len(g.sends)-1]) {
		if was := e.send.sequence; e.send.client == s.client {
			ok = is.epoch > was.epoch && is.first == 0 || is.epoch == was.epoch && is.first == was.first+int32(e.send.count)
			break
		}
	}
	if !ok {
		k.w.fail("sequences", "op %d of group %d stores batch %d, %+v, out of order", op, g.id, s.serial, *is)
	}
}

func (p *producer) deleteRecords() {
	g := p.w.model.group(p.group)
	below := min(g.lowAt(g.head())+p.rng.Uint64N(40), g.next+1)
	try(p.client, "trim", func(e *engine.Engine, done func(partition.OffsetReply)) {
		e.Write(partition.WriteHeader{Group: uint64(g.id)}, partition.DeleteRecords{Below: below}, done)
	}, func(r partition.OffsetReply, f attemptResult) {
		if f == responded && r.Code == galgo.CodeOK && !g.forgot {
			if low := g.lowAt(vsr.Op(r.Op)); low < below {
				p.w.fail("truncated", "group %d responds at op %d that its first offset is %d; the model has %d", g.id, r.Op, below, low)
			}
			g.acknowledge(vsr.Op(r.Op), p.w.now)
		}
		p.later()
	})
}

func (m *model) learnDeleteRecords(g *groupModel, p *vsr.Prepare) error {
	below, err := partition.DecodeDeleteRecords(p.Body)
	if g.copy != nil && !g.copy.ended {
		m.w.mirrors.learnDeletion(g, p.Op, below)
	}
	if below <= g.next {
		m.w.cover.Trims++
		g.recordsDeleted = true
		g.truncations = append(g.truncations, storedTruncation{p.Op, g.generation(), max(below, g.lowAt(p.Op))})
	}
	return err
}

// confirm checks the read barrier, on which a fetch relies before it reports an offset as out of
// range.
func (p *producer) confirm() {
	g, n := p.w.model.group(p.group), p.node
	shown := g.head()
	try(p.client, "confirm", func(e *engine.Engine, done func(partition.OffsetReply)) {
		e.Write(partition.WriteHeader{Group: uint64(g.id)}, partition.ReadBarrier{}, func(r partition.OffsetReply) {
			if r.Code == galgo.CodeOK && p.w.plan.replicas > 1 && vsr.Op(r.Op) < shown {
				p.w.fail("reads", "node %d completes a read barrier of group %d at op %d, but op %d was applied before the request", n.id, g.id, r.Op, shown)
			}
			done(r)
		})
	}, func(partition.OffsetReply, attemptResult) { p.later() })
}
