package data

import (
	"sync/atomic"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// Programs that make a producer for each send leave many retired producers in many partitions, and all of them are in
// memory and in each checkpoint. So the primaries have them forgotten: the sooner, the more the shard has. Times are in µs.
const (
	// surplusKept is three times as long as librdkafka repeats a send by default.
	surplusKept = 15 * 60 * 1e6
	// A shard looks for producers to forget once in forgetInterval, and when it is crowded once in forgetIntervalCrowded.
	forgetInterval        = 30 * 1e6
	forgetIntervalCrowded = 1e6
)

// surplusProducers bounds the sum of partition.Machine.Surplus over the groups of a shard.
type surplusProducers struct {
	*env

	count    atomic.Int64 // only the loop changes it
	lookedAt uint64
	refusals int
}

// measure counts a group anew. share is what it was counted with before.
func (s *surplusProducers) measure(share *int, now int) {
	if now != *share {
		s.count.Add(int64(now - *share))
		*share = now
	}
}

// SurplusProducers returns the sum of partition.Machine.Surplus. Any goroutine may call it.
func (d *Shard) SurplusProducers() uint64 { return uint64(d.surplus.count.Load()) }

// forget queues partition.OpForget in the groups that this node leads and that have something to forget.
func (s *surplusProducers) forget() {
	count := s.count.Load()
	if count == 0 {
		return
	}
	now := s.clock.Now()
	before := func(µs uint64) uint64 { return now - min(now, µs) }
	interval, forget := uint64(forgetInterval), partition.Forget{Clients: before(surplusKept), Sessionless: before(surplusKept)}
	if count >= partition.SurplusMax/4*3 {
		// Guests are never refused, so they have to make room at once.
		interval, forget = forgetIntervalCrowded, partition.Forget{Clients: before(partition.RetiredKeptLeast), Sessionless: now}
	}
	if now >= s.lookedAt && now-s.lookedAt < interval {
		return
	}
	s.lookedAt = now
	for _, g := range s.groups.sorted {
		if !g.machine.WouldForget(forget) || !g.replica.Core().Serving() {
			continue
		}
		if len(g.queue) > s.groups.queueMax { // an earlier one still waits
			continue
		}
		g.takeOver()
		g.queue = append(g.queue, queuedRequest{ // also where the queue is full: that is where producers come from
			admit: func(ts uint64) (vsr.Request, bool) {
				return vsr.Request{Operation: partition.OpForget, Timestamp: ts, Body: forget.Append(nil)}, true
			},
			refuse: func(galgo.Code) {}, // the next look tries again
		})
		s.groups.activate(g)
	}
}

// admits reports whether there is room to remember the sends of a client.
func (s *surplusProducers) admits(g *dataGroup, client galgo.ClientID, now uint64) bool {
	if g.machine.AdmitsProducer(client, now, s.count.Load() >= partition.SurplusMax) {
		return true
	}
	s.refusals++
	if sched.ShouldLog(s.refusals) {
		s.note("new producers wait: there were too many in the last two minutes; use one producer for many sends",
			"limit", "recent_producers", "group", g.spec.ID, "refusals", s.refusals)
	}
	return false
}
