package partition

import "galgo"

// A sequenced batch is an idempotent batch that must continue the previous batch of its producer,
// by the rules of Kafka's idempotent producers. Only the primary checks this. The replicated log,
// the deduplication table and the checkpoint treat it like any other idempotent batch.

// Sequence is the request number of a sequenced batch. From the highest bit down, it holds 15 bits
// of producer epoch, 31 bits for the sequence number of the first message, and 18 bits of message
// count.
type Sequence uint64

const (
	countBits = 18
	firstBits = 31
	firstMask = 1<<firstBits - 1

	// SequenceCountMax bounds the messages of a sequenced batch.
	SequenceCountMax = 1<<countBits - 1
)

// NewSequence packs a Sequence. No argument may be negative, and count must not exceed
// SequenceCountMax.
func NewSequence(epoch int16, first, count int32) Sequence {
	return Sequence(epoch)<<(firstBits+countBits) | Sequence(first)<<countBits | Sequence(count)
}

func (s Sequence) epoch() uint64 { return uint64(s >> (firstBits + countBits)) }
func (s Sequence) first() uint64 { return uint64(s >> countBits & firstMask) }

// After reports whether s is later than other in the same epoch. Sequence numbers wrap around, so
// later means ahead by less than half of their range.
func (s Sequence) After(other Sequence) bool {
	return s.epoch() == other.epoch() && (s.first()-other.first()-1)&firstMask < firstMask/2
}

// continues reports whether s directly follows last in the same epoch. Sequence numbers wrap from
// 2³¹−1 to 0.
func (s Sequence) continues(last Sequence) bool {
	return s.epoch() == last.epoch() && s.first() == (last.first()+uint64(last&SequenceCountMax))&firstMask
}

// verdictAfter returns the verdict on a batch that is not a retry, given the last batch of its
// producer.
func (s Sequence) verdictAfter(last Sequence) Verdict {
	switch {
	case s.epoch() < last.epoch():
		return Fenced
	case s.continues(last), s.epoch() > last.epoch() && s.first() == 0:
		return Fresh
	}
	return Gap
}

// CheckSequenced is CheckIdempotent for a sequenced batch. An unknown producer may have been
// evicted, so it may start at any sequence number, unless the batch is known to follow another (see
// SendRequest.Follows), or comes from a StrictProducer.
func (m *Machine) CheckSequenced(client galgo.ClientID, s Sequence, follows bool) (v Verdict, base uint64) {
	last, anyInFlight := Sequence(0), false
	for i := range m.frontier.inFlight {
		id := &m.frontier.inFlight[i]
		if id.client != client {
			continue
		}
		if id.number == uint64(s) {
			return InFlight, 0
		}
		last, anyInFlight = Sequence(id.number), true
	}
	p := m.producers.find(client)
	if p != nil {
		v, base = m.producers.check(p, client, uint64(s))
	}
	switch {
	case v != Fresh:
		return v, base
	case anyInFlight:
		return s.verdictAfter(last), 0
	case p != nil:
		return s.verdictAfter(Sequence(p.last().number)), 0
	case follows:
		return Gap, 0
	case s.first() != 0 && ProducerOf(client).Kind == StrictProducer:
		return Unknown, 0
	}
	return Fresh, 0
}

// last returns the newest batch of a producer.
func (p *producerEntry) last() sent { return p.ring.newest() }
