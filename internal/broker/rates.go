package broker

import (
	"context"
	"sync/atomic"
	"time"

	"galgo/internal/metadata"
)

// RateInterval is how often the node calls SampleRates. A rate covers between one and two intervals.
const RateInterval = 10 * time.Second

// Rate is how much a topic receives per second, through all nodes.
type Rate struct {
	Messages float64
	Bytes    float64 // before compression
}

// topicIdentity tells a topic from an earlier one with the same ids.
type topicIdentity struct {
	stream, topic uint32
	createdAt     uint64
}

func identityOf(t *metadata.Topic) topicIdentity { return topicIdentity{t.Stream, t.ID, t.CreatedAt} }

// topicTotals are sums over the partitions of a topic.
type topicTotals struct {
	offsets, arrived, purges uint64
	incomplete               bool // this node is still opening or copying a partition, so the sums rise without any send
}

// rateSample has the totals of all topics at one time.
type rateSample struct {
	time   time.Time
	topics map[topicIdentity]topicTotals
}

// rateSamples are the two latest samples. Rates are measured from the older one, so that they never cover just a moment.
type rateSamples struct {
	older, newer atomic.Pointer[rateSample]
	asked        atomic.Pointer[time.Time] // when Rate was last called
}

// rateInterest is for how long after a call of Rate the samples include the partitions on other nodes.
const rateInterest = 5 * time.Minute

// totalsOf waits for no shard, so that it is cheap enough to be called for every topic. It does wait for the partitions on
// other nodes, because their copies may be as old as the last sample.
func (q *Query) totalsOf(t *metadata.Topic) (sum topicTotals) {
	for p := range q.view.Partitions(t) {
		if q.ownOnly && !q.conn.broker.serves(q.view, p) {
			return topicTotals{incomplete: true}
		}
		f, ok := q.conn.broker.backend.Stats(p.Group)
		if f.Remote {
			f = q.StatsOf(p)
		}
		sum.offsets += f.HighWatermark()
		sum.arrived += f.Arrived
		sum.purges += f.Generation
		sum.incomplete = sum.incomplete || !ok || f.CatchingUp
	}
	return sum
}

// SampleRates records the totals of all topics. Only one goroutine may call it.
func (b *Broker) SampleRates() {
	q := b.NewRequestConn(0, "").QueryNode(context.Background(), nil)
	view, asked := q.view, b.rates.asked.Load()
	q.ownOnly = asked == nil || b.clock.Now().Sub(*asked) > rateInterest
	sample := &rateSample{b.clock.Now(), make(map[topicIdentity]topicTotals, view.Counts().Topics)}
	all := Listing{Of: LevelTopic}
	all.walk(view, func(e Entry) bool {
		sample.topics[identityOf(e.Topic)] = q.totalsOf(e.Topic)
		return true
	})
	previous := b.rates.newer.Swap(sample)
	if previous == nil {
		previous = sample
	}
	b.rates.older.Store(previous)
}

// Rate returns the rate of a topic. ok is false while this node is catching up in it, and for a short time after that.
// For a topic with partitions on other nodes, it is also false for two intervals after the first call.
func (q *Query) Rate(t *metadata.Topic) (_ Rate, ok bool) {
	b := q.conn.broker
	if q.ratesAt.IsZero() {
		q.ratesAt = b.clock.Now()
		b.rates.asked.Store(new(q.ratesAt))
	}
	sample := b.rates.older.Load()
	if sample == nil {
		return Rate{}, false
	}
	is := q.totalsOf(t)
	return rateBetween(sample.topics[identityOf(t)], is, q.ratesAt.Sub(sample.time)) // A newer topic began at zero.
}

func rateBetween(was, is topicTotals, elapsed time.Duration) (_ Rate, ok bool) {
	if was.incomplete || is.incomplete {
		return Rate{}, false
	}
	if is.purges > was.purges && is.offsets < was.offsets { // A purge restarts the offsets.
		was.offsets = 0
	}
	seconds := max(elapsed.Seconds(), 1)
	perSecond := func(was, is uint64) float64 { return float64(is-min(was, is)) / seconds } // Deleting partitions lowers the sums.
	return Rate{perSecond(was.offsets, is.offsets), perSecond(was.arrived, is.arrived)}, true
}

// RoughSize returns the bytes of a topic. Unlike Size, it may lack the latest writes, and never waits.
func (q *Query) RoughSize(t *metadata.Topic) (size uint64) {
	for p := range q.view.Partitions(t) {
		f, _ := q.conn.broker.backend.Stats(p.Group)
		size += f.SizeBytes
	}
	return size
}
