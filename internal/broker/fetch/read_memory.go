package fetch

import (
	"context"

	"galgo/internal/broker/limits"
	"galgo/internal/partition"
)

// loading is the memory into which one read is loading a file. A read loads whole batches to verify them, however few of their
// messages it wants, so the reservation for its response does not cover that. It implements segment.LoadLimiter.
type loading struct {
	pool *limits.MemoryPool
	held int64
}

// read runs the plan, and loads its files within a pool. If that is nil, they have no limit.
func (m *Messages) read(pool *limits.MemoryPool) (suspect *partition.Position, _ error) {
	if pool != nil {
		m.loading.pool, m.Limiter = pool, &m.loading
		defer func() {
			m.loading.release()
			m.Limiter = nil
		}()
	}
	return m.plan.ReadOrSuspect(&m.Reply)
}

// WaitToLoad first releases the memory of the last load, because two reads that hold some could wait for each other. Holders
// never wait for a client or another node, so nothing cancels the wait.
//
// A read whose load has filled the pool goes on without a wait instead. Otherwise many reads could wait that each keep such a batch.
func (l *loading) WaitToLoad(bytes int) {
	if l.held >= l.pool.Size() {
		more := max(int64(bytes)-l.held, 0)
		l.pool.Adjust(more)
		l.held += more
		return
	}
	l.release()
	l.held = int64(bytes)
	_ = l.pool.Acquire(context.Background(), l.held)
}

func (l *loading) release() {
	l.pool.Release(l.held)
	l.held = 0
}
