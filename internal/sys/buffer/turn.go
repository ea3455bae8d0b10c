package buffer

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"
)

// ErrNoMemory means that a large batch has got no room, or not its turn. It says nothing about the file, so try again.
var ErrNoMemory = errors.New("no memory for a batch")

// NoMemory returns ErrNoMemory with a size, and what to do.
func NoMemory(size int) error {
	return fmt.Errorf("%w of %d bytes; if that lasts, give the node %d MiB of memory", ErrNoMemory, size, MebibytesFor(size))
}

// MebibytesFor returns the memory of a node that takes batches of a size from its own clients, or else of the largest size.
func MebibytesFor(size int) int {
	const batchFraction, batchMax = 16, 64 << 20
	return (min(size, batchMax)*batchFraction + 1<<20 - 1) >> 20
}

var oversize atomic.Int64

// SetOversize tells above which size a batch takes a turn. With 0, which is the default, none does. It forgets all turns so far.
func SetOversize(bytes int) {
	turns.Lock()
	defer turns.Unlock()
	oversize.Store(int64(bytes))
	turns.open, turns.claimedUntil, turns.awaitedUntil, turns.collector = nil, time.Time{}, time.Time{}, collector{}
}

// IsOversize reports whether a size is more than the node accepts from its own clients, and so more than its budgets allow for.
func IsOversize(size int) bool {
	limit := oversize.Load()
	return limit > 0 && int64(size) > limit
}

// sharing is how many of the smallest oversize batches fit into memory together. A larger one than that is there alone.
const sharing = 4

// Use says for which other turns a turn waits.
type Use uint8

const (
	// Serve waits for all others. It is for a scan, and for a client's read, which may become a text of twice the size.
	Serve Use = iota
	// Lead waits for all others too. Its holder waits in turn for uses of Follow or Export, on this node or another one.
	Lead
	// Export does not wait for Lead. So its holder must come to its end without a further turn.
	Export
	// Follow is like Export, but is for replication: once it is refused, the uses above wait until it has had a turn.
	Follow
	// Copy waits only for room, and is for a copy of a batch that has a turn.
	Copy
)

// Turn is the right to have a batch in memory whose size another node has chosen. Nobody returns it: it ends when the collector
// finds no reference to the batch. So the bound holds for every holder, also for one that has failed. See docs/internals/transfer.md.
type Turn struct {
	use     Use
	size    int
	bound   bool
	refused bool
	batch   weak.Pointer[byte]
}

var turns struct {
	sync.Mutex
	open         []*Turn
	claimedUntil time.Time // by a Follow that was refused
	awaitedUntil time.Time // by any other use
	collector    collector
}

const (
	// pause is the time between two attempts.
	pause = 20 * time.Millisecond
	// claimTime outlasts the longest pause before a prepare is sent again, with the default timeouts.
	claimTime = 5 * time.Second
	// awaitTime outlasts a pause and a collection.
	awaitTime = 250 * time.Millisecond
)

// HoldTimeout is how long a batch may keep its turn for the sake of a client while others wait. It is less than the wait of a poll.
const HoldTimeout = 3 * time.Second

// Awaited reports whether somebody has just been refused a turn. Whoever keeps a batch for a client must ask, and give way after HoldTimeout.
func Awaited() bool {
	turns.Lock()
	defer turns.Unlock()
	now := time.Now()
	return now.Before(turns.claimedUntil) || now.Before(turns.awaitedUntil)
}

// Admit returns a turn for size bytes once they have room and, if they are oversize, their turn. After the timeout it returns nil
// for oversize ones, so the caller must have a way to try again. Others go on, because the holders of memory may wait for them.
// The caller must call Bind next. Admit must not run on an event loop.
func Admit(use Use, size int, timeout time.Duration) *Turn {
	t := &Turn{use: use, size: size}
	if !t.await(timeout, behindReader) && IsOversize(size) {
		return nil
	}
	return t
}

// TryAdmit is Admit for a caller that holds up the work of other groups. So it does not wait for a reader, whose speed a client
// may choose. It refuses any size that has no room.
func TryAdmit(use Use, size int, timeout time.Duration) *Turn {
	t := &Turn{use: use, size: size}
	if !t.await(timeout, behindWriter) {
		return nil
	}
	return t
}

// obstacle is what keeps a turn from beginning. A higher one may last longer.
type obstacle uint8

const (
	none obstacle = iota
	noRoom
	behindWriter
	behindReader
)

// await reports whether the turn has begun. It waits for obstacles up to the given one.
func (t *Turn) await(timeout time.Duration, bearable obstacle) bool {
	ordinary := !IsOversize(t.size)
	if ordinary && (t.size < LargeSize || int64(t.size) <= room(t.size)/4) { // Callers need not take turns at so much room.
		return true
	}
	if ordinary { // A wait is longer for a size that does more harm.
		timeout = min(timeout, time.Second+time.Duration(t.size>>20)*time.Second/5)
	}
	for deadline := time.Now().Add(timeout); ; time.Sleep(pause) {
		found := t.begin()
		if found != none && collectIfDue(t.size) {
			found = t.begin()
		}
		if found == none {
			return true
		}
		if found > bearable || !time.Now().Before(deadline) {
			break
		}
	}
	if !ordinary {
		return false
	}
	MakeRoom(t.size) // Garbage alone must neither refuse it nor end the node, and no collection may have been due.
	return t.begin() == none
}

func (t *Turn) begin() obstacle {
	turns.Lock()
	defer turns.Unlock()
	found, claims := t.obstacle(), t.use == Follow && IsOversize(t.size)
	switch {
	case claims && found == none:
		turns.claimedUntil = time.Time{}
	case claims:
		turns.claimedUntil = time.Now().Add(claimTime)
	case found != none && IsOversize(t.size):
		turns.awaitedUntil = time.Now().Add(awaitTime)
	}
	if found == none {
		turns.open = append(turns.open, t)
	}
	if found == none && (t.refused || IsOversize(t.size)) {
		turns.collector.reset()
	}
	t.refused = found != none
	return found
}

func (t *Turn) obstacle() obstacle {
	if IsOversize(t.size) && t.use < Follow && time.Now().Before(turns.claimedUntil) {
		return behindReader
	}
	forgetEnded()
	ahead, promised, behind := 0, 0, behindWriter
	for _, other := range turns.open {
		if !other.bound {
			promised += other.size
		}
		if IsOversize(other.size) && t.waitsFor(other) {
			ahead += other.size
			if other.use != Follow && other.use != Lead {
				behind = behindReader
			}
		}
	}
	switch {
	case ahead > 0 && int64(ahead+t.size) > sharing*oversize.Load():
		return behind
	case int64(promised+t.size) > room(t.size):
		return noRoom
	}
	return none
}

func (t *Turn) waitsFor(other *Turn) bool {
	return IsOversize(t.size) && t.use != Copy && (t.use <= Lead || other.use != Lead)
}

func forgetEnded() {
	if turns.collector.running { // A look at a weak pointer would save its batch from that collection.
		return
	}
	turns.open = slices.DeleteFunc(turns.open, func(t *Turn) bool { return t.bound && t.batch.Value() == nil })
}

// Bind makes the turn last as long as anything refers to the memory of b, and returns b. Without memory, the turn ends.
func (t *Turn) Bind(b []byte) []byte {
	turns.Lock()
	defer turns.Unlock()
	t.bound = true
	if IsOversize(t.size) && cap(b) > 0 {
		t.batch = weak.Make(&b[:1][0])
	}
	return b
}

// Make allocates the bytes of the turn, and binds it to them. It returns nil for a nil turn.
func (t *Turn) Make() []byte {
	if t == nil {
		return nil
	}
	return t.Bind(make([]byte, t.size))
}

// Grow is slices.Grow for a copy of a batch that is in memory. It neither waits nor fails, and an oversize copy prolongs the turn.
func Grow(b []byte, n int) []byte { return GrowFor(Copy, b, n) }

// GrowFor is Grow for a copy that the turns of others treat as that use.
func GrowFor(use Use, b []byte, n int) []byte {
	size := len(b) + n
	if size <= cap(b) {
		return b
	}
	MakeRoom(size)
	b = slices.Grow(b, n)
	if IsOversize(size) {
		turns.Lock()
		defer turns.Unlock()
		forgetEnded()
		turns.open = append(turns.open, &Turn{use: use, size: size, bound: true, batch: weak.Make(&b[:1][0])})
	}
	return b
}
