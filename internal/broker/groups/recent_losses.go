package groups

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker/audit"
	"galgo/internal/metadata"
)

// recentLossesMax limits the consumers that a node names to its operator.
const recentLossesMax = 10

// RecentLoss is the last time that a consumer of a topic has passed over lost messages.
type RecentLoss struct {
	Partition *metadata.Partition // as it was then
	Kind      galgo.ConsumerKind
	Consumer  string
	At        time.Time
}

// recentLosses is for the operator, because the loops of Iggy's SDKs log the error of a poll at most, and go on, and Kafka's
// groups are not told of a purge.
type recentLosses struct {
	mu   sync.Mutex
	list []RecentLoss // oldest first
}

func (r *recentLosses) note(l RecentLoss) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = slices.DeleteFunc(r.list, func(old RecentLoss) bool {
		return old.Partition.Stream == l.Partition.Stream && old.Partition.Topic == l.Partition.Topic && old.Kind == l.Kind && old.Consumer == l.Consumer
	})
	r.list = append(r.list[max(len(r.list)+1-recentLossesMax, 0):], l)
}

func (c *Consumer) tellOperator(view *metadata.View, p *metadata.Partition, consumer galgo.Consumer, name string, count uint64) {
	c.recent.note(RecentLoss{Partition: p, Kind: consumer.Kind, Consumer: name, At: c.cfg.Clock.Now()})
	c.cfg.Warn("a consumer has lost messages, which retention, a trim or a purge has deleted before it read them; if it was retention, give the topic keep.unread=true",
		append(audit.Offset(view, consumer, galgo.NumericID(p.Stream), galgo.NumericID(p.Topic), p.ID), slog.Uint64("count", count))...)
}

// RecentLosses returns the last losses of consumers at this node, oldest first.
func (s *Service) RecentLosses() []RecentLoss {
	s.recent.mu.Lock()
	defer s.recent.mu.Unlock()
	return slices.Clone(s.recent.list)
}
