package fetch

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"galgo/internal/sys/clock"
)

// A scan sends its client next to nothing, so no network slows it down. The quota for consumers does not fit: most users have
// none, and one search would stop the consumers of the others for minutes.
const (
	scanRate     = 256 << 20       // bytes per second and user
	scanCredit   = 2 * time.Second // of that rate, which a user can save up
	scanCostMin  = 256 << 10       // of a read, which checks a whole batch however little it returns
	scanDelayMax = 5 * time.Second // One very long scan must not make the next requests time out.
	scansMax     = 4               // of a user at a time
)

// scanner is a user's account of scans.
type scanner struct {
	running *semaphore.Weighted

	mu   sync.Mutex
	paid time.Time // when the scans so far are paid for
}

// charge returns how long the next scan has to wait.
func (s *scanner) charge(bytes int64, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	debt := max(s.paid.Sub(now), 0) + time.Duration(float64(bytes)/scanRate*float64(time.Second))
	debt = min(debt, scanCredit+scanDelayMax)
	s.paid = now.Add(debt)
	return debt - scanCredit
}

func (s *Service) scannerOf(user uint32) *scanner {
	found, ok := s.scanners.Load(user)
	if !ok {
		found, _ = s.scanners.LoadOrStore(user, &scanner{running: semaphore.NewWeighted(scansMax)})
	}
	return found.(*scanner)
}

// Metered is Paced for counts that have an upper bound to fall back on. It never waits: while the user may not scan, they
// read nothing.
func (f *Fetcher) Metered(user uint32, counts func()) {
	s, clock := f.service.scannerOf(user), f.service.cfg.Clock
	f.scanned, f.payer = 0, s
	counts()
	f.payer = nil
	s.charge(f.scanned, clock.Now())
}

// hasCredit charges what a call of Metered has read so far, so that concurrent ones share the user's credit.
func (f *Fetcher) hasCredit(now time.Time) bool {
	if f.payer == nil {
		return true
	}
	delay := f.payer.charge(f.scanned, now)
	f.scanned = 0
	return delay <= 0
}

// Paced calls scans when the user may scan again or ctx has ended, and charges the user for what it reads.
func (f *Fetcher) Paced(ctx context.Context, user uint32, scans func()) {
	s, cfg := f.service.scannerOf(user), &f.service.cfg
	f.waiter.Flush()
	if f.cold.pacer == nil {
		f.beginScans(ctx, s)
		defer f.endScans()
	}
	if delay := s.charge(0, cfg.Clock.Now()); delay > 0 {
		done := cfg.Limits.Wait("scans")
		clock.Sleep(ctx, cfg.Clock, delay)
		done()
	}
	f.scanned = 0
	scans()
	s.charge(f.scanned, cfg.Clock.Now())
}

// beginScans waits for a place among the scans of a user, unless the fetcher has one.
func (f *Fetcher) beginScans(ctx context.Context, s *scanner) {
	if s != nil && f.cold.pacer == nil && s.running.Acquire(ctx, 1) == nil {
		f.cold.pacer = s
	}
}

// endScans gives up the fetcher's place among the scans of a user, and returns the account of that user, or nil.
func (f *Fetcher) endScans() (s *scanner) {
	if s, f.cold.pacer = f.cold.pacer, nil; s != nil {
		s.running.Release(1)
	}
	return s
}
