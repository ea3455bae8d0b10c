package limits

import (
	"cmp"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	// A transfer is stalled when it is stallGrace behind the rate transferRateMin, in bytes per
	// second. A faster transfer earns at most stallGrace of credit.
	stallGrace      = 500 * time.Millisecond
	transferRateMin = 256 << 10
	// transferPiece is how much is read at a time, so that progress shows well within stallGrace.
	transferPiece = 64 << 10
)

// WritePiece is how much of a response is written between two calls of Transfer.Moved.
const WritePiece = 256 << 10

// Transfer tracks pool memory that only a client can free, by sending the rest of its request or by reading its
// response. A stalled transfer is aborted only if others wait for the pool and stalled transfers hold about half of the
// pool. A Transfer can be reused, and must not be copied.
type Transfer struct {
	pool    *MemoryPool
	address string
	abort   func()

	// The pool's lock may be held when mu is taken, never the other way round.
	mu      sync.Mutex
	bytes   int64
	grace   time.Duration
	due     time.Time // when it counts as stalled; zero outside Begin and End
	aborted bool
}

// NewTransfer returns a transfer of the client at the address. abort must make its read or write fail. It is called
// only between Begin and End, and must not call the transfer or the pool.
func (p *MemoryPool) NewTransfer(address string, abort func()) *Transfer {
	return &Transfer{pool: p, address: address, abort: abort}
}

// Add changes how many bytes of the pool depend on the transfer.
func (t *Transfer) Add(bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.bytes += bytes
}

// Begin starts waiting for the client. The given bytes depend on the transfer until End. The client
// may be another slack bytes behind before it counts as stalled, because socket buffers hide its
// progress.
func (t *Transfer) Begin(bytes int64, slack int) {
	t.mu.Lock()
	t.bytes += bytes
	t.grace = stallGrace + transferTime(slack)
	t.due, t.aborted = t.pool.limits.clock.Now().Add(t.grace), false
	t.mu.Unlock()
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	t.pool.transfers[t] = struct{}{}
}

// Moved notes that the client has sent or read n more bytes.
func (t *Transfer) Moved(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.due.IsZero() {
		now := t.pool.limits.clock.Now()
		t.due = now.Add(min(max(t.due.Sub(now), -stallGrace)+transferTime(n), t.grace))
	}
}

// End ends the wait that Begin started with the same bytes, and reports whether the transfer was aborted.
func (t *Transfer) End(bytes int64) (aborted bool) {
	t.pool.mu.Lock()
	delete(t.pool.transfers, t)
	t.pool.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.bytes -= bytes
	t.due = time.Time{}
	return t.aborted
}

// Reader returns a reader that reports its progress to the transfer.
func (t *Transfer) Reader(r io.Reader) io.Reader { return transferReader{t, r} }

type transferReader struct {
	transfer *Transfer
	from     io.Reader
}

func (r transferReader) Read(b []byte) (int, error) { return r.transfer.read(r.from, b) }

// read reads a piece, because some transports return only when the buffer is full.
func (t *Transfer) read(r io.Reader, b []byte) (int, error) {
	n, err := r.Read(b[:min(len(b), transferPiece)])
	t.Moved(n)
	return n, err
}

// ReadFull fills b in one transfer, during which the request holds the given bytes of the pool.
func (t *Transfer) ReadFull(r io.Reader, b []byte, held int64) error {
	t.Begin(held, 0)
	defer t.End(held)
	for len(b) > 0 {
		n, err := t.read(r, b)
		b = b[n:]
		if err != nil && len(b) > 0 {
			return err
		}
	}
	return nil
}

func transferTime(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / transferRateMin
}

// stalledBytes returns the memory of a stalled transfer, and 0 for any other.
func (t *Transfer) stalledBytes(now time.Time) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.isStalled(now) {
		return 0
	}
	return t.bytes
}

func (t *Transfer) isStalled(now time.Time) bool {
	return !t.aborted && !t.due.IsZero() && now.After(t.due)
}

func (t *Transfer) abortIfStalled(now time.Time) {
	t.mu.Lock()
	stalled, bytes := t.isStalled(now), t.bytes
	if stalled {
		t.aborted = true
		t.abort()
	}
	t.mu.Unlock()
	if stalled {
		t.pool.limits.Refused(t.pool.name, slog.String("address", t.address), slog.Int64("bytes", bytes),
			slog.String("reason", "a stalled client was disconnected, because others wait for the memory that it holds"))
	}
}

// chooseVictims returns the largest stalled transfers, as many as must be aborted for the others
// and the largest waiter to fit into half of the pool. It is called with the lock held.
func (p *MemoryPool) chooseVictims(now time.Time) (victims []*Transfer) {
	type candidate struct {
		transfer *Transfer
		bytes    int64
	}
	var stalled []candidate
	demand, room := int64(0), p.room()
	for _, w := range p.waiters {
		demand = max(demand, needed(w.least, room))
	}
	for t := range p.transfers {
		bytes := t.stalledBytes(now)
		if bytes > 0 {
			stalled = append(stalled, candidate{t, bytes})
			demand += bytes
		}
	}
	slices.SortFunc(stalled, func(a, b candidate) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, c := range stalled {
		if demand <= room/2 {
			break
		}
		victims = append(victims, c.transfer)
		demand -= c.bytes
	}
	return victims
}
