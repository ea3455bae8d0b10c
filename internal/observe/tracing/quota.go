package tracing

import (
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker"
)

// tracesPerSecond is the default rate limit on new traces. A span costs a notable fraction of a
// small produce request, and a server may handle 100,000 of those a second. A collector endpoint
// that a platform has set must neither slow the server nor flood the collector.
const tracesPerSecond = 200

// quota rate-limits new traces. Each kind of request has one limit for successes and one for
// errors, so that rare requests are always traced.
type quota [broker.Kinds]struct{ succeeded, failed window }

func (q *quota) admits(r *broker.Served) bool {
	if r.Code == galgo.CodeOK {
		return q[r.Kind].succeeded.admits(r.Begun)
	}
	return q[r.Kind].failed.admits(r.Begun)
}

type window struct {
	mu   sync.Mutex
	ends time.Time
	used int
}

func (w *window) admits(begun time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !begun.Before(w.ends) {
		w.ends, w.used = begun.Add(time.Second), 0
	}
	w.used++
	return w.used <= tracesPerSecond
}
