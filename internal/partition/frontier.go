package partition

import (
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/batch"
	"galgo/internal/storage/segment"
)

// Frontier is the state that the next proposed operation has to continue: the applied state, plus the effects of the
// operations that the primary has appended to the log but that are not applied yet. It is not replicated. A new primary
// rebuilds it with Machine.ResetFrontier and Inherit.
type Frontier struct {
	group       uint64
	partition   uint32
	segmentSize uint64

	next       uint64              // base offset of the next batch
	time       uint64              // timestamp of the last stamped batch, in µs
	generation uint64              // of the last purge in the log
	inFlight   map[sendID]struct{} // idempotent sends that are in the log but not applied
	stores     []uint64            // consumer offsets that are in the log but not applied, in log order
	open       openSegment         // the segment that takes the next batch
	raised     bool                // OpRaise is applied or in the log

	sequences map[galgo.ClientID]Sequence // the newest send in inFlight of each sequenced producer
}

// Frontier returns the frontier, to which the primary reports the operations that it appends to the log.
func (m *Machine) Frontier() *Frontier { return &m.frontier }

// openSegment is a segment that is not sealed. Without one the size is 0.
type openSegment struct{ base, size uint64 }

// add counts a batch. The batch that fills a segment seals it.
func (s *openSegment) add(base, size, segmentSize uint64) {
	if s.size == 0 {
		s.base = base
	}
	s.size += size
	if s.size >= segmentSize {
		s.size = 0
	}
}

// sendID identifies a numbered send.
type sendID struct {
	client galgo.ClientID
	number uint64
}

// applied takes an applied operation out of what is in flight. It also moves the
// frontier to the applied state where that is ahead: on a backup and at start,
// batches are applied that were not stamped here.
func (f *Frontier) applied(e *Entry, store *segment.Store) {
	if e.Operation == OpSend && e.Idempotent {
		delete(f.inFlight, sendOf(e.Client, e.Request))
		if f.sequences[e.Client] == Sequence(e.Request) {
			delete(f.sequences, e.Client)
		}
	}
	if e.Operation == OpStoreOffset && len(f.stores) > 0 {
		f.stores = slices.Delete(f.stores, 0, 1)
	}
	if store.Time() > f.time || store.Generation() > f.generation {
		f.next, f.time = store.Next(), max(f.time, store.Time())
		f.generation = max(f.generation, store.Generation())
	}
}

// Stamp fills in partition, base offset, base timestamp and checksum of a
// verified batch and returns the base offset, which goes into the prepare as
// well. The bytes are final after this. The primary calls it in the order of the
// log; offsets continue behind the batches that are in flight. ts is the
// timestamp of the prepare in µs and must be above that of the batch before.
func (f *Frontier) Stamp(b batch.Batch, ts uint64) (base uint64) {
	if len(b) < batch.HeaderSize {
		panic(fmt.Sprintf("partition: group %d: cannot stamp %d bytes: not a batch", f.group, len(b)))
	}
	if ts <= f.time {
		panic(fmt.Sprintf("partition: group %d: batch stamped %d after one stamped %d", f.group, ts, f.time))
	}
	base = f.next
	b.Stamp(uint64(f.partition), base, ts)
	f.advance(b)
	return base
}

// advance moves the frontier past a stamped batch.
func (f *Frontier) advance(b batch.Batch) {
	f.next, f.time = b.BaseOffset()+uint64(b.MessageCount()), b.BaseTimestamp()
	f.open.add(b.BaseOffset(), b.Length(), f.segmentSize)
}

// NoteInFlight says that a numbered send was given a place in the log.
func (f *Frontier) NoteInFlight(client galgo.ClientID, number uint64) {
	f.inFlight[sendOf(client, number)] = struct{}{}
	if ProducerOf(client).Sequenced() {
		f.noteSequence(client, Sequence(number))
	}
}

// NoteStore says that an offset of a consumer was given a place in the log.
func (f *Frontier) NoteStore(offset uint64) { f.stores = append(f.stores, offset) }

// NotePurge says that a purge was given a place in the log: batches stamped
// after it start at offset 0.
func (f *Frontier) NotePurge(generation uint64) {
	if generation > f.generation {
		f.generation, f.next, f.open = generation, 0, openSegment{}
	}
}

// NoteSeal says that a seal of the segment at an offset was given a place in the log.
func (f *Frontier) NoteSeal(base uint64) {
	if f.open.base == base {
		f.open = openSegment{}
	}
}

// NoteRaise says that OpRaise was given a place in the log.
func (f *Frontier) NoteRaise() { f.raised = true }

// Generation returns the generation of the last purge that was applied or given
// a place in the log.
func (f *Frontier) Generation() uint64 { return f.generation }

// Inherit moves the frontier behind an uncommitted operation that an earlier
// primary has put into the log. A new primary calls it for each of them, in the
// order of the log, before it stamps anything. Their bytes do not change.
func (f *Frontier) Inherit(e Entry) {
	switch e.Operation {
	case OpSend:
		b := batch.Batch(e.Body)
		if len(b) < batch.HeaderSize {
			panic(fmt.Sprintf("partition: group %d: inherited op %d is not a batch", f.group, e.Op))
		}
		if b.BaseOffset() != f.next || b.BaseTimestamp() <= f.time {
			panic(fmt.Sprintf("partition: group %d: inherited op %d has a batch at offset %d, time %d; expected offset %d, time above %d",
				f.group, e.Op, b.BaseOffset(), b.BaseTimestamp(), f.next, f.time))
		}
		f.advance(b)
		if e.Idempotent {
			f.NoteInFlight(e.Client, e.Request)
		}
	case OpStoreOffset:
		if s, err := DecodeStoreOffset(e.Body); err == nil {
			f.NoteStore(s.Offset)
		}
	case OpPurge:
		if generation, err := DecodePurge(e.Body); err == nil {
			f.NotePurge(generation)
		}
	case OpSeal:
		if base, err := DecodeSeal(e.Body); err == nil {
			f.NoteSeal(base)
		}
	case OpRaise:
		f.NoteRaise()
	}
}

// ResetFrontier forgets the operations in flight and sets the frontier to the applied state. A new primary calls it
// before Frontier.Inherit.
func (m *Machine) ResetFrontier() {
	f, store := &m.frontier, m.log.store
	f.next, f.time, f.generation = store.Next(), store.Time(), store.Generation()
	f.stores, f.open, f.raised, f.sequences = f.stores[:0], openSegment{}, m.raised(), nil
	if s, ok := m.log.active(); ok {
		f.open = openSegment{s.Base, s.Size}
	}
	clear(f.inFlight)
	if f.inFlight == nil {
		f.inFlight = make(map[sendID]struct{})
	}
}

// CheckIdempotent says whether a numbered send was stored before; base is the offset
// of its first message if the verdict is Stored.
func (m *Machine) CheckIdempotent(client galgo.ClientID, number uint64) (v Verdict, base uint64) {
	if _, ok := m.frontier.inFlight[sendOf(client, number)]; ok {
		return InFlight, 0
	}
	return m.producers.check(client, number)
}

// CheckStore says whether an offset may be stored now. The code is
// CodeInvalidOffset if the offset is above the last committed message or there is
// none, and CodeTooManyConsumerOffsets if the table of consumers is full: it stays
// full until an offset is deleted.
func (m *Machine) CheckStore(kind galgo.ConsumerKind, key uint32, offset uint64) galgo.Code {
	if offset >= m.NextOffset() {
		return galgo.CodeInvalidOffset
	}
	if len(m.consumers.sorted) >= m.consumers.limit {
		if _, known := m.consumers.find(kind, key); !known {
			return galgo.CodeTooManyConsumerOffsets
		}
	}
	return galgo.CodeOK
}

// CheckDelete returns CodeConsumerOffsetNotFound if the consumer has no offset to
// delete.
func (m *Machine) CheckDelete(kind galgo.ConsumerKind, key uint32) galgo.Code {
	if _, ok := m.consumers.find(kind, key); !ok {
		return galgo.CodeConsumerOffsetNotFound
	}
	return galgo.CodeOK
}
