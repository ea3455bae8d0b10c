package vsrtest

import (
	"slices"

	"galgo/internal/vsr"
)

// scenarioSteps limits the steps for which a scenario waits for one event.
const scenarioSteps = 4000

// playScenario begins one schedule of eight with a series of faults that random steps almost never
// produce. A scenario whose next event does not occur ends there, and the random steps follow.
func (s *schedule) playScenario() {
	if len(s.cluster.replicas) < 3 || s.cluster.metadata != nil {
		return
	}
	switch s.seed % 16 {
	case 6:
		s.outdatedVote()
	case 14:
		s.staleRepairResponse()
	}
}

// outdatedVote leaves a former primary with ops that a later view has replaced. A backup then loses
// some of the committed replacements, and their primary is cut off. The only vote that has
// anything at those ops is the outdated one.
func (s *schedule) outdatedVote() {
	c := s.cluster
	former := s.awaitPrimary(nil)
	if former == nil {
		return
	}
	s.cutOff(former)
	common := former.core.Head()
	s.fillPipeline(former)
	primary := s.awaitPrimary(former)
	if primary == nil {
		return
	}
	s.fillPipeline(primary)
	backup, head := s.anotherThan(former, primary), primary.core.Head()
	if head <= common || !s.await(nil, func() bool { return primary.core.CommitMin() >= head && backup.disk.head() >= head }) {
		return
	}
	s.crash(backup)
	s.lost = int(backup.id)
	c.corrupt(backup, common+1+vsr.Op(s.rng.IntN(int(head-common))))
	s.cutOff(primary)
	c.start(backup.id)
	if next := s.awaitPrimary(primary); next != nil {
		s.fillPipeline(next)
	}
}

// staleRepairResponse delays the responses to a backup's repair until a later view has replaced
// their ops, and the backup requests the replacements.
func (s *schedule) staleRepairResponse() {
	c := s.cluster
	former := s.awaitPrimary(nil)
	if former == nil {
		return
	}
	var delayed []packet
	withhold := func(p packet) bool {
		if p.message.Kind == vsr.MessageRepairPrepare {
			delayed = append(delayed, p)
		}
		return p.message.Kind == vsr.MessagePrepare || p.message.Kind == vsr.MessageRepairPrepare
	}
	s.fillPipeline(former)
	if !s.await(withhold, func() bool { return len(delayed) > 0 }) {
		return
	}
	stale := delayed
	s.cutOff(former)
	primary := s.awaitPrimary(former)
	if primary == nil {
		return
	}
	s.fillPipeline(primary)
	s.await(withhold, func() bool { return len(delayed) > len(stale) })
	clear(c.cut)
	for _, p := range stale {
		c.deliver(p)
	}
}

// await runs steps without faults until done returns true, and reports whether it has. It loses the
// packets for which lost, which may be nil, returns true.
func (s *schedule) await(lost func(packet) bool, done func() bool) bool {
	healthy := []action{actTick, actWork, actWork, actWrite, actWrite, actWrite, actDeliver, actDeliver, actDeliver, actDeliver, actDeliver, actDeliver}
	for range scenarioSteps {
		if lost != nil {
			s.cluster.net = slices.DeleteFunc(s.cluster.net, lost)
		}
		if done() {
			return true
		}
		s.step(healthy[s.rng.IntN(len(healthy))])
	}
	return false
}

// awaitPrimary returns a primary other than former, or nil if none is elected.
func (s *schedule) awaitPrimary(former *replica) (primary *replica) {
	s.await(nil, func() bool {
		for _, r := range s.cluster.replicas {
			if r != former && r.core.IsPrimary() {
				primary = r
			}
		}
		return primary != nil
	})
	return primary
}

// fillPipeline proposes ops until a primary refuses one.
func (s *schedule) fillPipeline(primary *replica) {
	for s.propose(primary) == nil {
	}
}

// cutOff cuts all links of a replica, and connects all others.
func (s *schedule) cutOff(r *replica) {
	c := s.cluster
	clear(c.cut)
	for _, other := range c.replicas {
		if other != r {
			c.cut[[2]uint8{r.id, other.id}], c.cut[[2]uint8{other.id, r.id}] = true, true
		}
	}
}

// anotherThan draws a replica that is neither a nor b.
func (s *schedule) anotherThan(a, b *replica) *replica {
	others := slices.DeleteFunc(slices.Clone(s.cluster.replicas), func(r *replica) bool { return r == a || r == b })
	return others[s.rng.IntN(len(others))]
}
