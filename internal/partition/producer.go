package partition

import (
	"encoding/binary"

	"galgo"
)

// ProducerKind selects the rules by which a partition deduplicates the batches of a producer.
type ProducerKind uint8

const (
	// SessionProducer is a client that has logged in. Its request numbers are unique, but may arrive in any order.
	SessionProducer ProducerKind = iota
	// SessionlessProducer is a single request without a session, such as an HTTP produce request. Its id is random, or
	// derived from the idempotency key and the content of the request.
	SessionlessProducer
	// SequencedProducer follows the rules of Kafka's idempotent producers. Its request numbers are of type Sequence.
	SequencedProducer
	// StrictProducer is a SequencedProducer that must start at sequence 0 in a partition that does not know it, as the
	// idempotent producers of Iggy's protocol 0.12 must.
	StrictProducer
	// SharedProducer is a shared session of the metadata, by its number. Its client may repeat a write at any time, so the
	// partition remembers it until the session has ended. Its offset writes are deduplicated too.
	SharedProducer
	// ExportProducer sends the dead letters of one partition of a queue. Its request numbers are hashes, so one that the
	// partition has forgotten counts as new.
	ExportProducer
)

// The client ids of each kind start with these bytes. They are stored in logs and checkpoints. An id without one of these
// prefixes belongs to a SessionProducer, so the broker refuses logins that have one.
const (
	sessionlessPrefix = "guest\x00"
	sequencedPrefix   = "kafka\x00\x00\x00"
	strictPrefix      = "strict\x00\x00"
	sharedPrefix      = "session\x00"
	exportPrefix      = "export\x00\x00"
)

var kindPrefixes = [...]string{
	SessionlessProducer: sessionlessPrefix, SequencedProducer: sequencedPrefix,
	StrictProducer: strictPrefix, SharedProducer: sharedPrefix, ExportProducer: exportPrefix,
}

// Producer identifies the sender of a batch. Only ID is sent and stored; its prefix encodes Kind.
type Producer struct {
	Kind ProducerKind
	ID   galgo.ClientID
}

// ProducerOf returns the producer that sends under a client id.
func ProducerOf(id galgo.ClientID) Producer { return Producer{kindOf(&id), id} }

// kindOf compares with constants, which takes one instruction for each. A batch needs its producer's kind many times.
func kindOf(id *galgo.ClientID) ProducerKind {
	switch string(id[:len(sequencedPrefix)]) {
	case sequencedPrefix:
		return SequencedProducer
	case strictPrefix:
		return StrictProducer
	case sharedPrefix:
		return SharedProducer
	case exportPrefix:
		return ExportProducer
	}
	if string(id[:len(sessionlessPrefix)]) == sessionlessPrefix {
		return SessionlessProducer
	}
	return SessionProducer
}

// UniqueSize returns how many bytes of a client id remain after the prefix of the kind.
func (k ProducerKind) UniqueSize() int { return len(galgo.ClientID{}) - len(kindPrefixes[k]) }

// NewProducer returns the producer of a kind whose id ends with the first UniqueSize bytes of unique, padded with zeros.
func NewProducer(kind ProducerKind, unique []byte) Producer {
	p := Producer{Kind: kind}
	n := copy(p.ID[:], kindPrefixes[kind])
	copy(p.ID[n:], unique)
	return p
}

// NewSequencedProducer returns the SequencedProducer with a numeric producer id.
func NewSequencedProducer(id uint64) Producer { return numbered(SequencedProducer, id) }

// NewTransactionalProducer returns the SequencedProducer for the transactions of a producer id. Tools show these ids, so
// a client without the right to the transactions must not be able to send under the same one.
func NewTransactionalProducer(id int64) Producer {
	return numbered(SequencedProducer, uint64(id)|transactionalBit)
}

const transactionalBit = 1 << 63

// NewSharedProducer returns the SharedProducer of a session.
func NewSharedProducer(session uint64) Producer { return numbered(SharedProducer, session) }

func numbered(kind ProducerKind, number uint64) Producer {
	p := Producer{Kind: kind}
	*(*[8]byte)(p.ID[:]) = [8]byte([]byte(kindPrefixes[kind]))
	binary.LittleEndian.PutUint64(p.ID[8:], number)
	return p
}

// session returns the session number of a SharedProducer.
func (p Producer) session() uint64 { return binary.LittleEndian.Uint64(p.ID[8:]) }

// Shared reports whether the producer is a SharedProducer.
func (p Producer) Shared() bool { return p.Kind == SharedProducer }

// Sessionless reports whether the producer is a SessionlessProducer.
func (p Producer) Sessionless() bool { return p.Kind == SessionlessProducer }

// Sequenced reports whether the producer is a SequencedProducer or a StrictProducer.
func (p Producer) Sequenced() bool { return p.Kind == SequencedProducer || p.Kind == StrictProducer }

// ascends reports whether a low request number is an old one. Sequences wrap around, and hashes have no order.
func (p Producer) ascends() bool { return !p.Sequenced() && p.Kind != ExportProducer }
