package segment

import (
	"slices"
	"sync/atomic"

	"galgo/internal/message/batch"
	"galgo/internal/sys/buffer"
)

// Store holds the messages of one partition: its segments, the newest batches in memory, and the state of the file
// I/O. It belongs to one goroutine; see the package comment.
type Store struct {
	cfg Config

	// These fields depend only on the calls of Append, Seal, DropThrough, Purge and the Rewriter. Manifest returns them.
	generation uint64 // of the last purge
	low        uint64 // first retained offset; next if nothing is retained
	next       uint64 // offset of the next message
	time       uint64 // timestamp of the last batch in µs; it increases across purges too
	totals
	segments segmentList
	rewriter Rewriter

	tail    tail
	suspect atomic.Bool // a batch in the tail failed its checksum; see CheckTail

	job            job          // the write, sync or repair in flight; nil if none
	write          WriteJob     // reused by every write and sync
	directInFlight int          // number of DirectWriteJobs in flight
	directRanges   directRanges // oldest first
	sealedEarly    []*segment   // sealed before they were full; see addTruncations
	unsynced       []*segment   // written since the last sync, oldest first
	dirMade        bool         // the directory exists, and its name is durable
	dirTried       bool         // the directory may exist, but its name may not be durable
	newNames       bool         // files were created since the directory was synced

	patched []*segment // segments with patches that are not durable yet
	missing []Position // see Missing
	staged  bool       // see FoundStaged

	obsolete  []*segment // dropped segments whose files still exist, oldest first
	durableOp uint64     // op of the last durable checkpoint
	removing  *RemoveJob // the removal in flight; nil if none
	reuse     reuse
	tier      Tier
	pin       *Export // nil unless an export has pinned the files

	failure error // the first failed sync; no job starts after it
	closed  bool

	usage Usage
}

// New returns a store with the segments of a manifest, without any I/O. The zero Manifest gives an empty store. If the
// partition may already have files on the disk, call Recover before any other method.
func New(cfg Config, m Manifest) (*Store, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	st := &Store{cfg: cfg, generation: m.Generation, low: m.Low, next: m.Next, time: m.Time}
	st.tail.before, st.rewriter.st, st.tier.st = m.Time, st, st
	for _, info := range m.Segments {
		st.segments = append(st.segments, storedSegment(&st.cfg, m.Generation, info))
		st.include(st.segments[len(st.segments)-1])
		if info.Upload.Exists() {
			st.tier.uploaded += info.Size
		}
	}
	st.tier.publishEnds()
	if m.Replacement.Edition > 0 {
		st.rewriter.seg, st.rewriter.last = storedSegment(&st.cfg, m.Generation, m.Replacement), m.ReplacedLast
	}
	return st, nil
}

// storedSegment returns a segment of a checkpoint. Only an empty replacement has no files.
func storedSegment(cfg *Config, generation uint64, info Info) *segment {
	s := newSegment(cfg, generation, info.Base, info.Edition)
	s.size, s.last, s.removed, s.time, s.sealed = info.Size, info.Last, info.Removed, info.Time, info.Sealed
	s.indexed, s.onDisk, s.upload, s.shrinkage = info.Indexed, info.Entries, info.Upload, info.Shrinkage
	s.created, s.nameDurable, s.directEnd = s.size > 0, s.size > 0, cfg.directEnd(generation, s.base, s.edition)
	return s
}

// Batch is a committed batch of messages.
type Batch struct {
	Op     uint64   // the operation that committed it
	Body   []byte   // stamped and valid; the store keeps it and shares it with readers, so it must never change
	Sum    [16]byte // XXH3-128 of Body; zero turns off the checks for memory corruption
	Direct Extent   // where a direct write has stored Body; zero if it went through the write-ahead log
	// Memory has Body, and may be nil. Append holds it for as long as the store uses Body.
	Memory *buffer.Buffer

	// OpSize is the size of the operation if Body is only a part of it. Body must then share its memory, with a capacity that
	// reaches its end, and Sum is that of the operation. Follows says that the previous batch is from the same operation.
	OpSize  int
	Follows bool
}

// Append adds a batch, which must start at offset Next and be newer than Time. Readers see it at once; a later WriteJob
// or SyncJob writes it. The batch that reaches Config.SegmentSize seals its segment.
func (st *Store) Append(b Batch) {
	r, _ := peekRecord(b.Body)
	seg, pos := st.place(&r, b.Body)
	if b.Follows && pos > 0 {
		st.tail.extend(&r)
	} else {
		st.beginRun(&b, &r, seg, pos)
	}
	st.Evict(st.cfg.TailBytes)
}

// place adds a batch to the active segment, or to a new one, and returns where it is.
func (st *Store) place(r *recordHead, b batch.Batch) (seg *segment, pos uint64) {
	seg = st.active(r.base)
	st.exclude(seg)
	pos = seg.appendBatch(r, b, st.cfg.IndexInterval)
	seg.sealed = seg.size >= st.cfg.SegmentSize
	st.include(seg)
	st.next, st.time = r.end(), r.time
	return seg, pos
}

func (st *Store) beginRun(b *Batch, r *recordHead, seg *segment, pos uint64) {
	run := tailRun{
		op: b.Op, opSize: b.OpSize, evictFirst: b.Follows, body: b.Body, base: r.base, count: r.count, time: r.time, seg: seg, pos: pos,
		direct: b.Direct.Size > 0, memory: b.Memory,
	}
	if !b.Follows {
		run.sum = b.Sum
	}
	st.tail.push(run)
	if run.direct {
		seg.checkExtent(b, pos)
		st.markDirectWritten()
	}
}

// Seal seals the active segment if it starts at offset base, so that the next batch starts a new segment.
func (st *Store) Seal(base uint64) {
	if s := st.segments.active(); s != nil && s.base == base {
		// A full segment is truncated to its size by the write of its last batch. Here that write may be long over.
		s.sealed, s.truncateDue = true, true
		st.sealedEarly = append(slices.DeleteFunc(st.sealedEarly, (*segment).noTruncationDue), s)
	}
}

// DropThrough drops the oldest sealed segments whose last offset is at most last, and returns how many it dropped.
// Their files stay until CheckpointDurable reports a checkpoint at op or later.
func (st *Store) DropThrough(last, op uint64) (dropped int) {
	for _, s := range st.segments {
		if !s.sealed || s.last > last {
			break
		}
		st.exclude(s)
		st.low = s.last + 1
		dropped++
	}
	if dropped == 0 {
		return 0
	}
	st.discard(st.segments[:dropped], op)
	st.segments = append(segmentList(nil), st.segments[dropped:]...)
	st.tail.dropBelow(st.low)
	if r := st.rewriter.seg; r != nil && r.base < st.low {
		st.rewriter.Abandon(op)
	}
	st.publish()
	return dropped
}

// Purge drops all segments and starts a new generation at offset 0. The old files stay until CheckpointDurable reports
// a checkpoint at op or later. New files do not collide with them, because file names contain the generation.
func (st *Store) Purge(generation, op uint64) {
	st.discard(st.segments, op)
	st.segments = nil
	st.rewriter.Abandon(op)
	st.DropSpares()
	st.tail.clear()
	st.generation, st.next, st.low, st.totals = generation, 0, 0, totals{}
	st.publish()
}

// job is a *WriteJob, a *SyncJob or a *RepairJob.
type job interface{ Run() error }

// active returns the segment that takes the next batch. It starts a new segment at base if
// necessary.
func (st *Store) active(base uint64) *segment {
	if s := st.segments.active(); s != nil {
		return s
	}
	seg := newSegment(&st.cfg, st.generation, base, 0)
	seg.directEnd = st.cfg.directEnd(st.generation, base, 0)
	if seg.directEnd > 0 { // Recover has kept its file
		seg.created, seg.nameDurable = true, true
	}
	st.segments = append(st.segments, seg)
	st.reuse.begun++
	return seg
}

// discard marks segments as dropped by op, and queues their files for removal.
func (st *Store) discard(segments []*segment, op uint64) {
	for _, s := range segments {
		s.droppedAt = op
		s.gone.Store(true)
		st.directRanges.drop(s, s.size)
		st.obsolete = append(st.obsolete, s)
	}
	st.tier.forget(segments)
}

// Unwritten returns the size in bytes of the committed batches that are not written to a segment
// file yet.
func (st *Store) Unwritten() uint64 { return st.tail.unwrittenBytes + st.rewriter.tail.unwrittenBytes }

// WrittenBelow returns the offset below which all committed messages are in the files. Batches that
// the files hold from that offset on may never be committed.
func (st *Store) WrittenBelow() uint64 {
	if unwritten := st.tail.unwritten(); len(unwritten) > 0 {
		return unwritten[0].base
	}
	return st.next
}

// Evict drops written batches from memory until at most keep bytes are left. The shard calls it to
// reclaim memory from idle partitions.
func (st *Store) Evict(keep int) {
	st.tail.evict(max(keep, 0))
	st.publish()
}

// Config returns the settings, with defaults filled in.
func (st *Store) Config() Config { return st.cfg }

// Generation returns the generation of the last purge, or 0.
func (st *Store) Generation() uint64 { return st.generation }

// Low returns the first retained offset, or Next if the store is empty.
func (st *Store) Low() uint64 { return st.low }

// Next returns the offset at which the next batch starts.
func (st *Store) Next() uint64 { return st.next }

// Time returns the timestamp of the last batch in µs, or 0 if there never was one. A purge does not reset it.
func (st *Store) Time() uint64 { return st.time }

// Messages returns the number of messages from an offset of the oldest segment on. If that segment has gaps, the result
// may include some before the offset.
func (st *Store) Messages(first uint64) uint64 {
	n := st.next - st.low - st.removed
	if first > st.low {
		oldest := st.segments[0]
		n -= oldest.messages() - min(oldest.messages(), oldest.next()-first)
	}
	return n
}

// Len returns the number of segments.
func (st *Store) Len() int { return len(st.segments) }

// At describes segment i. The oldest is segment 0.
func (st *Store) At(i int) Info { return st.segments[i].info() }

// Find returns the index of the first segment that ends at or after an offset, or Len if there is none.
func (st *Store) Find(offset uint64) int { return st.segments.find(target{value: offset}) }

// Usage holds the gauges of a store. Any goroutine may read them.
type Usage struct{ resident, unwritten, obsolete, unsynced, cold, uploadedEnd, coldEnd atomic.Uint64 }

// Cold returns the size in bytes of the Cold segments.
func (u *Usage) Cold() uint64 { return u.cold.Load() }

// Unsynced returns the number of segments with unsynced writes. Each keeps two files open.
func (u *Usage) Unsynced() int { return int(u.unsynced.Load()) }

// Load returns the bytes of batches in memory, how many of these bytes are not written yet, and the number of dropped
// segments whose files still exist.
func (u *Usage) Load() (resident, unwritten, obsolete uint64) {
	return u.resident.Load(), u.unwritten.Load(), u.obsolete.Load()
}

// Usage returns the store's live counters of resource use. They stay readable after Close.
func (st *Store) Usage() *Usage { return &st.usage }

func (st *Store) publish() {
	st.usage.resident.Store(uint64(st.tail.bytes + st.rewriter.tail.bytes))
	st.usage.unwritten.Store(st.Unwritten())
	st.usage.obsolete.Store(uint64(len(st.obsolete)))
	st.usage.unsynced.Store(uint64(len(st.unsynced)))
}
