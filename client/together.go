package client

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// together calls do for all items at the same time, so that their requests share round trips and syncs. It returns the first
// error by their order. After an outage it starts no further call, since each would wait as long.
func together[T any](items []T, do func(T) error) error {
	if len(items) == 1 {
		return do(items[0])
	}
	errs := make([]error, len(items))
	var running sync.WaitGroup
	var taken atomic.Int64
	for range min(len(items), inFlightDefault) {
		running.Go(func() {
			for n := int(taken.Add(1)); n <= len(items); n = int(taken.Add(1)) {
				errs[n-1] = do(items[n-1])
				if isOutage(errs[n-1]) {
					taken.Add(int64(len(items)))
				}
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}
