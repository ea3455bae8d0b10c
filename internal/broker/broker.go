package broker

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/clock"
)

// Broker serves the clients of one node, whichever protocol they speak.
type Broker struct {
	options  Options
	clock    clock.Clock
	backend  *keptOffsets
	registry *registry
	budget   *MemoryPool         // bytes of requests, polled messages and long answers
	aheads   *semaphore.Weighted // connections for which messages are read ahead
	slots    *slots
	turns    *turns
	throttle *throttle
	wrong    *wrongPasswords
	detacher *detacher
	events   *events
	limits   *Limits
	counters Counters
	snapshot sync.Mutex // held while diagnostics are packed
	care     care
}

// New returns a broker that answers from a backend. It panics if the options do not validate: they come from
// configuration that was checked.
func New(options Options, backend backend.Backend) *Broker {
	if err := options.Validate(); err != nil {
		panic(fmt.Sprintf("broker: new: %v", err))
	}
	options = options.withDefaults()
	b := &Broker{
		options:  options,
		clock:    options.Clock,
		backend:  &keptOffsets{Backend: backend, clock: options.Clock, writes: map[keptKey][]keptWrite{}},
		registry: newRegistry(),
		aheads:   semaphore.NewWeighted(aheadPlaces()),
		turns:    newTurns(),
		wrong:    newWrongPasswords(options.Clock),
		events:   newEvents(options.Logger, options.Clock),
		limits:   newLimits(options.Logger, options.Clock),
	}
	b.budget = b.limits.NewMemoryPool("memory_budget", options.ByteBudget)
	b.slots = newSlots(options.Connections, b.limits)
	b.throttle = newThrottle(options.LoginsUnslowed, b.clock, b.limits)
	b.limits.Watch(b.sampleLimits)
	options.Hasher.Observe(hasherObserver{b.limits})
	b.detacher = &detacher{propose: backend.Metadata, clock: b.clock, log: options.Logger, wake: await.NewSignal()}
	return b
}

// Version is what clients are told of the server.
func (b *Broker) Version() string { return b.options.Version }

// ReplyTimeout is how long a request may wait for the node before the client is told that its outcome is open.
func (b *Broker) ReplyTimeout() time.Duration { return b.options.ReplyTimeout }

// Counters are what happened since the start.
func (b *Broker) Counters() *Counters { return &b.counters }

// CommitOp is how far the log of the metadata is committed, as clients of some protocols are told.
func (b *Broker) CommitOp() uint64 { return b.backend.CommitOp() }

// AppliedOp is the op of the metadata that this node shows.
func (b *Broker) AppliedOp() uint64 { return b.backend.View().Op() }

// Open is how many connections are open.
func (b *Broker) Open() int { return b.registry.size() }

// Connections is how many may be open at a time.
func (b *Broker) Connections() int { return b.options.Connections }

// care is what runs while anybody serves clients: it reports lost sessions to the node, and looks for members
// of consumer groups that have fallen silent.
type care struct {
	mu      sync.Mutex
	servers int
	stop    context.CancelFunc
	running await.Tasks
}

// Serve has the broker look after sessions until done is called, by each of several servers. The last call waits
// until the node knows of the sessions whose connections are closed, for at most StopGrace.
func (b *Broker) Serve() (done func()) {
	c := &b.care
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.servers++; c.servers == 1 {
		ctx, cancel := context.WithCancel(context.Background())
		c.stop = cancel
		b.detacher.reset()
		c.running.Go(b.clock, b.detacher.run)
		c.running.Go(b.clock, func() { b.watch(ctx) })
	}
	return b.served
}

func (b *Broker) served() {
	c := &b.care
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.servers--; c.servers == 0 {
		c.stop()
		b.detacher.stop(b.options.StopGrace)
		c.running.Wait(b.clock)
	}
}
