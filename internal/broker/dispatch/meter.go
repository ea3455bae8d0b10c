package dispatch

import (
	"context"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
)

// measureTime bounds the reads of a measurement. After it, counts are upper bounds, and ages that have changed are missing.
const measureTime = 400 * time.Millisecond

// movedShown is how long dead letters need attention after they have moved. Nothing tells when a reader of that topic has handled them.
const movedShown = 24 * time.Hour

// Load is a queue in the partitions that this node leads.
type Load struct {
	Queue                        *queues.Queue
	Ready, Leased, Delayed, Dead uint64
	Waiting                      uint64
	// Moved counts the dead letters that have moved to a topic and were not sent back, where one has moved within movedShown.
	Moved     uint64
	Age       time.Duration // of the oldest ready message
	RemovedAt time.Time     // see queue.Counters
	Totals

	// These are true if they hold for any of the partitions.
	Full, NearlyFull, AllLeased, Corrupt bool
	Paused                               bool
}

// Totals count what has happened to a queue while this node led its partitions. The sum of queue.Counters would jump whenever a
// primary moves.
type Totals struct{ Accepted, Failed, Died, Removed uint64 }

func (t *Totals) add(was, now *queue.Counters) {
	rise := func(was, now uint64) uint64 { return now - min(was, now) }
	t.Accepted += rise(was.Accepted, now.Accepted)
	t.Failed += rise(was.Failed, now.Failed)
	t.Died += rise(was.Died, now.Died)
	t.Removed += rise(was.Removed, now.Removed)
}

// Meter measures queues for metrics and problems. It reads the oldest message of a partition only when that has changed. It is
// safe for concurrent use.
type Meter struct {
	service *Service

	mu      sync.Mutex
	at      time.Time // of the last measurement
	sources map[key]*metered
	totals  map[queueID]Totals
}

// queueID includes the time of creation, because the ids of topics recur.
type queueID struct {
	stream, topic, queue uint32
	createdAt            uint64
}

func idOf(q *queues.Queue) queueID { return queueID{q.Stream, q.Topic, q.ID, q.CreatedAt} }

// metered is what the last measurement has found of a source.
type metered struct {
	head     head
	counters queue.Counters
	counting bool // what exceeds the counters has happened under this node
}

// NewMeter returns a meter whose totals begin now.
func (s *Service) NewMeter() *Meter { return &Meter{service: s, at: s.cfg.Clock.Now()} }

// Measure returns the queues of which this node leads a partition.
func (m *Meter) Measure(ctx context.Context) (loads []Load) {
	m.mu.Lock()
	defer m.mu.Unlock()
	cfg := &m.service.cfg
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer cfg.Clock.AfterFunc(measureTime, cancel).Stop()
	waiter := await.NewWaiter(cfg.Clock, cfg.Timeout, cfg.Isolated, nil)
	fetcher := cfg.Fetch.NewFetcher(&waiter)
	waiter.Begin()

	began, sources, totals := cfg.Clock.Now(), map[key]*metered{}, map[queueID]Totals{}
	for source := range m.service.led(cfg.Backend.View()) {
		q := source.Queue
		if len(loads) == 0 || loads[len(loads)-1].Queue != q {
			loads = append(loads, Load{Queue: q, Totals: m.totals[idOf(q)]})
		}
		l, k := &loads[len(loads)-1], key{group: source.Partition.Group, queue: q.ID} // The counters outlast a purge.
		if sources[k] = m.sources[k]; sources[k] == nil {
			sources[k] = &metered{counting: int64(q.CreatedAt) >= m.at.UnixMicro()}
		}
		m.add(ctx, &fetcher, l, source, sources[k])
		totals[idOf(q)] = l.Totals
	}
	m.at, m.sources, m.totals = began, sources, totals
	return loads
}

func (m *Meter) add(ctx context.Context, f *fetch.Fetcher, l *Load, source Source, last *metered) {
	now := m.service.cfg.Clock.Now()
	status, recent, corrupt := m.service.condition(source, now)
	if status.Epoch == 0 {
		return
	}
	d := describe(ctx, f, source, status, &last.head)
	l.Ready, l.Leased, l.Delayed, l.Dead = l.Ready+d.Ready, l.Leased+d.Leased, l.Delayed+d.Delayed, l.Dead+d.Dead
	l.Waiting += d.Waiting
	if now.Sub(time.UnixMilli(int64(d.CopiedAt))) < movedShown {
		l.Moved += d.Copies
	}
	if !d.Oldest.IsZero() {
		l.Age = max(l.Age, now.Sub(d.Oldest))
	}
	if at := time.UnixMilli(int64(d.RemovedAt)); d.Removed > 0 && at.After(l.RemovedAt) {
		l.RemovedAt = at
	}
	l.Corrupt, l.Full = l.Corrupt || corrupt, l.Full || d.IsStopped()
	l.NearlyFull = l.NearlyFull || trackedLimit(d.Tracked()).NearlyReached() || reasonsLimit(d.ReasonBytes).NearlyReached()
	settings := f.View().QueueSettings(source.Queue)
	l.AllLeased, l.Paused = l.AllLeased || d.Leased >= uint64(settings.LeasedMax), settings.Paused
	if last.counting {
		l.Totals.add(&last.counters, &status.Counters)
	}
	last.counters, last.counting = status.Counters, last.counting || recent
}

// condition returns the last status of a source, and whether corruption stops its scans. A node that has just become the
// primary may have a status from long ago.
func (s *Service) condition(source Source, now time.Time) (_ queue.Status, recent, corrupt bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.dispatcherOf(source)
	stats := d.stats()
	recent = d.applied >= stats.Applied || now.Sub(d.dueAt) < keepInterval
	return d.status, recent, d.scanFailure == galgo.CodeCannotReadMessage && d.unscanned(&stats) > 0
}
