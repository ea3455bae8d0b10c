package fetch

import (
	"context"
	"runtime"
	"runtime/metrics"
	"time"

	"golang.org/x/sync/semaphore"

	"galgo/internal/broker/limits"
)

const (
	// All Readers together may hold 1/readersFraction of the memory budget, so that clients which
	// do not read their responses leave memory for producers.
	readersFraction = 4
	// Searches run on at most half of the CPUs. While other work waits for one, a search keeps its turn after a round, and
	// rests for searchRest times the duration of that.
	searchRest    = 3
	searchRestMax = time.Second
)

// Readers limits the memory and CPU of all Readers of a node.
type Readers struct {
	cfg      *Config
	pool     *limits.MemoryPool
	excerpts *excerpts

	turn   *semaphore.Weighted
	isBusy func() bool
	// Only one search of a user waits for the turn, so users take turns however many searches each has.
	users *limits.PerUser
}

// NewReaders must be called only once for a node.
func (s *Service) NewReaders() *Readers {
	quota := s.cfg.Limits.NewMemoryPool("http_reader_memory", s.cfg.Memory.Size()/readersFraction)
	kept := &excerpts{cfg: &s.cfg, byLog: map[excerptLog][]*excerpt{}}
	turn := semaphore.NewWeighted(int64(max(runtime.GOMAXPROCS(0)/2, 1)))
	return &Readers{cfg: &s.cfg, pool: quota, excerpts: kept, turn: turn, isBusy: goroutinesWait, users: limits.NewPerUser(1)}
}

// goroutinesWait reports whether any goroutine of the process is waiting for a CPU.
func goroutinesWait() bool {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64() > 0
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
	rs := t.all
	t.ended = true
	if rs.isBusy() {
		rs.cfg.Clock.AfterFunc(min(searchRest*rs.cfg.Clock.Now().Sub(t.begun), searchRestMax), func() { rs.turn.Release(1) })
	} else {
		rs.turn.Release(1)
	}
}

// EndTurn lets other searches run. A Visit calls it before it waits for something that takes no CPU, and its round then
// ends with that message. Outside a search it does nothing.
func (r *Reader) EndTurn() { r.turn.end() }
