package segment

import (
	"errors"
	"sync"
	"time"
)

// ColdSource has the blocks of uploaded segments. It is safe for concurrent use, and waits for the object store only
// for an oversize batch.
type ColdSource interface {
	// Block returns a block that is verified against its map. The error is a *Pending, wraps ErrNoMemory, or else means
	// that an object is missing or corrupt.
	Block(ColdQuery) (ColdBlock, error)
	// Advance says that a reader has finished a block, and continues at an offset. ahead begins with the segment of the block.
	Advance(finished ColdBlock, next uint64, ahead []ColdSegment)
	// Notes always returns the same value.
	Notes() *ColdNotes
}

// ColdSegment is a segment that is read from the object store.
type ColdSegment struct {
	Upload     Upload
	Next, Size uint64 // the offset after it, and its bytes
}

// ColdQuery selects the first block of a segment that reaches both an offset and a time in µs.
type ColdQuery struct {
	ColdSegment
	Offset, Time uint64
	// Optional means that the reader will not wait for the block, so no load begins.
	Optional bool
}

// ColdBlock holds whole batches, which must not be changed, and are valid until Pin is released. An oversize batch is alone in its
// block, has a turn, and stays valid after that.
type ColdBlock struct {
	Batches     []byte
	Position    uint64 // in the segment
	First, Next uint64 // offsets
	Pin         interface{ Release() }
	// Room is how many bytes of blocks one read can expect the source to hold at once.
	Room int
}

// Pending is the error of a read whose first message has not arrived from the object store. The reader gives up what it
// holds, waits, and polls again.
type Pending struct {
	// Watch calls wake once, on any goroutine, when another poll is worthwhile. wake must not block. If Watch is nil, the
	// reader pauses instead.
	Watch func(wake func()) (stop func())
	// Cause is the current failure of the store, or nil.
	Cause error
}

// PendingPauseMax is the longest pause of a reader that has no Pending.Watch. A ColdSource keeps what it has loaded for longer.
const PendingPauseMax = 250 * time.Millisecond

func (p *Pending) Error() string {
	if p.Cause != nil {
		return "the messages are in the object store, which cannot be read now: " + p.Cause.Error()
	}
	return "the messages have not arrived from the object store yet; try again"
}

// errUpload marks an upload that is missing or corrupt. The ColdSource asks for its repair.
var errUpload = errors.New("its upload in the object store cannot be read")

// coldNotesMax bounds each of the two generations of ColdNotes.
const coldNotesMax = 1 << 13

// ColdNotes remembers the blocks that reads had to pass on the way to their first message. Each wait ends a read, so without
// the notes it would succeed only if all those blocks were in the cache at once. The zero value is ready for use.
type ColdNotes struct {
	mu          sync.Mutex
	recent, old map[coldStep]coldNote
}

// coldStep has all that decides what a read finds in a block.
type coldStep struct {
	sum          [16]byte
	group        uint64
	offset, time uint64
	first        uint64 // of the segment's offsets, the first that is not deleted
	hidden       uint64 // how many of them are hidden; a reader sees none or all of the aborted ones, which only grow
	backward     bool
	isOfTimes    bool // the step of a search by the producers' times, which only sum and offset decide
}

// coldNote is the offset at which a step ends, and the number of messages that it passes.
type coldNote struct {
	offset   uint64
	messages int
	newest   int64 // the highest time of a producer in the block, with isOfTimes
}

func (n *ColdNotes) get(step coldStep) (coldNote, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	note, ok := n.recent[step]
	if !ok {
		note, ok = n.old[step]
	}
	return note, ok
}

func (n *ColdNotes) put(step coldStep, note coldNote) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.recent == nil || len(n.recent) >= coldNotesMax {
		n.recent, n.old = map[coldStep]coldNote{}, n.recent
	}
	n.recent[step] = note
}
