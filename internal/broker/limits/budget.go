package limits

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A request holds the memory of one part while it waits for that of the next. So each keeps a fraction of the budget, whatever
// the others have taken.
const (
	poolFloorFraction = 4
	partFloorFraction = 16
)

// budget is the memory that a pool shares with its parts, and with what is set aside.
type budget struct {
	size    int64
	used    atomic.Int64 // the sum of MemoryPool.used
	waiters atomic.Int64 // of all pools

	mu      sync.Mutex // orders the changes of members
	members atomic.Pointer[budgetMembers]
}

// budgetMembers is replaced, and never changed.
type budgetMembers struct {
	pools []*MemoryPool
	aside []func() int64
}

func newBudget(size int64) *budget {
	b := &budget{size: size}
	b.members.Store(new(budgetMembers))
	return b
}

func (b *budget) join(more budgetMembers) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old := b.members.Load()
	b.members.Store(&budgetMembers{slices.Concat(old.pools, more.pools), slices.Concat(old.aside, more.aside)})
}

func (b *budget) taken() int64 {
	taken := b.used.Load()
	for _, bytes := range b.members.Load().aside {
		taken += bytes()
	}
	return taken
}

// offer lets the waiters of the other pools have what one has released. No lock may be held.
func (b *budget) offer(from *MemoryPool) {
	if b.waiters.Load() == 0 {
		return
	}
	for _, p := range b.members.Load().pools {
		if p != from {
			p.mu.Lock()
			p.dispatch()
			p.mu.Unlock()
		}
	}
}

// victimsBeside returns the stalled transfers that must make way in the other pools. No lock may be held.
func (b *budget) victimsBeside(waiting *MemoryPool, now time.Time) (victims []*Transfer) {
	for _, p := range b.members.Load().pools {
		if p != waiting {
			p.mu.Lock()
			victims = append(victims, p.chooseVictims(now)...)
			p.mu.Unlock()
		}
	}
	return victims
}

// NewPart returns a pool that takes up to size bytes of the same budget, and has waiters of its own. A holder of one may wait
// for the other, if all do so in the same order.
func (p *MemoryPool) NewPart(name string, size int64) *MemoryPool {
	return p.limits.newPool(p.budget, name, size, p.budget.size/partFloorFraction)
}

// SetAside counts memory towards the budget whose owner cannot wait for it, and has a limit of its own. Each reservation calls bytes, so that
// must only load a few atomic values.
func (p *MemoryPool) SetAside(bytes func() int64) {
	p.budget.join(budgetMembers{aside: []func() int64{bytes}})
}

// BudgetUsage is Usage for the whole budget. Its waits are those of this pool.
func (p *MemoryPool) BudgetUsage() Usage {
	return Usage{p.budget.taken(), p.budget.size, p.Usage().Waits}
}

// room returns the size that the rest of the budget leaves to the pool. It is called with the lock held.
func (p *MemoryPool) room() int64 {
	return min(p.size, max(p.floor, p.budget.size-p.budget.taken()+p.used))
}
