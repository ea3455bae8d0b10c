package fetch

import (
	"context"
	"sync"
	"time"

	"galgo/internal/backend"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

const (
	// ReadAheadMin is the smallest response, in bytes, after which the next one is read ahead. A smaller one is read
	// faster than another goroutine wakes up.
	ReadAheadMin = 128 << 10
	// readAheadTTL is how long messages that were read ahead keep their memory if no poll takes them.
	readAheadTTL = time.Second
)

// readAhead reads the next messages of a consumer that reads sequentially from disk, while the last response is being sent.
type readAhead struct {
	expected pollKey    // the poll that would continue the last one
	pending  *prefetch  // may be nil
	logs     *LogsAhead // may be nil
}

type pollKey struct {
	group, first uint64
	count        uint32
	bytes        int
}

// prefetch is one read in the background.
type prefetch struct {
	service *Service
	charge  int64
	read    chan struct{} // closed when the read has ended
	expiry  clock.Timer   // set before read is closed, if the read succeeded

	mu    sync.Mutex
	ahead *partition.ReadAhead // nil once it is released
}

var freeAheads = sync.Pool{New: func() any { return new(partition.ReadAhead) }}

// DropReadAhead frees the messages that were read ahead. Call it when the connection closes or waits for memory.
func (f *Fetcher) DropReadAhead() {
	f.ahead.serve(nil)
	f.ahead.logs.Drop()
}

// follow is called with the result of each poll. It reads ahead if the poll has continued the previous one.
func (a *readAhead) follow(s *Service, request *backend.PollRequest, m *Messages) {
	key := pollKey{request.Group, m.First, request.Count, request.Bytes}
	sequential := key == a.expected
	key.first = m.Last + 1
	a.expected = key
	if !sequential || m.Bytes < ReadAheadMin || !m.plan.OnDisk() {
		return
	}
	p := s.newPrefetch(2 * int64(m.Bytes)) // If the next messages are larger than that, their poll reads them.
	if p == nil {
		return
	}
	if !p.ahead.Follow(&m.plan, &m.Reply, int(p.charge)) {
		p.finish(nil)
		return
	}
	a.pending = p
	s.cfg.Clock.Go(p.run)
}

// serve gives the prefetched messages to m, which may be nil, if they match its plan, and reports whether it did.
// Either way the prefetch is released.
func (a *readAhead) serve(m *Messages) bool {
	p := a.pending
	if p == nil {
		return m != nil && a.logs.serve(m)
	}
	a.pending = nil
	p.service.cfg.Clock.Wait(context.Background(), p.read, time.Time{})
	if p.expiry != nil {
		p.expiry.Stop()
	}
	return p.finish(m)
}

// beginReadAhead reserves memory, unless too many connections read ahead, or more than half of the memory would be in use.
func (s *Service) beginReadAhead(charge int64) bool {
	memory := s.cfg.Memory.Usage()
	if memory.Used+charge > memory.Limit/2 || !s.readAheads.TryAcquire(1) {
		return false
	}
	if !s.cfg.Memory.TryAcquire(charge) {
		s.readAheads.Release(1)
		return false
	}
	return true
}

func (s *Service) endReadAhead(charge int64) {
	s.cfg.Memory.Release(charge)
	s.readAheads.Release(1)
}

// newPrefetch returns nil if beginReadAhead refuses.
func (s *Service) newPrefetch(charge int64) *prefetch {
	if !s.beginReadAhead(charge) {
		return nil
	}
	return &prefetch{service: s, charge: charge, read: make(chan struct{}), ahead: freeAheads.Get().(*partition.ReadAhead)}
}

func (p *prefetch) run() {
	defer close(p.read)
	if !p.ahead.Read() {
		p.finish(nil)
		return
	}
	p.expiry = p.service.cfg.Clock.AfterFunc(readAheadTTL, func() { p.finish(nil) })
}

// finish gives the messages to m if they match its plan, and releases the prefetch. Only the first call has an effect.
func (p *prefetch) finish(m *Messages) (served bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ahead == nil {
		return false
	}
	served = m != nil && p.ahead.Serve(&m.plan, &m.Reply)
	p.ahead.Reset()
	freeAheads.Put(p.ahead)
	p.ahead = nil
	p.service.endReadAhead(p.charge)
	return served
}
