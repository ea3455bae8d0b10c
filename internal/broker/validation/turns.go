package validation

import (
	"context"

	"golang.org/x/sync/semaphore"

	"galgo/internal/broker/limits"
)

// turns limits how many batches are checked at a time, and so the CPUs and the memory that this takes. One user gets half.
type turns struct {
	all   *semaphore.Weighted
	users *limits.PerUser
	wait  func(resource string) (done func())
}

func newTurns(perUser int, l *limits.Registry) *turns {
	return &turns{semaphore.NewWeighted(2 * int64(perUser)), limits.NewPerUser(int64(perUser)), l.Wait}
}

// take reports whether the turn has come before ctx has ended.
func (t *turns) take(ctx context.Context, user uint32) bool {
	own := t.users.Of(user)
	if !t.acquire(ctx, own) {
		return false
	}
	if !t.acquire(ctx, t.all) {
		own.Release(1)
		return false
	}
	return true
}

func (t *turns) acquire(ctx context.Context, s *semaphore.Weighted) bool {
	if s.TryAcquire(1) {
		return true
	}
	defer t.wait("schema_validation")()
	ctx, cancel := context.WithTimeout(ctx, waitMax)
	defer cancel()
	return s.Acquire(ctx, 1) == nil
}

func (t *turns) release(user uint32) {
	t.all.Release(1)
	t.users.Of(user).Release(1)
}
