package broker

import (
	"runtime"
	"sync"
	"time"

	"galgo/internal/backend"
	"galgo/internal/partition"
)

const (
	// aheadFrom is the least size of an answer, in bytes, behind which the next one is read ahead. A smaller one is read
	// faster than another goroutine is woken.
	aheadFrom = 128 << 10
	// aheadKept is how long such messages wait for their poll. They hold a part of the byte budget.
	aheadKept = time.Second
	// aheadShare is the part of the byte budget above which nothing is read ahead.
	aheadShare = 2
)

// aheadPlaces is for how many connections at a time messages are read ahead. It only helps while a processor is free: on a
// busy machine it costs a tenth, as the messages have left the processor's cache when they are sent.
func aheadPlaces() int64 { return int64(max(runtime.NumCPU()/2, 1)) }

// readAhead reads the next messages for a connection that goes through the files of a partition, while the last answer
// is on its way. It belongs to the goroutine that serves the requests.
type readAhead struct {
	expected pollShape // of the poll that would go on behind the last one

	// Both are nil unless a goroutine was started. That one takes a poll, or nil for none, and ends.
	wanted chan *Messages
	served chan bool
}

type pollShape struct {
	group, first uint64
	count        uint32
	bytes        int
}

var aheadPool = sync.Pool{New: func() any { return new(partition.ReadAhead) }}

// follow is called with the messages of each poll. It reads ahead if the poll was the expected one.
func (a *readAhead) follow(b *Broker, request *backend.PollRequest, m *Messages) {
	shape := pollShape{request.Group, m.First, request.Count, request.Bytes}
	wasExpected := shape == a.expected
	shape.first = m.Last + 1
	a.expected = shape
	charge := 2 * int64(m.Bytes) // larger messages than that are left to their poll
	if !wasExpected || m.Bytes < aheadFrom || !m.plan.OnDisk() {
		return
	}
	ahead := b.takeAhead(charge)
	if ahead == nil {
		return
	}
	if !ahead.Follow(&m.plan, &m.Reply, int(charge)) {
		b.releaseAhead(ahead, charge)
		return
	}
	wanted, served := make(chan *Messages), make(chan bool, 1)
	a.wanted, a.served = wanted, served
	go func() {
		ok := serveAhead(ahead, wanted)
		b.releaseAhead(ahead, charge)
		served <- ok
	}()
}

// takeAhead takes a place, and charge bytes of the budget. It returns nil if either is short.
func (b *Broker) takeAhead(charge int64) *partition.ReadAhead {
	budget := b.budget.Usage()
	if budget.Used+charge > budget.Limit/aheadShare || !b.aheads.TryAcquire(1) {
		return nil
	}
	if !b.budget.TryAcquire(charge) {
		b.aheads.Release(1)
		return nil
	}
	return aheadPool.Get().(*partition.ReadAhead)
}

func (b *Broker) releaseAhead(ahead *partition.ReadAhead, charge int64) {
	ahead.Reset()
	aheadPool.Put(ahead)
	b.budget.Release(charge)
	b.aheads.Release(1)
}

// serveAhead reads, and gives the messages to the poll that wants them.
func serveAhead(ahead *partition.ReadAhead, wanted <-chan *Messages) bool {
	if !ahead.Read() {
		return false
	}
	kept := time.NewTimer(aheadKept)
	defer kept.Stop()
	select {
	case m := <-wanted:
		return m != nil && ahead.Serve(&m.plan, &m.Reply)
	case <-kept.C:
		return false
	}
}

// serve reports whether m has got the messages of its plan. In any case nothing is read or held any more afterwards.
func (a *readAhead) serve(m *Messages) bool {
	wanted, served := a.wanted, a.served
	if wanted == nil {
		return false
	}
	a.wanted, a.served = nil, nil
	select {
	case wanted <- m:
		return <-served
	case <-served:
		return false
	}
}

// drop gives up what was read ahead.
func (a *readAhead) drop() { a.serve(nil) }
