package data

import (
	"sync/atomic"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// Programs that create a producer for each batch leave many retired producers in many partitions,
// and each one takes space in memory and in every checkpoint. Primaries therefore expire them, and
// do so sooner when the shard has many. Times are in µs.
const (
	// surplusKept is three times the period for which librdkafka retries a batch by default.
	surplusKept = 15 * 60 * 1e6
	// A shard looks for expired producers every forgetInterval, or every forgetIntervalCrowded when
	// it nears its limit.
	forgetInterval        = 30 * 1e6
	forgetIntervalCrowded = 1e6
)

// surplusProducers limits the sum of partition.Machine.Surplus over the groups of a shard.
type surplusProducers struct {
	*env
	ended endedSessions

	count    atomic.Int64 // written only by the event loop
	lookedAt uint64
	refusals int
}

// retriesOver exceeds the time for which a router retries a write and waits for its response, in µs.
const retriesOver = 40 * 1e6

// endedSessions finds the shared sessions that ended so long ago that none of their writes can still be on its way.
type endedSessions struct {
	now       func() func(session uint64) bool // see Config.EndedSessions
	earlier   func(session uint64) bool        // its result at earlierAt; may be nil
	earlierAt uint64
}

// settled returns nil while it is too early to tell.
func (e *endedSessions) settled(now uint64) (hasEnded func(session uint64) bool) {
	if e.now == nil || e.earlier != nil && now >= e.earlierAt && now-e.earlierAt < retriesOver {
		return nil
	}
	if now >= e.earlierAt {
		hasEnded = e.earlier
	}
	e.earlier, e.earlierAt = e.now(), now
	return hasEnded
}

// measure updates the count for one group. counted holds the group's previous value.
func (s *surplusProducers) measure(counted *int, now int) {
	if now != *counted {
		s.count.Add(int64(now - *counted))
		*counted = now
	}
}

// forget queues partition.OpForget and OpForgetSessions in the groups that have expired producers and whose primary is
// this node.
func (s *surplusProducers) forget() {
	count := s.count.Load()
	if count == 0 {
		s.ended.earlier = nil
		return
	}
	now := s.clock.Now()
	before := func(µs uint64) uint64 { return now - min(now, µs) }
	interval, forget := uint64(forgetInterval), partition.Forget{Clients: before(surplusKept), Sessionless: before(surplusKept)}
	if count >= partition.SurplusMax/4*3 {
		// Sessionless producers are never refused, so the retired ones must expire immediately.
		interval, forget = forgetIntervalCrowded, partition.Forget{Clients: before(partition.RetiredKeptLeast), Sessionless: now}
	}
	if now >= s.lookedAt && now-s.lookedAt < interval {
		return
	}
	s.lookedAt = now
	hasEnded := s.ended.settled(now)
	for _, g := range s.groups.sorted {
		if !g.replica.Core().Serving() || len(g.queue) > s.groups.queueMax { // An earlier op may still be queued.
			continue
		}
		if g.machine.WouldForget(forget) {
			s.enqueue(g, partition.OpForget, forget.Append(nil))
		}
		if hasEnded == nil {
			continue
		}
		if ended := g.machine.EndedSessions(now, hasEnded); len(ended) > 0 {
			s.enqueue(g, partition.OpForgetSessions, ended.Append(nil))
		}
	}
}

// enqueue queues an op even if the queue is full, because busy groups gain the most producers.
func (s *surplusProducers) enqueue(g *dataGroup, operation uint8, body []byte) {
	g.takeOver()
	g.queue = append(g.queue, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			return vsr.Request{Operation: operation, Timestamp: ts, Body: body}, true
		},
		refuse: func(galgo.Code) {}, // the next check retries
		kind:   lateRequest,
	})
	s.groups.activate(g)
}

// admits reports whether the shard has the capacity to track the idempotent batches of a client.
func (s *surplusProducers) admits(g *dataGroup, client galgo.ClientID, now uint64) bool {
	if g.machine.AdmitsProducer(client, now, s.count.Load() >= partition.SurplusMax) {
		return true
	}
	s.refusals++
	if sched.ShouldLog(s.refusals) {
		s.note("new producers are throttled: too many were created in the last two minutes, so their batches are refused for now; reuse one producer for many batches",
			"limit", "recent_producers", "group", g.spec.ID, "refusals", s.refusals)
	}
	return false
}
