package broker

import (
	"time"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// forecastTime is how long a forecast asks partitions. It must leave a command the time for the change itself.
const forecastTime = 3 * time.Second

// Foresee counts the stored messages that a change of a topic would delete, and all that it stores. All messages of a partition
// that cannot be asked count as deleted, and the result is then an upper bound. It checks no permission.
func (q *Query) Foresee(t *metadata.Topic, change *metadata.TopicAlteration) (sum partition.Forecast, stored uint64) {
	b := q.conn.broker
	begun, keepsLess := b.clock.Now(), q.view.KeepsLess(change)
	type response struct {
		partition.Forecast
		ok bool
	}
	for p := range q.view.Partitions(t) {
		stats := q.StatsOf(p)
		stored += stats.Messages
		if !keepsLess {
			continue
		}
		var r response
		if now := b.clock.Now(); now.Sub(begun) < forecastTime {
			r, _ = Await(q.ctx, q.conn, func(done func(response)) {
				b.backend.Foresee(p.Group, change, uint64(now.UnixMicro()), func(f partition.Forecast, ok bool) { done(response{f, ok}) })
			}, nil)
		}
		if !r.ok {
			r.Forecast = partition.Forecast{Limited: stats.Messages, AtMost: stats.Messages > 0 || stats.Unknown || stats.Behind || stats.CatchingUp}
		}
		sum.Add(r.Forecast)
	}
	return sum, max(stored, sum.Limited+sum.Compacted)
}

// HasUnfinishedJobs reports whether any queue of a topic may have jobs that it has not finished. It checks no permission.
func (q *Query) HasUnfinishedJobs(t *metadata.Topic) bool {
	caller, clock := q.conn.Dispatch(q.ctx, q.by.Actor), q.conn.broker.clock
	begun := clock.Now()
	for queue := range q.view.Queues().OfTopic(t.Stream, t.ID) {
		for _, source := range dispatch.SourcesOf(q.view, t, queue) {
			_, exist, code := caller.Unfinished(source)
			if exist || code != galgo.CodeOK || clock.Now().Sub(begun) > forecastTime {
				return true
			}
		}
	}
	return false
}
