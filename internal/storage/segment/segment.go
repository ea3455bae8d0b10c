package segment

import (
	"path"
	"sort"
	"sync"
	"sync/atomic"
)

// Suffixes of the files of a segment.
const (
	logSuffix   = ".log"
	indexSuffix = ".index"
)

// segment is a file of consecutive batches, and the index beside it. The batch that
// reaches or passes the segment size is the last one, unless OpSeal ends the segment
// before. So the place of each batch follows from the committed operations alone:
// it is known before any byte is written, and is the same on every replica.
type segment struct {
	group      uint64
	generation uint64
	base       uint64 // offset of the first message
	logName    string
	indexName  string

	// The fields from here to removed belong to the loop. Sizes and positions are
	// bytes of the log.
	size    uint64 // of committed records, written or not
	last    uint64 // offset of the last message
	time    uint64 // µs, of the last batch: the highest
	sealed  bool   // takes no more batches
	indexed uint64 // position of the last indexed record
	// The index has onDisk entries that are only in its file, followed by those in
	// fresh. The first memIndexWritten of fresh are in the file too. fresh is only
	// appended to, so plans may keep slices of it.
	onDisk          uint32
	memIndex        []indexEntry
	memIndexWritten int
	dirty           bool    // in Store.unsynced: written since the last sync
	nameDurable     bool    // the file exists, and its name is durable
	directEnd       uint64  // no batch was placed behind this position
	reused          bool    // the file was that of an older segment, and may still have records of it
	truncateDue     bool    // the file is to be cut behind its last message: nothing is placed until then
	patches         []Patch // of the log, in order; replaced and never changed, so plans may keep them
	newIndex        []Patch // the patch of the index, if any
	droppedAt       uint64  // op that purged or truncated it

	// gone says that the segment was purged, truncated or removed, or its machine
	// closed: a reader that then misses something in its files has found no damage.
	gone atomic.Bool
	// removalStarted says that its removal has begun. Its log may still be there, as a spare.
	removalStarted atomic.Bool

	// log and index are held open from the first write until a sync, so that the
	// sync sees the errors of the writes. tried says that the making of the log
	// was begun, made that it succeeded. These fields belong to the job in flight,
	// or to the loop if there is none.
	log, index           *openFile
	createTried, created bool

	// indexMu serialises writers of the index file: the write job appends entries,
	// and readers mend the entries before them.
	indexMu sync.Mutex
}

// newSegment makes an empty segment and names its files. It touches no file.
func newSegment(cfg *Config, generation, base uint64) *segment {
	return &segment{
		group: cfg.Group, generation: generation, base: base,
		logName:   path.Join(cfg.Dir, fileName(generation, base, logSuffix)),
		indexName: path.Join(cfg.Dir, fileName(generation, base, indexSuffix)),
	}
}

func (s *segment) entries() uint32 { return s.onDisk + uint32(len(s.memIndex)) }

func (s *segment) messages() uint64 { return MessagesBetween(s.base, s.last+1) }

// append adds a record of size bytes and returns its position in the log. The record
// gets an index entry if the last one is interval bytes or more before it.
func (s *segment) append(size, base uint64, count uint32, time uint64, interval uint32) (pos uint64) {
	pos = s.size
	if s.entries() == 0 || pos-s.indexed >= uint64(interval) {
		s.memIndex = append(s.memIndex, indexEntry{offset: base, time: time, pos: pos})
		s.indexed = pos
	}
	s.size += size
	s.last = base + uint64(count) - 1
	s.time = time
	return pos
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

// awaitIndexRebuild waits until no reader is mending the index of a segment that is
// gone. Later readers see that it is gone and do not mend.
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
