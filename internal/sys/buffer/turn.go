package buffer

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"
)

var oversize atomic.Int64

// SetOversize tells above which size a batch takes a turn. With 0, which is the default, none does.
func SetOversize(bytes int) { oversize.Store(int64(bytes)) }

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
	// Serve waits for all others. It is for a client's read, which may become a text of twice the size.
	Serve Use = iota
	// Lead waits for all others too. Its holder waits in turn for uses of Follow, on this node or another one.
	Lead
	// Follow does not wait for Lead. So its holder must come to its end without a further turn.
	Follow
	// Copy waits only for room, and is for a copy of a batch that has a turn.
	Copy
)

// Turn is the right to have a batch in memory whose size another node has chosen. Nobody returns it: it ends when the collector
// finds no reference to the batch. So the bound holds for every holder, also for one that has failed. See docs/internals/transfer.md.
type Turn struct {
	use   Use
	size  int
	bound bool
	batch weak.Pointer[byte]
}

var turns struct {
	sync.Mutex
	open      []*Turn
	collected time.Time
}

// pause is the time between two attempts, and the least one between two collections for them.
const pause = 20 * time.Millisecond

// Admit returns a turn for size bytes, or nil if the time is over before they have room and, if they are oversize, their turn.
// The caller must call Bind next, and must have a way to try again. Admit must not run on an event loop.
func Admit(use Use, size int, timeout time.Duration) *Turn {
	t := &Turn{use: use, size: size}
	if !IsOversize(size) && int64(size) <= room(size)/4 { // Callers need not take turns at so much room.
		return t
	}
	for deadline := time.Now().Add(timeout); !t.begin(); time.Sleep(pause) {
		if !time.Now().Before(deadline) {
			return nil
		}
	}
	return t
}

func (t *Turn) begin() bool {
	turns.Lock()
	defer turns.Unlock()
	fits := t.fits()
	if !fits && time.Since(turns.collected) >= pause {
		collect(t.size)
		fits, turns.collected = t.fits(), time.Now()
	}
	if fits {
		turns.open = append(turns.open, t)
	}
	return fits
}

func (t *Turn) fits() bool {
	forgetEnded()
	ahead, promised := 0, 0
	for _, other := range turns.open {
		if !other.bound {
			promised += other.size
		}
		if IsOversize(other.size) && t.waitsFor(other) {
			ahead += other.size
		}
	}
	isNext := ahead == 0 || int64(ahead+t.size) <= sharing*oversize.Load()
	return isNext && int64(promised+t.size) <= room(t.size)
}

func (t *Turn) waitsFor(other *Turn) bool {
	return IsOversize(t.size) && t.use != Copy && (t.use != Follow || other.use != Lead)
}

func forgetEnded() {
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
func Grow(b []byte, n int) []byte {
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
		turns.open = append(turns.open, &Turn{use: Copy, size: size, bound: true, batch: weak.Make(&b[:1][0])})
	}
	return b
}
