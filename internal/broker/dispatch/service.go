// Package dispatch hands the messages of queues to workers, and takes their acknowledgements, for all protocols.
//
// The state of a queue is in its partitions; see package queue. Any node serves any worker. For each partition of a queue that
// is in use, a node has a dispatcher, which combines the requests of all its workers into one op at a time. The keeper makes
// sure that the primary's node has one whenever something is due, so that a queue goes on without workers.
package dispatch

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/backend"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// Config connects a Service to its node.
type Config struct {
	Backend  backend.Backend
	Clock    clock.Clock
	Fetch    *fetch.Service
	Node     membership.NodeID
	Timeout  time.Duration // of one call of the backend
	Isolated func() bool
	// ShardBytesMax is the limit LimitShardBytes, which the shards apply.
	ShardBytesMax uint64
	// OwnStats is Backend.Stats for the replicas of this node, and asks no other.
	OwnStats func(*metadata.View, *metadata.Partition) (partition.Snapshot, bool)
	Random   func() uint64
	Warn     func(message string, attrs ...slog.Attr)
	Refused  func(limit string, attrs ...slog.Attr)
	// Delivered counts the messages that workers get.
	Delivered func(messages, bytes int)
	// SendCopies stores dead letters in a topic for a user, whose rights the caller has checked, and sets their errors.
	SendCopies func(context.Context, schema.Actor, *metadata.Topic, []Copy)
}

// Service holds the dispatchers of a node. It is safe for concurrent use.
type Service struct {
	cfg     Config
	process func() uint64 // see queue.Sender
	numbers atomic.Uint64
	running clock.Tasks
	life    context.Context // ends with Run
	stop    context.CancelFunc
	exports exports

	scannedRuns atomic.Int64 // see scannedRunsMax

	mu          sync.Mutex // also guards the dispatchers and their calls
	dispatchers map[key]*dispatcher
	receives    uint64
	scanning    int // dispatchers that scan ahead of their workers
}

// New returns a service, which the node must Run.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, process: sync.OnceValue(cfg.Random), dispatchers: map[key]*dispatcher{}}
	s.life, s.stop = context.WithCancel(context.Background())
	return s
}

// NewHolder returns a new value for queue.Step.Holder.
func (s *Service) NewHolder() uint64 { return s.cfg.Random() }

// Source is one partition of a queue. All offsets of this package belong to its purge generation, and lack the base that
// Kafka's clients see.
type Source struct {
	Queue     *queues.Queue
	Partition *metadata.Partition
}

// SourcesOf returns all partitions of a queue.
func SourcesOf(view *metadata.View, t *metadata.Topic, q *queues.Queue) []Source {
	sources := make([]Source, 0, t.Partitions)
	for p := range view.Partitions(t) {
		sources = append(sources, Source{q, p})
	}
	return sources
}

type key struct {
	group, generation uint64
	queue             uint32
}

func (s Source) key() key { return key{s.Partition.Group, s.Partition.PurgeGeneration, s.Queue.ID} }

// in returns the source as a later view has it. ok is false after a deletion or a purge.
func (s Source) in(view *metadata.View) (now Source, ok bool) {
	if now.Partition, ok = view.PartitionOf(s.Partition.Group); ok {
		now.Queue, ok = view.Queues().Get(s.Queue.Stream, s.Queue.Topic, s.Queue.Name)
	}
	return now, ok && now.key() == s.key()
}

// newOp returns an op without steps.
func (s Source) newOp(rules queue.Rules) *queue.Op {
	return &queue.Op{Queue: s.Queue.ID, Generation: s.Partition.PurgeGeneration, Rules: rules}
}

// rulesOf returns the settings of a queue as its partitions get them.
func rulesOf(view *metadata.View, q *queues.Queue) queue.Rules {
	settings := view.QueueSettings(q)
	rules := queue.Rules{
		Attempts: settings.Attempts, LeasedMax: settings.LeasedMax, DeadAge: view.DeadLetterAge(q), Redrives: true,
	}
	for _, d := range settings.Backoff {
		rules.Backoff = append(rules.Backoff, Millis(d))
	}
	t := view.TopicOfQueue(q)
	rules.HiddenKeys = settings.Ordered && t != nil && t.Options.Configs.MayHideKeys() && view.Level().Has(schema.SettledKeys)
	if t != nil && view.IsRetentionPaused(t) { // The dead letters may be what the topic was restored for.
		rules.DeadAge = 0
	}
	if settings.Paused {
		rules.LeasedMax = 0
	}
	switch {
	case settings.DeadLetterStopsKey:
		rules.Order = queue.DeadStop
	case settings.Ordered:
		rules.Order = queue.DeadPass
	}
	return rules
}

// Millis returns a duration as queue.Step.Time has it. It rounds up, so that nothing ends early.
func Millis(d time.Duration) uint64 { return (uint64(max(d, 0)) + 999_999) / 1_000_000 }

// dispatcherOf needs s.mu.
func (s *Service) dispatcherOf(source Source) *dispatcher {
	d := s.dispatchers[source.key()]
	if d == nil {
		d = &dispatcher{service: s, source: source, signal: clock.NewSignal()}
		s.dispatchers[source.key()] = d
	}
	return d
}

// HasStarted reports whether this node has seen the queue in the partition.
func (s *Service) HasStarted(source Source) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dispatcherOf(source).status.Epoch != 0
}

// Post runs valid steps without waiting for them, as for a worker that has disconnected. It checks no rights. The steps outlast
// a failover. If this node stops first, the leases that they would have ended run out.
func (s *Service) Post(source Source, steps ...queue.Step) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dispatcherOf(source).post(steps)
}
