package broker

import (
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

// Usage is how much of a limited thing is taken.
type Usage struct {
	Used, Limit int64
	Waits       uint64 // how often somebody has waited for it since the start
}

// Usage tells of the places for connections, and of the bytes of the budget.
func (b *Broker) Usage() (places, budget Usage) { return b.slots.usage(), b.budget.Usage() }

// sampleLimits returns the limit of connections, and those of the metadata and the partitions.
func (b *Broker) sampleLimits() []Limit {
	places := b.slots.usage()
	limits := append(b.metadataLimits(), b.partitionLimits()...)
	return append(limits, Limit{Name: LimitConnections, Used: uint64(places.Used), Max: uint64(places.Limit)})
}

// allowance is a weighted semaphore that can tell its usage.
type allowance struct {
	free  *semaphore.Weighted
	limit int64
	used  atomic.Int64
}

func newAllowance(limit int64) *allowance {
	return &allowance{free: semaphore.NewWeighted(limit), limit: limit}
}

func (a *allowance) usage() Usage { return Usage{Used: a.used.Load(), Limit: a.limit} }

func (a *allowance) TryAcquire(n int64) bool {
	ok := a.free.TryAcquire(n)
	if ok {
		a.used.Add(n)
	}
	return ok
}

func (a *allowance) Release(n int64) {
	a.used.Add(-n)
	a.free.Release(n)
}
