package segment

import (
	"path"
	"sort"
	"sync"
	"sync/atomic"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
)

// Suffixes of the files of a segment.
const (
	logSuffix   = ".log"
	indexSuffix = ".index"
)

// segment is a .log file of consecutive batches, and its index. The batch that reaches the segment
// size is the last one, unless Store.Seal ends the segment earlier. The position of each batch
// therefore follows from the committed operations alone: it is known before any byte is written,
// and is the same on every replica.
type segment struct {
	group      uint64
	generation uint64
	base       uint64 // first offset
	edition    uint64 // see Info
	logName    string
	indexName  string

	// The fields from size to droppedAt belong to the store's goroutine. Sizes and positions are in
	// bytes of the .log file.
	size      uint64 // of committed records, written or not
	last      uint64 // last offset
	removed   uint64 // see Info
	shrinkage uint64 // see Info
	time      uint64 // timestamp of the last batch, in µs
	sealed    bool   // takes no more batches
	indexed   uint64 // position of the last indexed record
	upload    Upload // see Info
	// The index consists of onDisk entries that are only in its file, followed by the entries in
	// memIndex. The first memIndexWritten of those are in the file too. memIndex is append-only, so
	// plans may keep slices of it.
	onDisk          uint32
	memIndex        []indexEntry
	memIndexWritten int
	dirty           bool    // in Store.unsynced: written since the last sync
	nameDurable     bool    // the .log file exists, and its directory entry is durable
	directEnd       uint64  // no direct write extends past this position
	reused          bool    // the .log file belonged to an older segment, and may still hold its records
	truncateDue     bool    // the .log file must be truncated after its last message; no direct writes until then
	patches         []Patch // of the .log file, sorted; copy-on-write, so plans may keep the slice
	newIndex        []Patch // the patch of the index, if any
	replaced        bool    // a rewrite has dropped the segment
	droppedAt       uint64  // op that dropped the segment

	// These belong to the Tier, on the same goroutine.
	uploadedAt  uint64 // op that recorded the upload; 0 if the store was opened with it
	appendedAt  uint64 // op of the last batch; likewise
	residence   Residence
	recalling   bool
	confirmed   bool // see Tier.Confirm
	absent      bool // see Tier.NoteAbsent
	abandoned   bool // see Tier.AbandonLeaving
	salvageable bool // see Tier.SetSalvageable

	// gone is set when the segment is dropped or its store is closed. A reader that then fails on
	// its files reports ErrStale instead of corruption.
	gone atomic.Bool
	// cold is set while readers must take an uploaded segment from the object store, because its file is evicted, about to
	// be, or corrupt. A reader that then fails on its files reports ErrStale too.
	cold atomic.Bool
	// removalStarted is set when a RemoveJob starts on the segment. Its log may remain as a spare.
	removalStarted atomic.Bool

	bookmark bookmark
	times    segmentTimes

	// log and index stay open from the first write until a sync, so that the sync reports the
	// errors of the writes. createTried is set before the .log file is created, and created after
	// success. These fields belong to the job in flight, or to the store's goroutine if there is
	// none.
	log, index           *openFile
	createTried, created bool

	// indexMu serialises writes to the index file: the write job appends entries, and readers
	// rebuild the entries before them.
	indexMu sync.Mutex
}

// newSegment returns an empty segment. It does no I/O.
func newSegment(cfg *Config, generation, base, edition uint64) *segment {
	return &segment{
		group: cfg.Group, generation: generation, base: base, edition: edition,
		logName:   path.Join(cfg.Dir, fileName(generation, base, edition, logSuffix)),
		indexName: path.Join(cfg.Dir, fileName(generation, base, edition, indexSuffix)),
		times:     segmentTimes{interval: compression.AnyTime, page: compression.AnyTime},
	}
}

// takesWrites reports whether the files of the segment are still wanted.
func (s *segment) takesWrites() bool { return !s.abandoned && !s.gone.Load() }

func (s *segment) entries() uint32 { return s.onDisk + uint32(len(s.memIndex)) }

func (s *segment) messages() uint64 { return s.next() - s.base - s.removed }

// next returns the offset with which the next record must start.
func (s *segment) next() uint64 {
	if s.size == 0 {
		return s.base
	}
	return s.last + 1
}

// append adds a record and returns its position in the .log file. The record gets an
// index entry if the last one is interval bytes or more before it. newest is its compression.NewestTime.
func (s *segment) append(r *recordHead, newest int64, interval uint32) (pos uint64) {
	pos = s.size
	if s.entries() == 0 || pos-s.indexed >= uint64(interval) {
		s.memIndex = append(s.memIndex, indexEntry{offset: r.base, time: r.time, pos: pos, newest: s.times.endInterval(s.entries())})
		s.indexed = pos
	}
	s.times.interval = max(s.times.interval, newest)
	s.size += r.length
	s.last = r.end() - 1
	s.time = r.time
	return pos
}

// appendBatch is append for a record whose bytes are at hand. It also counts what the header does not show.
func (s *segment) appendBatch(r *recordHead, b batch.Batch, interval uint32) (pos uint64) {
	s.removed += uint64(r.count - b.Messages())
	s.shrinkage += compression.Shrinkage(b)
	return s.append(r, compression.NewestTime(b), interval)
}

// forgetSynced drops from memory the index entries that a sync has made durable.
func (s *segment) forgetSynced() {
	s.onDisk += uint32(s.memIndexWritten)
	s.memIndex = append([]indexEntry(nil), s.memIndex[s.memIndexWritten:]...)
	s.memIndexWritten = 0
}

// release releases the files that are held open for writing.
func (s *segment) release() {
	s.log.release()
	s.index.release()
	s.log, s.index = nil, nil
}

// awaitIndexRebuild waits until no reader is rebuilding the index. The segment must be gone or cold, so
// that later readers start no rebuild.
func (s *segment) awaitIndexRebuild() {
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
}

// segmentList holds the segments of a store, oldest first. No segment is empty, and only the last can be unsealed.
type segmentList []*segment

// active returns the segment that takes the next batch, or nil if the next batch starts a new segment.
func (l segmentList) active() *segment {
	if len(l) == 0 || l[len(l)-1].sealed {
		return nil
	}
	return l[len(l)-1]
}

// find returns the index of the first segment that ends at or after the target, or len(l) if there is none.
func (l segmentList) find(t target) int {
	return sort.Search(len(l), func(i int) bool {
		if t.byTime {
			return l[i].time >= t.value
		}
		return l[i].last >= t.value
	})
}
