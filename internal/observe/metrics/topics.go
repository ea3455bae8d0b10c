package metrics

import (
	"cmp"
	"context"
	"slices"
	"time"

	"galgo/internal/broker"
	"galgo/internal/broker/groups"
)

// lagTimeout limits how long a scrape queries the shards. It leaves time to return partial results.
const lagTimeout = sourceTimeout * 2 / 3

// topics reads the topics and consumer groups of a broker.
type topics struct {
	metrics  *Metrics
	broker   *broker.Broker
	lags     *groups.LagMeter
	namesMax int
}

// largest returns the n largest elements. The sort is stable, so that idle topics and groups keep
// their series between scrapes.
func largest[T any](all []T, n int, size func(T) uint64) []T {
	if len(all) <= n {
		return all
	}
	slices.SortStableFunc(all, func(a, b T) int { return cmp.Compare(size(b), size(a)) })
	return all[:n]
}

func (t *topics) readSizes(s *samples) {
	counts, all := t.broker.Inventory()
	s.add(objects, float64(counts.Users), "user")
	s.add(objects, float64(counts.Streams), "stream")
	s.add(objects, float64(counts.Topics), "topic")
	s.add(objects, float64(counts.Partitions), "partition")
	s.add(objects, float64(counts.ConsumerGroups), "consumer_group")
	var sum broker.TopicSize
	for _, one := range all {
		sum.Messages += one.Messages
		sum.Bytes += one.Bytes
		sum.Segments += one.Segments
		sum.Tier.Cold += one.Tier.Cold
	}
	s.add(storedMessages, float64(sum.Messages))
	s.add(storedBytes, float64(sum.Bytes))
	s.add(segments, float64(sum.Segments))
	s.add(coldBytes, float64(sum.Tier.Cold))
	s.add(localBytes, float64(sum.Bytes-sum.Tier.Cold))
	named := largest(all, t.namesMax, func(one broker.TopicSize) uint64 { return one.Bytes })
	s.add(omitted, float64(len(all)-len(named)), "topic")
	for _, one := range named {
		p := one.Path()
		s.addOf(one.Topic, topicMessages, float64(one.Messages), p.Stream, p.Topic)
		s.addOf(one.Topic, topicBytes, float64(one.Bytes), p.Stream, p.Topic)
		s.addOf(one.Topic, topicAppended, float64(one.Arrived), p.Stream, p.Topic)
		if one.Unstable > 0 {
			s.addOf(one.Topic, topicUnstable, float64(one.Unstable), p.Stream, p.Topic)
		}
		if one.Tier.Cold > 0 || one.Topic.Options.Configs.Tiered() {
			s.addOf(one.Topic, topicCold, float64(one.Tier.Cold), p.Stream, p.Topic)
		}
		if one.Topic.Options.Configs.Compacted() {
			s.addOf(one.Topic, topicUncompacted, float64(one.Uncompacted), p.Stream, p.Topic)
		}
	}
}

func (t *topics) readTransactions(s *samples) {
	ended, load := t.broker.Transactions().Counters(), t.broker.TransactionLoad()
	s.add(transactionsEnded, float64(ended.Committed.Load()), "committed")
	s.add(transactionsEnded, float64(ended.Aborted.Load()), "aborted")
	s.add(transactionsEnded, float64(ended.TimedOut.Load()), "timed_out")
	s.add(transactionsOpen, float64(load.Open), "open")
	s.add(transactionsOpen, float64(load.Ending), "ending")
	s.add(transactionAge, load.Oldest.Seconds())
	s.add(transactionalIDs, float64(load.IDs))
}

func (t *topics) readHolds(s *samples) {
	ctx, cancel := t.shardContext()
	defer cancel()
	sum := uint64(0)
	for i, held := range t.broker.HeldTopics(ctx) {
		sum += held.Bytes
		if i >= t.namesMax {
			continue
		}
		p := held.Path()
		for _, h := range held.Holders {
			s.addOfGroup(held.Topic, h.Name, consumerHeld, float64(h.HeldBytes), p.Stream, p.Topic, h.Kind, h.Name)
		}
	}
	s.add(heldBytes, float64(sum))
}

// shardContext returns the context for a scrape's requests to the shards. It is already canceled
// while an event loop hangs, because requests would pile up there.
func (t *topics) shardContext() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), lagTimeout)
	if slices.ContainsFunc(t.metrics.watched(), (*source).isHangingLoop) {
		cancel()
	}
	return ctx, cancel
}

// lag is how far a consumer group is behind.
type lag struct {
	broker.Entry
	messages uint64
	age      time.Duration
}

func (t *topics) readLags(s *samples) {
	all, unknown, leftOut := t.measureLags()
	var worst lag
	for _, one := range all {
		worst.messages, worst.age = max(worst.messages, one.messages), max(worst.age, one.age)
	}
	s.add(lagMax, float64(worst.messages))
	s.add(ageMax, worst.age.Seconds())
	s.add(lagUnknown, float64(unknown))
	s.add(lagLeftOut, float64(leftOut))
	named := largest(all, t.namesMax, func(one lag) uint64 { return uint64(one.age) })
	s.add(omitted, float64(len(all)-len(named)), "consumer_group")
	for _, one := range named {
		p := one.Path()
		s.addOfGroup(one.Topic, p.Group, groupLag, float64(one.messages), p.Stream, p.Topic, p.Group)
		s.addOfGroup(one.Topic, p.Group, groupAge, one.age.Seconds(), p.Stream, p.Topic, p.Group)
	}
}

func (t *topics) measureLags() (all []lag, unknown, leftOut int) {
	ctx, cancel := t.shardContext() // Even if ctx is canceled, the meter has cached results for idle partitions.
	defer cancel()
	for e, found := range t.broker.Lags(ctx, t.lags) {
		if leftOut += found.LeftOut; found.Uncommitted() {
			continue
		}
		if !found.Known {
			unknown++
			continue
		}
		one := lag{Entry: e, messages: found.Messages}
		if found.Oldest > 0 {
			one.age = max(0, time.Since(time.UnixMicro(int64(found.Oldest)))) // The timestamp may come from another node's clock.
		}
		all = append(all, one)
	}
	return all, unknown, leftOut
}
