package limits

import (
	"sync"

	"golang.org/x/sync/semaphore"
)

// PerUser gives each user a semaphore, so that one user cannot take all of a shared resource. User ids are small and
// reused, which bounds its memory. It is safe for concurrent use.
type PerUser struct {
	Slots int64 // of each user

	users sync.Map // user id -> *semaphore.Weighted
}

// Of returns the semaphore of a user.
func (p *PerUser) Of(user uint32) *semaphore.Weighted {
	own, _ := p.users.LoadOrStore(user, semaphore.NewWeighted(p.Slots))
	return own.(*semaphore.Weighted)
}
