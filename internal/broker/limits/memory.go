package limits

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// A reservation must leave up to 1/headroomFraction of the pool free.
	headroomFraction = 8
	// ResponseMin is the size to which a response may be cut when memory is short.
	ResponseMin = 256 << 10
	// pressureInterval is how often a pool that has waiters looks for stalled transfers.
	pressureInterval = 50 * time.Millisecond
	// A waiter that does not fit blocks those behind it, so that it is not starved. If no memory
	// has been released for drainTimeout, blocking does not help, and the others may pass it for
	// bypassTime.
	drainTimeout = 250 * time.Millisecond
	bypassTime   = time.Second
)

// MemoryPool bounds the bytes that the requests and responses of all clients hold. It shrinks by what its parts hold (see
// NewPart), and they do by what it holds. Four rules keep one client from delaying the others:
//
//   - A reservation leaves as much free as it takes, up to an eighth of the pool. So large ones never shut out small ones.
//   - Waiters are served by fair queueing, so a small one does not wait behind many large ones.
//   - Responses get shorter as the pool fills up: see AcquireResponse.
//   - While anybody waits, clients that hold much memory and have stopped sending or reading are disconnected: see Transfer.
type MemoryPool struct {
	name   string
	size   int64
	floor  int64 // see room
	budget *budget
	limits *Registry

	mu        sync.Mutex
	used      int64
	waits     uint64
	waiters   []*memoryWaiter // by finish
	served    int64           // the virtual time of fair queueing: the bytes that each waiter has been entitled to so far
	transfers map[*Transfer]struct{}

	// These fields have a meaning only while there are waiters.
	watching    bool // a call of relieve is scheduled
	lowestUsed  int64
	lowestAt    time.Time
	bypassUntil time.Time
}

type memoryWaiter struct {
	least, most int64
	finish      int64 // the virtual finish time
	granted     int64
	ready       chan struct{} // closed when granted is set
}

// NewMemoryPool returns a pool with a budget of its own, of size bytes. Its waits and disconnections are reported under the name.
func (l *Registry) NewMemoryPool(name string, size int64) *MemoryPool {
	return l.newPool(newBudget(size), name, size, size/poolFloorFraction)
}

func (l *Registry) newPool(b *budget, name string, size, floor int64) *MemoryPool {
	p := &MemoryPool{name: name, size: size, floor: floor, budget: b, limits: l, transfers: map[*Transfer]struct{}{}}
	b.join(budgetMembers{pools: []*MemoryPool{p}})
	return p
}

// Size returns the capacity of the pool in bytes.
func (p *MemoryPool) Size() int64 { return p.size }

// Usage returns how much of the pool is in use.
func (p *MemoryPool) Usage() Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Usage{p.used, p.size, p.waits}
}

// TryAcquire takes n bytes if they are free and nobody waits.
func (p *MemoryPool) TryAcquire(n int64) bool {
	p.mu.Lock()
	ok := n == 0 || len(p.waiters) == 0 && p.fits(n)
	if ok {
		p.add(n)
	}
	p.mu.Unlock()
	return ok
}

func (p *MemoryPool) tryAcquire(least, most int64) (granted int64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if most > 0 && (len(p.waiters) > 0 || !p.fits(least)) {
		return 0, false
	}
	return p.take(least, most), true
}

// Acquire waits for n bytes. If they exceed the size of the pool, it waits until that is empty. It fails only when the context ends.
func (p *MemoryPool) Acquire(ctx context.Context, n int64) error {
	_, err := p.AcquireRange(ctx, n, n)
	return err
}

// AcquireRange waits until it can take the minimum (least), and takes up to the maximum (most) if the pool has memory
// to spare.
func (p *MemoryPool) AcquireRange(ctx context.Context, least, most int64) (granted int64, err error) {
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	granted, ok := p.tryAcquire(least, most)
	if ok {
		return granted, nil
	}
	w := &memoryWaiter{least: least, most: most, ready: make(chan struct{})}
	p.budget.waiters.Add(1) // before enqueue looks at the budget, so that no release in another part goes unnoticed
	defer p.budget.waiters.Add(-1)
	if !p.enqueue(w) {
		return w.granted, nil
	}
	defer p.limits.Wait(p.name)()
	if p.limits.clock.Wait(ctx, w.ready, time.Time{}) {
		return w.granted, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiters = slices.DeleteFunc(p.waiters, func(other *memoryWaiter) bool { return other == w })
	p.add(-w.granted) // It may have been granted at the same moment.
	p.dispatch()
	return 0, ctx.Err()
}

// enqueue puts a waiter into the queue and reports whether it has to wait.
func (p *MemoryPool) enqueue(w *memoryWaiter) (waits bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w.finish = p.served + w.least
	at := len(p.waiters)
	for at > 0 && p.waiters[at-1].finish > w.finish {
		at--
	}
	p.waiters = slices.Insert(p.waiters, at, w)
	p.dispatch()
	select {
	case <-w.ready:
		return false
	default:
	}
	p.waits++
	if !p.watching {
		p.watching, p.lowestUsed, p.lowestAt = true, p.used, p.limits.clock.Now()
		p.limits.clock.AfterFunc(pressureInterval, p.relieve)
	}
	return true
}

// Release gives n bytes back.
func (p *MemoryPool) Release(n int64) { p.Adjust(-n) }

// Adjust corrects a reservation by n bytes without waiting. Memory that is allocated already is counted even if it
// exceeds the pool's size, so that others wait instead of allocating still more.
func (p *MemoryPool) Adjust(n int64) {
	if n == 0 {
		return
	}
	if n < 0 {
		defer p.budget.offer(p)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.add(n)
	if p.used < 0 {
		panic("limits: bug: more memory was released than was acquired")
	}
	p.dispatch()
}

func (p *MemoryPool) add(n int64) {
	p.used += n
	p.budget.used.Add(n)
}

// needed is how much of the room of a pool must be free for a reservation of n bytes.
func needed(n, room int64) int64 { return min(n+min(n, room/headroomFraction), room) }

func (p *MemoryPool) fits(n int64) bool {
	room := p.room()
	return p.used+needed(n, room) <= room
}

// spare returns how much one response may take beyond its minimum: half of what is free below five eighths of the pool.
// So any number of unread responses leave the rest of the pool to requests and to responses of the minimum size.
func (p *MemoryPool) spare() int64 { return (p.room()/8*5 - p.used) / 2 }

func (p *MemoryPool) take(least, most int64) int64 {
	n := least
	if most > least {
		n = max(least, min(most, p.spare()))
	}
	p.add(n)
	return n
}

// dispatch grants memory to the waiters that fit. It is called with the lock held.
func (p *MemoryPool) dispatch() {
	if len(p.waiters) == 0 {
		return
	}
	bypass := p.limits.clock.Now().Before(p.bypassUntil)
	for i := 0; i < len(p.waiters); {
		w := p.waiters[i]
		switch {
		case p.fits(w.least):
			w.granted = p.take(w.least, w.most)
			p.served += w.least/int64(len(p.waiters)) + 1
			p.waiters = slices.Delete(p.waiters, i, i+1)
			close(w.ready)
		case bypass:
			i++
		default:
			return
		}
	}
}

// relieve runs periodically while there are waiters. It lets them bypass a blocked waiter, and
// aborts stalled transfers, at last also in the other parts of the budget.
func (p *MemoryPool) relieve() {
	p.mu.Lock()
	if len(p.waiters) == 0 {
		p.watching, p.bypassUntil = false, time.Time{}
		p.mu.Unlock()
		return
	}
	now, stuck := p.limits.clock.Now(), false
	switch {
	case p.used < p.lowestUsed || now.Before(p.bypassUntil):
		p.lowestUsed, p.lowestAt = p.used, now
	case now.Sub(p.lowestAt) >= drainTimeout:
		p.bypassUntil, stuck = now.Add(bypassTime), p.room() < p.size
	}
	p.dispatch() // What is set aside shrinks without a release.
	victims := p.chooseVictims(now)
	p.limits.clock.AfterFunc(pressureInterval, p.relieve)
	p.mu.Unlock()
	if stuck {
		victims = append(victims, p.budget.victimsBeside(p, now)...)
	}
	for _, t := range victims {
		t.abortIfStalled(now)
	}
}

// AcquireResponse takes memory for a response that can be shortened, such as polled messages. expected is its likely
// size, and least the size of its shortest form. The response may use up to capacity bytes, which is less than expected
// when memory is short; the caller adjusts the charge once it knows the size. beforeWait is called if the call has to
// wait. It fails only when ctx ends.
func (p *MemoryPool) AcquireResponse(ctx context.Context, least, expected int64, beforeWait func()) (charge, capacity int64, ok bool) {
	charge, capacity, ok = p.TryAcquireResponse(least, expected)
	if ok {
		return charge, capacity, true
	}
	beforeWait()
	least, expected = p.responseRange(least, expected)
	charge, err := p.AcquireRange(ctx, least, expected)
	if err != nil {
		return 0, 0, false
	}
	return charge, p.responseCapacity(charge), true
}

// TryAcquireResponse is AcquireResponse, but fails where that would wait.
func (p *MemoryPool) TryAcquireResponse(least, expected int64) (charge, capacity int64, ok bool) {
	charge, ok = p.tryAcquire(p.responseRange(least, expected))
	if !ok {
		return 0, 0, false
	}
	return charge, p.responseCapacity(charge), true
}

func (p *MemoryPool) responseRange(least, expected int64) (from, to int64) {
	to = min(expected, p.size)
	return min(max(least, ResponseMin), to), to
}

func (p *MemoryPool) responseCapacity(charge int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(charge, p.spare(), ResponseMin)
}

// Extend takes up to n more bytes for a response that holds some, without waiting, and returns how many it took. Like
// AcquireResponse, it always lets a response grow to ResponseMin.
func (p *MemoryPool) Extend(held, n int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.take(min(max(ResponseMin-held, 0), n), n)
}
