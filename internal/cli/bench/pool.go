package bench

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// pool is a group of workers whose results are reported together: the producers or the consumers.
type pool struct {
	name    string
	workers []worker
	took    time.Duration
}

func (b *Bench) newPool(name string, workers int) *pool {
	s := &pool{name: name, workers: make([]worker, workers)}
	for i := range s.workers {
		s.workers[i].completed = &b.completed
	}
	return s
}

// run runs all workers at once, until all have ended or one fails.
func (s *pool) run(ctx context.Context, work func(ctx context.Context, i int, w *worker) error) error {
	g, ctx := errgroup.WithContext(ctx)
	start := time.Now()
	for i := range s.workers {
		g.Go(func() error { return work(ctx, i, &s.workers[i]) })
	}
	err := g.Wait()
	s.took = time.Since(start)
	return err
}

// worker holds the measurements of one goroutine. Only that goroutine writes to it.
type worker struct {
	latency   histogram
	messages  uint64
	completed *atomic.Uint64 // shared by all workers; nil: not counted
	_         [64]byte       // keeps the next worker's counts off this cache line
}

func (w *worker) record(start time.Time, messages uint64) {
	w.latency.add(time.Since(start))
	w.messages += messages
	if w.completed != nil {
		w.completed.Add(messages)
	}
}

// Result is the result of the producers, or of the consumers.
type Result struct {
	Name      string  `json:"name"`
	Messages  uint64  `json:"messages"`
	Batches   uint64  `json:"batches"`
	Seconds   float64 `json:"seconds"`
	PerSecond float64 `json:"messages_per_second"`
	MBps      float64 `json:"megabytes_per_second"`
	Latencies
}

// Latencies are per batch, in ms.
type Latencies struct {
	Mean float64 `json:"mean_ms"`
	P50  float64 `json:"p50_ms"`
	P90  float64 `json:"p90_ms"`
	P99  float64 `json:"p99_ms"`
	P999 float64 `json:"p999_ms"`
	Max  float64 `json:"max_ms"`
}

func (s *pool) summary(size int) Result {
	var h histogram
	r := Result{Name: s.name, Seconds: s.took.Seconds()}
	for i := range s.workers {
		h.merge(&s.workers[i].latency)
		r.Messages += s.workers[i].messages
	}
	r.Batches = h.count
	r.PerSecond = float64(r.Messages) / r.Seconds
	r.MBps = r.PerSecond * float64(size) / 1e6
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	r.Latencies = Latencies{
		ms(h.mean()), ms(h.quantile(0.5)), ms(h.quantile(0.9)), ms(h.quantile(0.99)), ms(h.quantile(0.999)), ms(h.max),
	}
	return r
}
