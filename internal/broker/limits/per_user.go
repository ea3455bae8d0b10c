package limits

import (
	"sync"

	"golang.org/x/sync/semaphore"
)

// PerUser gives each user a semaphore, so that one user cannot take all of a shared resource. User ids are small and
// reused, which bounds its memory. It is safe for concurrent use.
type PerUser struct {
	slots int64
	users sync.Map // user id -> *semaphore.Weighted
}

// NewPerUser gives each user this many slots, and at least one.
func NewPerUser(slots int64) *PerUser { return &PerUser{slots: max(slots, 1)} }

// Of returns the semaphore of a user.
func (p *PerUser) Of(user uint32) *semaphore.Weighted {
	own, ok := p.users.Load(user)
	if !ok {
		own, _ = p.users.LoadOrStore(user, semaphore.NewWeighted(p.slots))
	}
	return own.(*semaphore.Weighted)
}
