package kafka

import (
	"cmp"
	"sync"
	"sync/atomic"

	"galgo/internal/metadata/policy"
)

// togetherMax is how many items of one request may wait for their commits at a time.
const togetherMax = 128

// together returns the results of the items of a request. Each item waits for a sync, so they run at the same time and share
// those. They must not depend on each other's order.
//
// A quota of mutations refuses an item by what the earlier ones have used, so with one they run in turn. So do the
// items of an item, which would multiply the limit.
func together[Item, Result any](r *request, items []Item, run func(*request, Item) Result) []Result {
	if len(items) < 2 || r.isFork || r.quotas.meter.InUse(policy.Mutations) {
		return mapped(items, func(item Item) Result { return run(r, item) })
	}
	results, forks := make([]Result, len(items)), make([]request, min(len(items), togetherMax))
	var running sync.WaitGroup
	var taken atomic.Int64
	for i := range forks {
		fork := &forks[i]
		*fork = request{
			ctx: r.ctx, server: r.server, link: r.link, conn: r.conn.Fork(r.conn.Protocol), who: r.who, session: r.session, clientID: r.clientID,
			api: r.api, version: r.version, refreshed: r.refreshed, fresh: r.fresh, isFork: true, quotas: requestQuotas{meter: r.quotas.meter, client: r.quotas.client},
		}
		running.Go(func() {
			for n := int(taken.Add(1)); n <= len(items); n = int(taken.Add(1)) {
				results[n-1] = run(fork, items[n-1])
			}
		})
	}
	running.Wait()
	for i := range forks {
		r.outcome = cmp.Or(r.outcome, forks[i].outcome)
	}
	return results
}

// namedItem is an item of a request, and whether others have its key.
type namedItem[T any] struct {
	item       T
	isRepeated bool
}

// distinctItems lists what distinct yields.
func distinctItems[T any, K comparable](list []T, key func(T) K) (all []namedItem[T]) {
	for item, isRepeated := range distinct(list, key) {
		all = append(all, namedItem[T]{item, isRepeated})
	}
	return all
}
