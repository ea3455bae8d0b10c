package mirror

import (
	"context"
	"sync"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/sys/clock"
)

const (
	// callTime is how long one call waits for an attempt. Clients give up after 30 s.
	callTime = 20 * time.Second
	// abandonAfter is how long an attempt goes on without a call, so that nothing is promoted long after its command has ended.
	abandonAfter = 5 * time.Second
)

// attempts lets an attempt to promote outlast a call, since reading a large source can take minutes. The next equal call joins
// it. It is safe for concurrent use.
type attempts struct {
	clock clock.Clock
	tasks clock.Tasks

	mu     sync.Mutex
	parked map[string]*attempt // by request
}

type attempt struct {
	cancel  context.CancelFunc
	abandon clock.Timer
	ended   chan struct{}
	result  adminapi.Promotion
	err     error
}

// run ends the attempt if ctx ends during the call.
func (as *attempts) run(ctx context.Context, request string, try func(context.Context) (adminapi.Promotion, error)) (adminapi.Promotion, error) {
	a := as.unpark(request)
	if a == nil {
		detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
		a = &attempt{cancel: cancel, ended: make(chan struct{})}
		as.tasks.Go(as.clock, func() {
			a.result, a.err = try(detached)
			cancel()
			close(a.ended)
		})
	}
	switch {
	case as.clock.Wait(ctx, a.ended, as.clock.Now().Add(callTime)):
		return a.result, a.err
	case ctx.Err() != nil:
		a.cancel()
	default:
		as.park(request, a)
	}
	return adminapi.Promotion{Topics: []string{}, Waits: []string{"the source is still being read"}}, nil
}

func (as *attempts) park(request string, a *attempt) {
	as.mu.Lock()
	defer as.mu.Unlock()
	as.parked[request] = a
	a.abandon = as.clock.AfterFunc(abandonAfter, func() {
		a.cancel()
		as.mu.Lock()
		defer as.mu.Unlock()
		if as.parked[request] == a {
			delete(as.parked, request)
		}
	})
}

func (as *attempts) unpark(request string) *attempt {
	as.mu.Lock()
	defer as.mu.Unlock()
	a := as.parked[request]
	if delete(as.parked, request); a == nil || !a.abandon.Stop() {
		return nil
	}
	return a
}
