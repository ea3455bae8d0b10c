package partition

import "galgo"

// A sequenced send is a numbered send that must continue the one before it, by the rules of Kafka's idempotent
// producers. Only the primary knows the difference: log, table and checkpoint keep it as any numbered send.

// Sequence is the number of a sequenced send. From the highest bit down: 15 bits of the producer's epoch, 31 of the
// sequence of the first message, 18 of the count of messages.
type Sequence uint64

const (
	countBits = 18
	firstBits = 31
	firstMask = 1<<firstBits - 1

	// SequenceCountMax bounds the messages of a sequenced send.
	SequenceCountMax = 1<<countBits - 1
)

// NewSequence packs numbers that are not negative, with a count of at most SequenceCountMax.
func NewSequence(epoch int16, first, count int32) Sequence {
	return Sequence(epoch)<<(firstBits+countBits) | Sequence(first)<<countBits | Sequence(count)
}

func (s Sequence) epoch() uint64 { return uint64(s >> (firstBits + countBits)) }
func (s Sequence) first() uint64 { return uint64(s >> countBits & firstMask) }

// After reports whether s comes later than another in the same epoch, by less than half of all sequences.
func (s Sequence) After(other Sequence) bool {
	return s.epoch() == other.epoch() && (s.first()-other.first()-1)&firstMask < firstMask/2
}

// continues reports whether s comes right behind last, in the same epoch. After 2³¹−1 comes 0.
func (s Sequence) continues(last Sequence) bool {
	return s.epoch() == last.epoch() && s.first() == (last.first()+uint64(last&SequenceCountMax))&firstMask
}

// verdictAfter judges a send that is no repetition by the last one of its producer.
func (s Sequence) verdictAfter(last Sequence) Verdict {
	switch {
	case s.epoch() < last.epoch():
		return Fenced
	case s.continues(last), s.epoch() > last.epoch() && s.first() == 0:
		return Fresh
	}
	return Gap
}

// CheckSequenced is CheckIdempotent for a sequenced send. A producer that is not known may have been forgotten, so it may
// begin anywhere, unless the send is known to follow another: see SendRequest.Follows.
func (m *Machine) CheckSequenced(client galgo.ClientID, s Sequence, follows bool) (v Verdict, base uint64) {
	if v, base = m.CheckIdempotent(client, uint64(s)); v != Fresh {
		return v, base
	}
	if last, inFlight := m.frontier.sequences[client]; inFlight {
		return s.verdictAfter(last), 0
	}
	if p := m.producers.find(client); p != nil {
		return s.verdictAfter(Sequence(p.last().number)), 0
	}
	if follows {
		return Gap, 0
	}
	return Fresh, 0
}

// last is the newest send of a producer.
func (p *producer) last() sent { return p.ring[(p.start+len(p.ring)-1)%len(p.ring)] }

func (f *Frontier) noteSequence(client galgo.ClientID, s Sequence) {
	if f.sequences == nil {
		f.sequences = map[galgo.ClientID]Sequence{}
	}
	f.sequences[client] = s
}
