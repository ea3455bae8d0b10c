package broker

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/audit"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/limits"
	"galgo/internal/broker/quota"
	"galgo/internal/broker/schemas"
	"galgo/internal/broker/spool"
	"galgo/internal/broker/transactions"
	"galgo/internal/broker/validation"
	"galgo/internal/message/compression"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// Broker serves the clients of one node, whichever protocol they speak. It is safe for concurrent use.
type Broker struct {
	compression *compression.Pool
	options     Options
	clock       clock.Clock
	backend     backend.Backend

	limits *limits.Registry
	budget *limits.MemoryPool // is charged for requests, polled messages and long responses
	slots  *limits.Slots
	spool  *spool.Spool
	quotas *quota.Meter
	audit  *audit.Log
	authn  *authn.Service
	fetch  *fetch.Service
	groups *groups.Service

	transactions *transactions.Service
	dispatch     *dispatch.Service
	queueMeter   *dispatch.Meter
	schemas      *schemas.Service
	validation   *validation.Checker
	schemaRules  schemaRulesCache

	registry    *registry
	roundRobin  *roundRobin
	detacher    *detacher
	sharedLogin clock.Signal // wakes the sessionReporter
	warnings    warningLog
	counters    Counters
	rates       rateSamples
	gathers     chan struct{} // see gathersMax
	problems    ProblemFinder // may be nil
	maintenance maintenance
	snapshot    sync.Mutex // held while diagnostics are packed
	lateTopics  sync.Map   // has the stream and the id of each topic for which holdLateBatch works

	beforeUserDeletion atomic.Pointer[func()]
}

// New returns a broker on top of a backend. It panics if the options are invalid, since the configuration has been
// validated before.
func New(o Options, node backend.Backend) *Broker {
	if err := o.Validate(); err != nil {
		panic(fmt.Sprintf("broker: new: %v", err))
	}
	o = o.withDefaults()
	b := &Broker{
		options: o, clock: o.Clock, backend: node,
		limits:      limits.New(o.Logger, o.Clock),
		registry:    newRegistry(),
		roundRobin:  newRoundRobin(),
		sharedLogin: clock.NewSignal(),
		gathers:     newTurns(gathersMax),
		detacher:    &detacher{propose: node.Metadata, clock: o.Clock, log: o.Logger, wake: clock.NewSignal()},
		warnings:    warningLog{log: o.Logger, clock: o.Clock},
	}
	b.audit = audit.New(audit.Config{Logger: o.Logger, Clock: o.Clock, View: node.View, Propose: node.Metadata, Node: sync.OnceValue(func() string { return nodeName(node) }), Warn: b.Warn})
	b.budget = b.limits.NewMemoryPool("memory_budget", o.ByteBudget)
	b.spool = spool.New(spool.Options{Disk: o.Disk, Headroom: o.DiskHeadroom, Random: o.Random})
	b.slots = b.limits.NewSlots(o.Connections)
	b.quotas = quota.NewMeter(node.View, o.Clock, b.limits, o.Logger)
	b.limits.Watch(b.sampleLimits)
	b.authn = authn.New(authn.Config{Backend: node, Clock: o.Clock, Hasher: o.Hasher, Limits: b.limits, Warn: b.Warn, Unthrottled: o.LoginsUnthrottled, SCRAM: b.OffersSCRAM})
	b.compression = compression.NewPool(compression.Limits{Wait: b.limits.Wait, Charge: b.budget.Adjust, Budget: o.ByteBudget})
	b.budget.SetAside(b.compression.Cached)
	b.fetch = fetch.New(fetch.Config{Backend: node, Self: o.Home.Replica, Clock: o.Clock, Limits: b.limits, Quotas: b.quotas, Memory: b.budget, Decompression: b.compression, Cold: o.Cold, Warn: b.Warn, ReadAheadMax: o.ReadAheadMax, ReadMemory: b.budget.NewPart("read_memory", o.ByteBudget/4)})
	b.groups = groups.New(groups.Config{
		Backend: node, Clock: o.Clock, Fetch: b.fetch, Limits: b.limits, Audit: b.audit, Warn: b.Warn, Delivered: b.counters.Served, Timeout: o.ReplyTimeout, Isolated: o.Isolated,
		Polls: o.Polls, Home: o.Home,
	})
	b.transactions = transactions.New(transactions.Config{Backend: node, Clock: o.Clock, Limits: b.limits, Warn: b.Warn, Random: b.random, Leading: b.groups.Coordinating})
	b.dispatch = dispatch.New(dispatch.Config{
		Backend: node, Clock: o.Clock, Fetch: b.fetch, Node: o.Home.Replica, Timeout: o.ReplyTimeout, Isolated: o.Isolated, OwnStats: b.ownStats,
		Random: b.random, Warn: b.Warn, Refused: b.limits.Refused, Delivered: b.counters.Served, SendCopies: b.sendCopies, ShardBytesMax: o.ShardQueueBytes,
	})
	b.queueMeter = b.dispatch.NewMeter()
	b.limits.Watch(b.dispatch.Limits)
	b.schemas = schemas.New(b.limits)
	b.validation = validation.NewChecker(b.schemas, b.limits)
	return b
}

// Limits returns the registry of the node's limits.
func (b *Broker) Limits() *limits.Registry { return b.limits }

// Memory returns the pool that system.memory_budget sets.
func (b *Broker) Memory() *limits.MemoryPool { return b.budget }

// Usage returns the usage of the connection slots and of the whole memory budget.
func (b *Broker) Usage() (connections, memory limits.Usage) {
	return b.slots.Usage(), b.budget.BudgetUsage()
}

// OffersSCRAM reports whether Kafka's clients may sign in by SCRAM.
func (b *Broker) OffersSCRAM() bool { return b.options.SCRAM != nil && b.options.SCRAM() }

// FlushAudit writes the audit records that are still waiting. Call it when the node has stopped.
func (b *Broker) FlushAudit() { b.audit.Flush() }

// Groups returns the consumer groups of the node.
func (b *Broker) Groups() *groups.Service { return b.groups }

// Transactions returns the transactions of the node. The node must run them.
func (b *Broker) Transactions() *transactions.Service { return b.transactions }

func (b *Broker) random() uint64 {
	var n [8]byte
	if _, err := io.ReadFull(b.options.Random, n[:]); err != nil {
		panic(fmt.Sprintf("broker: cannot read random bytes: %v", err))
	}
	return binary.LittleEndian.Uint64(n[:])
}

// NewReaders returns the limits of the node's merged readers. Call it once.
func (b *Broker) NewReaders() *fetch.Readers { return b.fetch.NewReaders() }

// Admit takes a connection slot; see limits.Slots.Admit. After a refusal it closes the oldest connection that has sent
// no request within the timeout, which frees a slot for the next client.
func (b *Broker) Admit(address string, timeout time.Duration, close func()) *limits.Slot {
	slot := b.slots.Admit(address, close)
	if slot == nil {
		b.registry.closeOldestIdle(b.clock.Now(), timeout)
	}
	return slot
}

// ActorOf returns the user that currently has the id, whether or not it is active.
func (b *Broker) ActorOf(user uint32) (schema.Actor, bool) {
	u, known := b.backend.View().User(galgo.NumericID(user))
	if !known {
		return schema.Actor{}, false
	}
	return u.Actor(), true
}

// BeforeUserDeletion sets the function that is called before a client of this node deletes a user.
func (b *Broker) BeforeUserDeletion(f func()) { b.beforeUserDeletion.Store(&f) }

// Version returns the server version that is reported to clients.
func (b *Broker) Version() string { return b.options.Version }

// ReplyTimeout returns how long a request waits for the backend before its outcome is reported as
// unknown.
func (b *Broker) ReplyTimeout() time.Duration { return b.options.ReplyTimeout }

func (b *Broker) Counters() *Counters { return &b.counters }

// CommitOp returns the commit point of the metadata group, which some protocols report to clients.
func (b *Broker) CommitOp() uint64 { return b.backend.CommitOp() }

// AppliedOp returns the last metadata op that this node has applied.
func (b *Broker) AppliedOp() uint64 { return b.backend.View().Op() }

// Current is backend.Backend.Current. It asks no other node.
func (b *Broker) Current() bool { return b.backend.Current() }

// NodeID returns the id of this node.
func (b *Broker) NodeID() membership.NodeID { return b.options.Home.Replica }

// PrimaryElsewhere returns the primary of a partition, and whether another node is known to be that.
func (b *Broker) PrimaryElsewhere(group uint64) (_ partition.Primary, elsewhere bool) {
	stats, _ := b.backend.Stats(group)
	return stats.Primary, stats.Primary.Known && stats.Primary.Node != b.options.Home.Replica
}

// Open returns the number of open connections.
func (b *Broker) Open() int { return b.registry.size() }

// Connections returns the limit on open connections.
func (b *Broker) Connections() int { return b.options.Connections }

// maintenance runs while any protocol serves clients. It detaches the sessions of closed
// connections, and expires the sessions of silent group members.
type maintenance struct {
	mu      sync.Mutex
	servers int
	stop    context.CancelFunc
	serving atomic.Pointer[context.Context] // which stop ends; nil without servers. Event loops read it, and must not wait for mu.
	running clock.Tasks
}

// Serve starts the maintenance of sessions. Each protocol server calls it, and calls done when it
// stops. The last call of done waits, for at most StopGrace, until the sessions of closed
// connections are detached.
func (b *Broker) Serve() (done func()) {
	c := &b.maintenance
	c.mu.Lock()
	defer c.mu.Unlock()
	c.servers++
	if c.servers == 1 {
		ctx, cancel := context.WithCancel(context.Background())
		c.stop = cancel
		c.serving.Store(&ctx)
		b.detacher.reset()
		c.running.Go(b.clock, b.detacher.run)
		c.running.Go(b.clock, func() { b.watchSessions(ctx) })
		c.running.Go(b.clock, func() { newSessionReporter(b).run(ctx) })
		if b.audit.Enabled() {
			c.running.Go(b.clock, func() { b.audit.Run(ctx) })
		}
	}
	return b.served
}

func (b *Broker) served() {
	c := &b.maintenance
	c.mu.Lock()
	defer c.mu.Unlock()
	c.servers--
	if c.servers == 0 {
		c.serving.Store(nil)
		c.stop()
		b.detacher.stop(b.options.StopGrace)
		c.running.Wait(b.clock)
	}
}
