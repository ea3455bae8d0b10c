package partition

import (
	"sync/atomic"

	"galgo/internal/storage/segment"
)

// Stats has figures of a partition that any goroutine may read. Each is exact as of
// the last operation or job, but two of them may be from different moments.
type Stats struct {
	size, messages, segments  atomic.Uint64
	current, first            atomic.Uint64
	arrived                   atomic.Uint64
	applied                   atomic.Uint64 // op
	generation, offsets, held atomic.Uint64
	purged                    atomic.Pointer[PurgedLog]
	usage                     *segment.Usage // nil in a zero Stats

	// Expected is a committed op that the machine may not have applied yet. Until it has,
	// the figures are behind. The engine sets it.
	Expected atomic.Uint64
	// Revalidating has the figures count as behind too: the node stood still, and may have missed ops.
	Revalidating atomic.Bool
}

// PurgedLog is where the messages of a partition ended when they were purged.
type PurgedLog struct{ Generation, End uint64 }

// Snapshot is a copy of Stats.
type Snapshot struct {
	SizeBytes     uint64 // of retained records, written or not
	Messages      uint64 // retained
	Segments      uint64 // at least 1, as clients expect
	CurrentOffset uint64 // of the last message, 0 if there is none
	FirstOffset   uint64 // first retained
	Resident      uint64 // bytes of batches in memory
	Unwritten     uint64 // bytes of them that no file has yet
	Obsolete      uint64 // segments whose files wait to be removed
	Arrived       uint64 // bytes of all records that came since the node started; never less than before
	Applied       uint64 // last op; the other figures are as new or newer
	Behind        bool   // see Stats.Expected

	Generation   uint64     // of the last purge
	Offsets      uint64     // that are stored, of consumers and groups
	Held         uint64     // see Machine.MeasureHeld
	ShardSurplus uint64     // the sum of Machine.Surplus in the shard; the engine sets it
	Purged       *PurgedLog // by the last purge that deleted anything since the machine was opened; nil if none has
}

// Stats returns the machine's figures. The pointer stays valid when the machine ends.
func (m *Machine) Stats() *Stats { return &m.stats }

// Snapshot copies all figures.
func (s *Stats) Snapshot() Snapshot {
	waking, expected, applied := s.Revalidating.Load(), s.Expected.Load(), s.applied.Load() // read first: the other figures are as new or newer
	arrived := s.arrived.Load()                                                             // also before the others: who waits for more has seen the messages of these bytes
	snapshot := Snapshot{
		SizeBytes: s.size.Load(), Messages: s.messages.Load(), Segments: s.segments.Load(),
		CurrentOffset: s.current.Load(), FirstOffset: s.first.Load(),
		Arrived: arrived, Applied: applied, Behind: waking || expected > applied,
		Generation: s.generation.Load(), Offsets: s.offsets.Load(), Held: s.held.Load(), Purged: s.purged.Load(),
	}
	if s.usage != nil {
		snapshot.Resident, snapshot.Unwritten, snapshot.Obsolete = s.usage.Load()
	}
	return snapshot
}

func (m *Machine) publish() {
	s := &m.stats
	s.size.Store(m.log.store.Bytes())
	s.messages.Store(segment.MessagesBetween(m.log.first(), m.NextOffset()))
	s.segments.Store(max(1, uint64(m.log.store.Len())))
	current, _ := m.CurrentOffset()
	s.current.Store(current)
	s.first.Store(m.log.first())
	s.arrived.Store(m.arrived)
	s.generation.Store(m.Generation())
	s.offsets.Store(uint64(len(m.consumers.sorted)))
	s.applied.Store(m.op) // last: a reader that sees this op sees the figures after it
}
