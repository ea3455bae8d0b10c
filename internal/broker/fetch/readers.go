package fetch

import (
	"context"
	"time"

	"golang.org/x/sync/semaphore"

	"galgo/internal/broker/limits"
	"galgo/internal/sys/clock"
)

const (
	// All Readers together may hold 1/readersFraction of the memory budget, so that clients which
	// do not read their responses leave memory for producers.
	readersFraction = 4
	// After each round, searches pause for searchRest times its duration. Together they use at most
	// a quarter of one CPU.
	searchRest    = 3
	searchRestMax = time.Second
)

// Readers limits the memory and CPU of all Readers of a node.
type Readers struct {
	cfg      *Config
	pool     *limits.MemoryPool
	excerpts *excerpts

	turn   *semaphore.Weighted // one search runs at a time
	rested time.Time           // when the next search may run; guarded by turn
	// Only one search of a user waits for the turn, so users take turns however many searches each has.
	users *limits.PerUser
}

// NewReaders must be called only once for a node.
func (s *Service) NewReaders() *Readers {
	quota := s.cfg.Limits.NewMemoryPool("http_reader_memory", s.cfg.Memory.Size()/readersFraction)
	kept := &excerpts{cfg: &s.cfg, byLog: map[excerptLog][]*excerpt{}}
	return &Readers{cfg: &s.cfg, pool: quota, excerpts: kept, turn: semaphore.NewWeighted(1), users: limits.NewPerUser(1)}
}

// acquire takes the memory for a round of wanted bytes. When memory is short the capacity is smaller, but never below
// the argument least.
func (rs *Readers) acquire(ctx context.Context, least, wanted int) (capacity int, charge int64, ok bool) {
	least = min(max(least, limits.ResponseMin/roundCopies), wanted)
	// A message that exceeds the readers' part is charged all the same, so that the other protocols make way for it.
	leastCharge := min(int64(least)*roundCopies, rs.cfg.Memory.Size())
	most := max(min(int64(wanted)*roundCopies, rs.pool.Size()), leastCharge)
	reserved, err := rs.pool.AcquireRange(ctx, leastCharge, most)
	if err != nil {
		return 0, 0, false
	}
	charge, err = rs.cfg.Memory.AcquireRange(ctx, leastCharge, reserved)
	rs.pool.Release(reserved - charge)
	return max(least, int(charge/roundCopies)), charge, err == nil
}

func (rs *Readers) release(charge int64) {
	rs.cfg.Memory.Release(charge)
	rs.pool.Release(charge)
}

// paced runs a round of a search when the search's turn comes, unless ctx ends first.
func (rs *Readers) paced(ctx context.Context, user uint32, round func(*searchTurn)) {
	if !rs.turn.TryAcquire(1) && !rs.awaitTurn(ctx, user) {
		return
	}
	if !clock.Sleep(ctx, rs.cfg.Clock, rs.rested.Sub(rs.cfg.Clock.Now())) {
		rs.turn.Release(1)
		return
	}
	turn := &searchTurn{all: rs, begun: rs.cfg.Clock.Now()}
	defer turn.end()
	round(turn)
}

func (rs *Readers) awaitTurn(ctx context.Context, user uint32) bool {
	defer rs.cfg.Limits.Wait("http_search")()
	own := rs.users.Of(user)
	if own.Acquire(ctx, 1) != nil {
		return false
	}
	defer own.Release(1)
	return rs.turn.Acquire(ctx, 1) == nil
}

// searchTurn is the turn of one round of a search.
type searchTurn struct {
	all   *Readers
	begun time.Time
	ended bool
}

func (t *searchTurn) end() {
	if t == nil || t.ended {
		return
	}
	now := t.all.cfg.Clock.Now()
	t.ended, t.all.rested = true, now.Add(min(searchRest*now.Sub(t.begun), searchRestMax))
	t.all.turn.Release(1)
}

// EndTurn lets other searches run. A Visit calls it before it waits for something that takes no CPU, and its round then
// ends with that message. Outside a search it does nothing.
func (r *Reader) EndTurn() { r.turn.end() }
