package partition

import (
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
)

// Frontier is the state that the next proposed operation has to continue: the applied state, plus the effects of the
// operations that the primary has appended to the replicated log but that are not applied yet. It is not replicated. A
// new primary rebuilds it with Machine.ResetFrontier and Inherit.
type Frontier struct {
	group       uint64
	partition   uint32
	segmentSize uint64

	next       uint64      // offset after the last stamped batch
	time       uint64      // timestamp of the last stamped batch, in µs
	generation uint64      // of the last purge in the replicated log
	inFlight   []sendID    // idempotent batches that are in the replicated log but not applied, in log order
	stores     []uint64    // consumer offsets that are in the replicated log but not applied, in log order
	open       openSegment // the segment that takes the next batch
	raised     bool        // OpRaise is applied or in the replicated log
	imports    importPhase
	source     Source
	ended      recentEnds
	history    History
	rewind     rewind // zero if none is in flight
}

// Frontier returns the frontier, to which the primary reports the operations that it appends to the replicated log.
func (m *Machine) Frontier() *Frontier { return &m.frontier }

// openSegment is the active segment, including the batches in flight. Its size is 0 if there is
// none.
type openSegment struct {
	base, size uint64
	gaps       bool // it has imported blocks
}

// add counts a batch. The batch that fills a segment seals it.
func (s *openSegment) add(b batch.Batch, segmentSize uint64) {
	if s.size == 0 {
		*s = openSegment{base: b.BaseOffset()}
	}
	s.size, s.gaps = s.size+b.Length(), s.gaps || b.Messages() < b.MessageCount()
	if s.size >= segmentSize {
		s.size = 0
	}
}

// sendID identifies an idempotent batch.
type sendID struct {
	client galgo.ClientID
	number uint64
}

// applied removes an applied operation from those in flight. It also advances the frontier if the
// applied state is ahead of it, as on a backup or during replay, where the batches were stamped
// elsewhere.
func (f *Frontier) applied(e *Entry, store *segment.Store) {
	if e.Idempotent && f.isInFlightAt(0, e.Client, e.Request) {
		f.forgetInFlight(1)
	}
	if e.Operation == OpStoreOffset && len(f.stores) > 0 {
		f.stores = slices.Delete(f.stores, 0, 1)
	}
	if e.Op == f.rewind.op {
		f.rewind = rewind{}
	}
	if store.Time() > f.time || store.Generation() > f.generation {
		f.next, f.time = store.Next(), max(f.time, store.Time())
		f.generation = max(f.generation, store.Generation())
	}
}

// isInFlightAt reports whether an idempotent write has an index among those in flight. They are applied in that order. A former
// primary may have others there, until ResetFrontier.
func (f *Frontier) isInFlightAt(i int, client galgo.ClientID, number uint64) bool {
	return i < len(f.inFlight) && f.inFlight[i] == sendOf(client, number)
}

// forgetInFlight removes the n oldest idempotent writes from those in flight.
func (f *Frontier) forgetInFlight(n int) { f.inFlight = f.inFlight[:copy(f.inFlight, f.inFlight[n:])] }

// InFlight returns the number of idempotent writes that are in the replicated log but not applied.
func (f *Frontier) InFlight() int { return len(f.inFlight) }

// Stamp writes the partition, base offset, base timestamp and checksum into a validated batch, and
// returns the base offset, which also goes into the prepare. The bytes of the batch are then final.
// The primary calls Stamp in log order, so offsets continue after the batches in flight. ts is the
// timestamp in µs, and must be greater than that of the previous batch.
func (f *Frontier) Stamp(b batch.Batch, ts uint64) (base uint64) {
	if len(b) < batch.HeaderSize {
		panic(fmt.Sprintf("partition: group %d: cannot stamp %d bytes: not a batch; this is a bug in galgo", f.group, len(b)))
	}
	if ts <= f.time {
		panic(fmt.Sprintf("partition: group %d: batch stamped %d after one stamped %d, but timestamps must ascend; this is a bug in galgo", f.group, ts, f.time))
	}
	base = f.NextBase()
	b.Stamp(uint64(f.partition), base, ts)
	f.advance(b)
	return base
}

// advance moves the frontier past a stamped batch.
func (f *Frontier) advance(b batch.Batch) {
	if b.BaseOffset() > f.next { // A gap seals the active segment.
		f.open = openSegment{}
	}
	f.next, f.time = b.BaseOffset()+uint64(b.MessageCount()), b.BaseTimestamp()
	f.open.add(b, f.segmentSize)
}

// NoteInFlight records that an idempotent write was appended to the replicated log.
func (f *Frontier) NoteInFlight(client galgo.ClientID, number uint64) {
	f.inFlight = append(f.inFlight, sendOf(client, number))
}

// NoteStore records that an OpStoreOffset was appended to the replicated log.
func (f *Frontier) NoteStore(offset uint64) { f.stores = append(f.stores, offset) }

// NotePurge records that an OpPurge was appended to the replicated log. Batches that are stamped
// after it start at offset 0.
func (f *Frontier) NotePurge(generation uint64) {
	if generation > f.generation {
		f.generation, f.next, f.open, f.imports = generation, 0, openSegment{}, f.imports.purged()
		f.history.ResumeAt = 0
	}
}

// NoteSeal records that an OpSeal for the segment at offset base was appended to the replicated log.
func (f *Frontier) NoteSeal(base uint64) {
	if f.open.base == base {
		f.open = openSegment{}
	}
}

// NoteRaise records that an OpRaise was appended to the replicated log.
func (f *Frontier) NoteRaise() { f.raised = true }

// Generation returns the generation of the last purge that was applied or appended to the replicated log.
func (f *Frontier) Generation() uint64 { return f.generation }

// Inherit advances the frontier past an uncommitted operation that an earlier primary appended to
// the replicated log. A new primary calls it for each such operation, in log order, before it
// stamps any batch. Inherit does not modify the operation.
func (f *Frontier) Inherit(e Entry) {
	if e.Idempotent {
		f.NoteInFlight(e.Client, e.Request)
	}
	switch e.Operation {
	case OpSend:
		f.inheritBatch(e.Op, e.Body)
	case OpSends:
		for s := range e.sends(f.group).All {
			f.inheritBatch(e.Op, s.Batch)
			if s.Idempotent {
				f.NoteInFlight(s.Client, s.Request)
			}
		}
	case OpStoreOffset:
		if s, err := DecodeStoreOffset(e.Body); err == nil {
			f.NoteStore(s.Offset)
		}
	case OpQueue:
		if op, err := queue.DecodeOp(e.Body); err == nil {
			f.NoteQueueOp(e.Op, op)
		}
	case OpHistory:
		if h, err := DecodeHistory(e.Body); err == nil {
			f.NoteHistory(h)
		}
	case OpPurge, OpPurgeMessages:
		p, err := DecodePurge(e.Body)
		if err == nil {
			f.NotePurge(p.Generation)
		}
	case OpSeal:
		if base, err := DecodeSeal(e.Body); err == nil {
			f.NoteSeal(base)
		}
	case OpRaise:
		f.NoteRaise()
	case OpEndTransaction:
		if end, err := DecodeTransactionEnd(e.Body); err == nil {
			f.NoteEnd(end, e.Timestamp)
		}
	case OpImport, OpAdopt, OpImportQueue, OpImported, OpSource:
		f.inheritImport(&e)
	}
}

func (f *Frontier) inheritBatch(op uint64, b batch.Batch) {
	if len(b) < batch.HeaderSize {
		panic(fmt.Sprintf("partition: group %d: inherited op %d is not a batch, although an earlier primary proposed it as one; this is a bug in galgo", f.group, op))
	}
	if b.BaseOffset() != f.NextBase() || b.BaseTimestamp() <= f.time {
		panic(fmt.Sprintf("partition: group %d: inherited op %d has a batch at offset %d, time %d; expected offset %d, time above %d; this is a bug in galgo",
			f.group, op, b.BaseOffset(), b.BaseTimestamp(), f.NextBase(), f.time))
	}
	f.advance(b)
}

// ResetFrontier forgets the operations in flight and sets the frontier to the applied state. A new primary calls it
// before Frontier.Inherit.
func (m *Machine) ResetFrontier() {
	f, store := &m.frontier, m.log.store
	f.next, f.time, f.generation, f.imports = store.Next(), store.Time(), store.Generation(), m.imports
	f.stores, f.open, f.raised = f.stores[:0], openSegment{}, m.raised()
	f.ended, f.history = recentEnds{forgotten: m.Transactions.decided}, m.history.History
	if s, ok := m.log.active(); ok {
		f.open = openSegment{s.Base, s.Size, s.Removed > 0}
	}
	f.inFlight = f.inFlight[:0]
	f.rewind = rewind{}
	f.source = m.history.source
}

// CheckIdempotent reports whether an idempotent batch is new or a retry. With the verdict
// Duplicate, base is the offset of its first message.
func (m *Machine) CheckIdempotent(client galgo.ClientID, number uint64) (v Verdict, base uint64) {
	if slices.Contains(m.frontier.inFlight, sendOf(client, number)) {
		return InFlight, 0
	}
	return m.producers.check(m.producers.find(client), client, number)
}

// CheckStore reports whether an offset may be stored now. It returns CodeInvalidOffset if no
// committed message has that offset or a higher one, except for an external group. It returns CodeTooManyConsumerOffsets if the
// consumer is new and the table or the quota of the payer is full.
func (m *Machine) CheckStore(kind galgo.ConsumerKind, key uint32, offset, payer uint64) galgo.Code {
	if offset >= m.NextOffset() && kind != galgo.ConsumerExternal {
		return galgo.CodeInvalidOffset
	}
	if used, quota := m.consumers.usage(payer); used >= quota {
		if _, known := m.consumers.find(kind, key); !known {
			return galgo.CodeTooManyConsumerOffsets
		}
	}
	return galgo.CodeOK
}

// CheckDelete returns CodeConsumerOffsetNotFound if the consumer has no offset to
// delete.
func (m *Machine) CheckDelete(kind galgo.ConsumerKind, key uint32) galgo.Code {
	_, isStored := m.consumers.find(kind, key)
	if !isStored && !m.missed(kind, key).Known {
		return galgo.CodeConsumerOffsetNotFound
	}
	return galgo.CodeOK
}
