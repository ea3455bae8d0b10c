package partition

import (
	"encoding/binary"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/storage/segment"
)

// Sent is a stamped batch with what the prepare of an OpSend says about it.
type Sent struct {
	Batch      batch.Batch
	Client     galgo.ClientID
	Request    uint64
	Begun      uint64 // see Entry
	User       uint32
	Idempotent bool
}

// Sends is the body of OpSends, which has the effect of an OpSend for each of its batches. The segments get the same bytes.
//
// The batches come first, back to back. Their senders follow in the same order, each as below. In the prepare, the request is the
// number of batches, which is at least 2. The offset is that of the first batch, the timestamp that of the last, and the
// session the transaction of one of them, or 0 if none has one.
//
//	off  size  field
//	  0    16  client
//	 16     8  request
//	 24     8  transaction  op of the metadata that began it, or 0
//	 32     4  user
//	 36     4  flags        1: idempotent
type Sends struct{ batches, senders []byte }

// SharedBatchMax is the size from which a primary gives a batch an op of its own. To copy it would cost about as much as that op.
const SharedBatchMax = 8 << 10

// SenderSize is the number of bytes that each batch adds to the body of OpSends, beside its own.
const SenderSize = 40

const flagIdempotent = 1

// AppendSender appends what follows the batches for the one of a request.
func AppendSender(b []byte, r *SendRequest) []byte {
	b = slices.Grow(b, SenderSize)[:len(b)+SenderSize]
	sender, le := (*[SenderSize]byte)(b[len(b)-SenderSize:]), binary.LittleEndian
	*(*galgo.ClientID)(sender[:]) = r.Client
	le.PutUint64(sender[16:], r.Request)
	le.PutUint64(sender[24:], r.Transaction.Begun)
	le.PutUint32(sender[32:], r.User)
	le.PutUint32(sender[36:], 0)
	if r.Idempotent {
		sender[36] = flagIdempotent
	}
	return b
}

// DecodeSends reads the body of an OpSends with a number of batches. The result shares its memory.
func DecodeSends(b []byte, count uint64) (Sends, error) {
	if count < 2 || count > uint64(len(b)/(batch.HeaderSize+SenderSize)) {
		return Sends{}, fmt.Errorf("partition: a body of %d bytes cannot have %d sends, or they are fewer than 2", len(b), count)
	}
	end := len(b) - int(count)*SenderSize
	rest := b[:end]
	for i := range int(count) {
		var err error
		_, rest, err = batch.Split(rest)
		if err != nil {
			return Sends{}, fmt.Errorf("partition: send %d of %d: %w", i+1, count, err)
		}
		flags := binary.LittleEndian.Uint32(b[end+i*SenderSize+36:])
		if flags > flagIdempotent {
			return Sends{}, fmt.Errorf("partition: send %d of %d has flags %#x, which this version does not know", i+1, count, flags)
		}
	}
	if len(rest) > 0 {
		return Sends{}, fmt.Errorf("partition: %d bytes lie between %d batches and their senders", len(rest), count)
	}
	return Sends{b[:end], b[end:]}, nil
}

// Next moves the first batch to sent, or returns false if none is left.
func (s *Sends) Next(sent *Sent) bool {
	if len(s.senders) < SenderSize {
		return false
	}
	le, from, size := binary.LittleEndian, (*[SenderSize]byte)(s.senders), batch.Batch(s.batches).Length()
	sent.Batch, sent.Client, sent.Request = s.batches[:size], galgo.ClientID(from[:]), le.Uint64(from[16:])
	sent.Begun, sent.User, sent.Idempotent = le.Uint64(from[24:]), le.Uint32(from[32:]), from[36] == flagIdempotent
	s.batches, s.senders = s.batches[size:], s.senders[SenderSize:]
	return true
}

// All yields the batches in order.
func (s Sends) All(yield func(Sent) bool) {
	var sent Sent
	for s.Next(&sent) && yield(sent) {
	}
}

// sends decodes an OpSends. It panics on an error, like decoded.
func (e *Entry) sends(group uint64) Sends {
	s, err := DecodeSends(e.Body, e.Request)
	if err != nil {
		panic(fmt.Sprintf("partition: group %d: op %d: %v", group, e.Op, err))
	}
	return s
}

// applySend applies an OpSend. The primary assigned the offsets before replication, so they are the same on every replica.
func (m *Machine) applySend(e *Entry) Result {
	b := batch.Batch(e.Body)
	if len(b) < batch.HeaderSize {
		panic(fmt.Sprintf("partition: group %d: op %d: a body of %d bytes is not a batch", m.group, e.Op, len(b)))
	}
	m.checkStamps(e, b, b)
	m.appendBatch(&segment.Batch{Op: e.Op, Body: e.Body, Sum: e.BodySum, Direct: e.Direct, Memory: e.Memory}, e.Begun)
	return Result{Base: e.Offset}
}

func (m *Machine) applySends(e *Entry) Result {
	all, stored, landed := e.sends(m.group), segment.Batch{Op: e.Op, Sum: e.BodySum, Memory: e.Memory, OpSize: len(e.Body)}, 0
	first := batch.Batch(all.batches)
	var s Sent
	for all.Next(&s) {
		stored.Body, stored.Follows = s.Batch, stored.Body != nil
		m.appendBatch(&stored, s.Begun)
		if !s.Idempotent {
			continue
		}
		m.producers.record(e.Op, s.Client, s.Request, s.Batch.BaseOffset())
		if m.frontier.isInFlightAt(landed, s.Client, s.Request) {
			landed++
		}
	}
	m.frontier.forgetInFlight(landed)
	m.checkStamps(e, first, stored.Body)
	return Result{Base: e.Offset}
}

// checkStamps panics unless a prepare has the offset of its first batch, and the timestamp of its last.
func (m *Machine) checkStamps(e *Entry, first, last batch.Batch) {
	if first.BaseOffset() != e.Offset || last.BaseTimestamp() != e.Timestamp {
		panic(fmt.Sprintf("partition: group %d: op %d: the batches begin at offset %d and end at time %d, but the prepare has %d and %d: they must be equal",
			m.group, e.Op, first.BaseOffset(), last.BaseTimestamp(), e.Offset, e.Timestamp))
	}
}

// appendBatch adds a batch that was sent, within the transaction begun unless that is 0.
func (m *Machine) appendBatch(stored *segment.Batch, begun uint64) {
	b, from := batch.Batch(stored.Body), m.NextOffset()
	m.checkContinues(b)
	m.log.append(stored)
	if b.BaseOffset() > from {
		l := &m.history.losses
		l.Previous, l.From, l.To = l.To, from, b.BaseOffset()
	}
	if begun > 0 { // The range includes any gap, so that the end for readers stays just after a message.
		m.Transactions.add(begun, segment.Range{From: from, To: m.NextOffset()})
	}
	m.arrived += uint64(b.PolledSize())
	m.producers.retired.expire(b.BaseTimestamp())
}

// checkContinues panics unless a batch continues the partition.
func (m *Machine) checkContinues(b batch.Batch) {
	next, last := max(m.NextOffset(), m.history.ResumeAt), m.log.store.Time()
	switch {
	case m.imports == importing:
		panic(fmt.Sprintf("partition: group %d: op %d: a batch is sent in the middle of an import; this is a bug in galgo", m.group, m.op))
	case b.Length() != uint64(len(b)) || b.MessageCount() == 0:
		panic(fmt.Sprintf("partition: group %d: op %d: batch of %d messages and %d bytes in a body of %d: the batch is empty or does not fill the body", m.group, m.op, b.MessageCount(), b.Length(), len(b)))
	case b.BaseOffset() != next:
		panic(fmt.Sprintf("partition: group %d: op %d: batch at offset %d, partition at %d: the offsets must be equal", m.group, m.op, b.BaseOffset(), next))
	case b.BaseTimestamp() <= last+segment.GapBlocks(next-m.NextOffset()):
		panic(fmt.Sprintf("partition: group %d: op %d: batch stamped %d, previous batch %d: the timestamp must follow that of the previous batch", m.group, m.op, b.BaseTimestamp(), last))
	case b.PartitionID() != uint64(m.partition):
		panic(fmt.Sprintf("partition: group %d: op %d: batch of partition %d in partition %d", m.group, m.op, b.PartitionID(), m.partition))
	}
}
