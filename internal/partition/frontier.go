package partition

import (
	"fmt"
	"slices"

	"galgo"
)

// frontier is the state that the next batch has to continue: the applied state,
// changed by the operations that the primary has put into the log and that are
// not committed yet.
type frontier struct {
	next       uint64              // offset of the next batch to be stamped
	time       uint64              // µs, of the last batch stamped
	generation uint64              // of the last purge in the log
	inFlight   map[sendID]struct{} // numbered sends in the log and not applied
	stores     []uint64            // consumers' offsets in the log and not applied, in order
	open       openSegment         // the segment that takes the next batch
	raised     bool                // OpRaise is applied or in the log

	sequences map[galgo.ClientID]Sequence // the last of inFlight, of each sequenced producer
}

// openSegment is a segment that is not sealed. Without one the size is 0.
type openSegment struct{ base, size uint64 }

// add counts a batch. The batch that fills a segment seals it.
func (s *openSegment) add(base, size, segmentSize uint64) {
	if s.size == 0 {
		s.base = base
	}
	if s.size += size; s.size >= segmentSize {
		s.size = 0
	}
}

// sendID identifies a numbered send.
type sendID struct {
	client galgo.ClientID
	number uint64
}

func (f *frontier) reset(m *Machine) {
	*f = frontier{next: m.next, time: m.time, generation: m.generation, inFlight: f.inFlight, stores: f.stores[:0], raised: m.raised()}
	if s := m.newest(); s != nil && !s.sealed {
		f.open = openSegment{s.base, s.size}
	}
	clear(f.inFlight)
	if f.inFlight == nil {
		f.inFlight = make(map[sendID]struct{})
	}
}

// applied takes an applied operation out of what is in flight. It also moves the
// frontier to the applied state where that is ahead: on a backup and at start,
// batches are applied that were not stamped here.
func (f *frontier) applied(m *Machine, e *Entry) {
	if e.Operation == OpSend && e.Idempotent {
		delete(f.inFlight, sendOf(e.Client, e.Request))
		if f.sequences[e.Client] == Sequence(e.Request) {
			delete(f.sequences, e.Client)
		}
	}
	if e.Operation == OpStoreOffset && len(f.stores) > 0 {
		f.stores = slices.Delete(f.stores, 0, 1)
	}
	if m.time > f.time || m.generation > f.generation {
		f.next, f.time = m.next, max(f.time, m.time)
		f.generation = max(f.generation, m.generation)
	}
}

// Stamp fills in partition, base offset, base timestamp and checksum of a
// verified batch and returns the base offset, which goes into the prepare as
// well. The bytes are final after this. The primary calls it in the order of the
// log; offsets continue behind the batches that are in flight. ts is the
// timestamp of the prepare in µs and must be above that of the batch before.
func (m *Machine) Stamp(batch []byte, ts uint64) (base uint64) {
	r, err := peekRecord(batch)
	if err != nil {
		panic(fmt.Sprintf("partition: group %d: stamp of what is no batch: %v", m.cfg.Group, err))
	}
	if ts <= m.frontier.time {
		panic(fmt.Sprintf("partition: group %d: batch stamped %d after one stamped %d", m.cfg.Group, ts, m.frontier.time))
	}
	base = m.frontier.next
	stampRecord(batch, uint64(m.cfg.Partition), base, ts)
	m.frontier.next = base + uint64(r.count)
	m.frontier.time = ts
	m.frontier.open.add(base, r.length, m.cfg.SegmentSize)
	return base
}

// NoteInFlight says that a numbered send was given a place in the log.
func (m *Machine) NoteInFlight(client galgo.ClientID, number uint64) {
	m.frontier.inFlight[sendOf(client, number)] = struct{}{}
	if ProducerOf(client).Sequenced() {
		m.frontier.noteSequence(client, Sequence(number))
	}
}

// NoteStore says that an offset of a consumer was given a place in the log.
func (m *Machine) NoteStore(offset uint64) { m.frontier.stores = append(m.frontier.stores, offset) }

// NotePurge says that a purge was given a place in the log: batches stamped
// after it start at offset 0.
func (m *Machine) NotePurge(generation uint64) {
	if generation > m.frontier.generation {
		m.frontier.generation, m.frontier.next, m.frontier.open = generation, 0, openSegment{}
	}
}

// NoteSeal says that a seal of the segment at an offset was given a place in the log.
func (m *Machine) NoteSeal(base uint64) {
	if m.frontier.open.base == base {
		m.frontier.open = openSegment{}
	}
}

// NoteRaise says that OpRaise was given a place in the log.
func (m *Machine) NoteRaise() { m.frontier.raised = true }

// StampedGeneration returns the generation of the last purge that was applied or given
// a place in the log.
func (m *Machine) StampedGeneration() uint64 { return m.frontier.generation }

// Inherit moves the frontier behind an uncommitted operation that an earlier
// primary has put into the log. A new primary calls it for each of them, in the
// order of the log, before it stamps anything. Their bytes do not change.
func (m *Machine) Inherit(e Entry) {
	switch e.Operation {
	case OpSend:
		r, err := peekRecord(e.Body)
		if err != nil || r.base != m.frontier.next || r.time <= m.frontier.time {
			panic(fmt.Sprintf("partition: group %d: inherited op %d has batch at offset %d, time %d; expected offset %d, time above %d (%v)",
				m.cfg.Group, e.Op, r.base, r.time, m.frontier.next, m.frontier.time, err))
		}
		m.frontier.next, m.frontier.time = r.base+uint64(r.count), r.time
		m.frontier.open.add(r.base, r.length, m.cfg.SegmentSize)
		if e.Idempotent {
			m.NoteInFlight(e.Client, e.Request)
		}
	case OpStoreOffset:
		if s, err := DecodeStoreOffset(e.Body); err == nil {
			m.NoteStore(s.Offset)
		}
	case OpPurge:
		if generation, err := DecodePurge(e.Body); err == nil {
			m.NotePurge(generation)
		}
	case OpSeal:
		if base, err := DecodeSeal(e.Body); err == nil {
			m.NoteSeal(base)
		}
	case OpRaise:
		m.NoteRaise()
	}
}

// ResetFrontier forgets what is in flight and sets the frontier back to the applied
// state. A new primary calls it first, then Inherit.
func (m *Machine) ResetFrontier() { m.frontier.reset(m) }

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
	if offset >= m.next {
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
