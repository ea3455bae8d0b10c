package partition

import (
	"sync/atomic"

	"galgo/internal/storage/segment"
	"galgo/internal/vsr/membership"
)

// Stats holds the statistics of a partition. Any goroutine may read them. Each value is exact as of
// the last operation or job, but two values may be from different moments.
type Stats struct {
	size, messages, segments  atomic.Uint64
	shrinkage                 atomic.Uint64
	uploaded, backlog         atomic.Uint64
	end, first                atomic.Uint64
	stable, next              atomic.Uint64 // 0 until the partition has a transaction
	earlyStable               atomic.Uint64
	oldestOpen, ranges        atomic.Uint64
	abortedBefore             atomic.Uint64
	cleanedBelow, cleanedAt   atomic.Uint64
	arrived                   atomic.Uint64
	applied                   atomic.Uint64 // op
	generation, offsets, held atomic.Uint64
	heldForSource             atomic.Uint64
	offsetsOfUser             atomic.Uint64
	imported, copying         atomic.Bool
	purged                    atomic.Pointer[PurgedLog]
	losses                    atomic.Pointer[Losses] // nil until there are any
	usage                     *segment.Usage         // nil in a zero Stats

	// Expected is a committed op that the machine may not have applied yet. Until it has,
	// Snapshot.Behind is set. The engine sets Expected.
	Expected atomic.Uint64
	// Revalidating also sets Snapshot.Behind. It means that the process was paused, and may have
	// missed ops.
	Revalidating atomic.Bool
	// CatchingUp means that the replica lacks much of the partition, and may do so for hours. The shard sets it.
	CatchingUp atomic.Bool
	// LacksImport is the result of the function of that name. The shard sets it.
	LacksImport atomic.Bool
	// Learner means that the replica is no member of its group. The node then reads from those that are.
	Learner atomic.Bool
	// SourceFirst is the first offset of the source of a mirror, when this node last asked. The engine sets it.
	SourceFirst atomic.Uint64
	// SourceRemains is like SourceFirst, and nil unless the source has thinned the partition.
	SourceRemains atomic.Pointer[Remains]

	primary atomic.Uint64 // see SetPrimary
}

// Primary is the primary of a partition, as one replica sees it.
type Primary struct {
	View  uint32
	Node  membership.NodeID
	Known bool // the replica has heard from it recently
}

// SetPrimary publishes the primary. The shard calls it.
func (s *Stats) SetPrimary(p Primary) {
	packed := uint64(p.View)<<32 | uint64(p.Node)<<1
	if p.Known {
		packed |= 1
	}
	if s.primary.Load() != packed {
		s.primary.Store(packed)
	}
}

// Primary returns that field of a Snapshot.
func (s *Stats) Primary() Primary {
	packed := s.primary.Load()
	return Primary{View: uint32(packed >> 32), Node: membership.NodeID(packed >> 1), Known: packed&1 != 0}
}

// ShardUsage is how much all partitions of a shard use of its limits.
type ShardUsage struct {
	Surplus                             uint64 // the sum of Machine.Surplus
	Ranges                              uint64 // the sum of Transactions.Ranges
	CheckpointBytes, CheckpointBytesMax uint64 // of the last checkpoint table
	QueueBytes                          uint64 // see ShardQueueBytesMax
	Unsynced, UnsyncedMax               uint64 // segments with unsynced writes, which keep their files open
}

// Snapshot is a copy of the values in Stats.
type Snapshot struct {
	SizeBytes     uint64 // size of the retained batches, written or not
	Shrinkage     uint64 // what compression by the nodes has taken off that
	Messages      uint64 // retained, including those of open and aborted transactions
	Segments      uint64 // at least 1, as clients expect
	CurrentOffset uint64 // of the last message that readers get, 0 if there is none
	FirstOffset   uint64 // first retained
	EndOffset     uint64 // after that message
	Beyond        Beyond
	Resident      uint64 // bytes of batches in memory
	Unwritten     uint64 // the part of Resident that is not in a segment file yet
	Obsolete      uint64 // segments whose files wait to be removed
	Arrived       uint64 // uncompressed bytes of all batches appended since the node started, and 1 for each noted commit, ended transaction and op that wakes the workers of a queue; never decreases
	Applied       uint64 // last applied op; the other values are at least as new
	Behind        bool   // see Stats.Expected
	CatchingUp    bool   // see Stats.CatchingUp
	LacksImport   bool   // see Stats.LacksImport
	Imported      bool   // a restore or a mirror has filled the partition, and has finished; the offsets and sizes are at least as new
	Copying       bool   // a mirror's copy has begun here, and not ended; never set with Remote
	Remote        bool   // the values are a copy from another node; Behind is also set once that is a second old
	Unknown       bool   // no member has confirmed the copy, so the values mean nothing
	Primary       Primary

	// These are parts of SizeBytes.
	UploadedBytes uint64 // in the object store
	ColdBytes     uint64 // the part of that without a file on this replica
	BacklogBytes  uint64 // sealed and not uploaded, even if the topic has no local_retention

	UploadedEnd, ColdEnd uint64 // the offsets after the last such segment; 0 if there is none

	CleanedBelow uint64 // each key has one message at most below this offset
	CleanedAt    uint64 // time of the last pass of compaction in µs; 0 if there was none

	OldestOpen uint64 // the transaction that begins at the stable offset, by TransactionProof.Begun; 0 if none is open
	Ranges     uint64 // see Transactions.Ranges; if Remote at most 1, and 0 below level 5
	// AbortedBefore counts the aborted offsets that directly precede AfterRemains. A reader among them has lost nothing.
	AbortedBefore uint64
	// EarlyOffsets is the number of offsets past the stable one that a poll with PollRequest.EarlyCommits may read; 0 if Remote.
	EarlyOffsets uint64

	Generation uint64     // of the last purge
	Offsets    uint64     // number of stored offsets, of single consumers and groups
	Held       uint64     // see Machine.MeasureHeld
	Shard      ShardUsage // the engine sets it
	Purged     *PurgedLog // the last purge that deleted any message; nil if none, or if it was below level 7 and before Open
	Losses     Losses     // at least as new as the offsets

	HeldForSource uint64 // see Machine.MeasureHeld; 0 if Remote
	OffsetsOfUser uint64 // the most offsets that are charged to one user; 0 if Remote
}

// SentBytes returns the size of the retained batches as clients send and get them.
func (s *Snapshot) SentBytes() uint64 { return s.SizeBytes + s.Shrinkage }

// MeanSize returns the average of SentBytes for a message.
func (s *Snapshot) MeanSize() int64 { return int64(s.SentBytes() / max(s.Messages, 1)) }

// StableOffset returns the offset at which the oldest open transaction begins, or else HighWatermark.
func (s *Snapshot) StableOffset() uint64 { return s.EndOffset + s.Beyond.Aborted }

// AfterRemains returns FirstOffset as consumers see it; see PollRequest.SkipRemains.
func (s *Snapshot) AfterRemains() uint64 {
	return max(s.FirstOffset, min(s.Losses.Thinned, s.EndOffset))
}

// IntactFrom returns the offset from which on no committed message was deleted, given the first offset as a read has found it.
func (s *Snapshot) IntactFrom(first uint64) uint64 {
	if first == s.AfterRemains() {
		return first - min(first, s.AbortedBefore)
	}
	return first
}

// HighWatermark returns the offset of the next batch.
func (s *Snapshot) HighWatermark() uint64 { return s.EndOffset + s.Beyond.Total() }

// Stats returns the statistics of the machine. They stay readable after its store is closed.
func (m *Machine) Stats() *Stats { return &m.stats }

// Snapshot copies all values.
func (s *Stats) Snapshot() Snapshot {
	revalidating, expected, applied := s.Revalidating.Load(), s.Expected.Load(), s.applied.Load() // read first, so that the other values are at least as new
	catchingUp, lacksImport, finished := s.CatchingUp.Load(), s.LacksImport.Load(), s.imported.Load()
	arrived := s.arrived.Load() // read early too, so that a fetch which waits for more bytes has seen these
	first, end := s.first.Load(), s.end.Load()
	snapshot := Snapshot{
		SizeBytes: s.size.Load(), Shrinkage: s.shrinkage.Load(), Messages: s.messages.Load(), Segments: s.segments.Load(),
		CurrentOffset: max(end, 1) - 1, FirstOffset: min(first, end), EndOffset: end, CleanedBelow: s.cleanedBelow.Load(), CleanedAt: s.cleanedAt.Load(),
		Arrived: arrived, Applied: applied, Behind: revalidating || expected > applied, CatchingUp: catchingUp, LacksImport: lacksImport, Imported: finished,
		Copying:    s.copying.Load(),
		Generation: s.generation.Load(), Offsets: s.offsets.Load(), Held: s.held.Load(), Purged: s.purged.Load(), OffsetsOfUser: s.offsetsOfUser.Load(),
		HeldForSource: s.heldForSource.Load(),
	}
	snapshot.Beyond, snapshot.OldestOpen, snapshot.Ranges, snapshot.AbortedBefore = s.beyond(end), s.oldestOpen.Load(), s.ranges.Load(), s.abortedBefore.Load()
	stable := snapshot.StableOffset()
	snapshot.EarlyOffsets = min(max(s.earlyStable.Load(), stable)-stable, snapshot.Beyond.Unstable)
	snapshot.Losses = s.loadLosses()
	snapshot.Primary = s.Primary()
	snapshot.UploadedBytes, snapshot.BacklogBytes = min(s.uploaded.Load(), snapshot.SizeBytes), s.backlog.Load()
	if s.usage != nil {
		snapshot.ColdBytes = min(s.usage.Cold(), snapshot.UploadedBytes)
		snapshot.UploadedEnd, snapshot.ColdEnd = s.usage.TierEnds()
		snapshot.Resident, snapshot.Unwritten, snapshot.Obsolete = s.usage.Load()
	}
	return snapshot
}

// FirstOffset returns that field of a Snapshot.
func (s *Stats) FirstOffset() uint64 { return min(s.first.Load(), s.end.Load()) }

// beyond is called after end was read, so that its results are at least as new.
func (s *Stats) beyond(end uint64) Beyond {
	stable := max(s.stable.Load(), end)
	return Beyond{Aborted: stable - end, Unstable: max(s.next.Load(), stable) - stable}
}

func (s *Stats) loadLosses() Losses {
	if l := s.losses.Load(); l != nil {
		return *l
	}
	return Losses{}
}

func (m *Machine) publish() {
	s := &m.stats
	if s.loadLosses() != m.history.losses {
		s.losses.Store(new(m.history.losses))
	}
	s.size.Store(m.log.store.Bytes())
	shrinkage := m.log.store.Shrinkage()
	if s.shrinkage.Load() != shrinkage {
		s.shrinkage.Store(shrinkage)
	}
	if uploaded, _, backlog := m.log.store.Tier().Bytes(); s.uploaded.Load() != uploaded || s.backlog.Load() != backlog {
		s.uploaded.Store(uploaded)
		s.backlog.Store(backlog)
	}
	s.messages.Store(m.log.store.Messages(m.log.first()))
	s.segments.Store(max(1, uint64(m.log.store.Len())))
	end, beyond := m.Transactions.ends()
	if t := &m.Transactions; t.Ranges() > 0 || s.next.Load() > 0 {
		s.next.Store(end + beyond.Total())
		s.stable.Store(end + beyond.Aborted)
		_, early := t.earlyEnds()
		s.earlyStable.Store(m.NextOffset() - early.Unstable)
		s.oldestOpen.Store(t.oldest())
		s.abortedBefore.Store(t.abortedBefore(m.afterRemains()))
		s.ranges.Store(uint64(t.Ranges()))
	}
	s.end.Store(end)
	s.first.Store(m.log.first())
	s.arrived.Store(m.arrived)
	s.generation.Store(m.Generation())
	s.offsets.Store(uint64(len(m.consumers.sorted)))
	if highest := uint64(m.consumers.charges.highest); s.offsetsOfUser.Load() != highest {
		s.offsetsOfUser.Store(highest)
	}
	if s.cleanedAt.Load() != m.cleaned.time || s.cleanedBelow.Load() != m.cleaned.below {
		s.cleanedBelow.Store(m.cleaned.below)
		s.cleanedAt.Store(m.cleaned.time)
	}
	if copying := isCopying(m); s.copying.Load() != copying {
		s.copying.Store(copying)
	}
	if m.imports == imported {
		s.imported.Store(true)
	}
	s.applied.Store(m.op) // last, so that a reader that sees this op also sees its effects
}
