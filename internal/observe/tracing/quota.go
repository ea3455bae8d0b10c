package tracing

import (
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker"
)

// tracesPerSecond is the quota. A span costs a notable share of a small send, and a server may answer a hundred thousand of
// those a second: a collector's address that a platform has set must neither slow the server nor flood the collector.
const tracesPerSecond = 200

// quota bounds new traces. Each kind of request has its own, and another for its errors, so that rare requests are all traced.
type quota [broker.Kinds]struct{ answered, refused window }

func (q *quota) admits(r *broker.Served) bool {
	if r.Code == galgo.CodeOK {
		return q[r.Kind].answered.admits(r.Begun)
	}
	return q[r.Kind].refused.admits(r.Begun)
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
