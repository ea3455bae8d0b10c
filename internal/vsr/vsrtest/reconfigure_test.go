package vsrtest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/vsr"
)

// TestRandomReconfigurations is TestRandomSchedules for a group that keeps moving among up to eight nodes. After the
// faults the open reassignment must end too, and only the members may have a replica.
func TestRandomReconfigurations(t *testing.T) {
	changes, installed := map[[2]int]int{}, 0
	n := playSeeds(t, newGrowingSchedule, func(s *schedule) {
		epochs := s.cluster.checks.epochs
		for e := vsr.Epoch(1); epochs[e] != nil; e++ {
			changes[[2]int{len(epochs[e-1].Members), len(epochs[e].Members)}]++
		}
		installed += s.cluster.checks.installed
	})
	t.Logf("%d schedules: %d checkpoints installed; reconfigurations by size: %v", n, installed, changes)
	if len(changes) < 9 && n >= seedsUsual {
		t.Errorf("only %d of the 9 changes between 1, 3 and 5 members occurred", len(changes))
	}
}

func newGrowingSchedule(seed uint64) *schedule {
	rng := rand.New(rand.NewPCG(seed, 0x6570_6f63_68))
	n := []int{3, 4, 4, 5, 6, 8}[rng.IntN(6)]
	return scheduleOf(seed, rng, NewGrowing(n, drawSize(rng, n), drawConfig(rng)))
}

func drawSize(rng *rand.Rand, nodes int) int {
	if size := []int{1, 3, 3, 3, 3, 5}[rng.IntN(6)]; size <= nodes {
		return size
	}
	return 3
}

func (s *schedule) stepMetadata(a action, r *replica) {
	c, m := s.cluster, s.cluster.metadata
	switch a {
	case actReassign:
		var nodes []uint8
		for _, node := range s.rng.Perm(len(c.replicas))[:drawSize(s.rng, len(c.replicas))] {
			nodes = append(nodes, uint8(node))
		}
		m.reassign(nodes)
	case actCancel:
		m.cancel()
	case actRecord:
		if len(m.reports) > 0 {
			m.record(s.rng.IntN(len(m.reports)))
		}
	case actLearnMetadata:
		if !r.down {
			c.learnMetadata(r, r.metadataOp+s.rng.IntN(len(m.ops)-r.metadataOp))
		}
	}
}

// sound reports whether all members of the recorded epoch and of the next one have all that they have ever stored.
func (s *schedule) sound(except int) bool {
	c, a := s.cluster, s.cluster.metadata.last()
	return !slices.ContainsFunc(slices.Concat(a.members, a.wanted), func(m vsr.Member) bool {
		return int(m.Node) != except && (m.ID < c.metadata.admitted[m.Node] || c.replicas[m.Node].disk.state.Doubt != 0)
	})
}

// mayLoseMember is mayLose for a group whose members change. The ops of a single member are on no other disk.
func (s *schedule) mayLoseMember(node uint8) bool {
	a := s.cluster.metadata.last()
	return len(a.members) > 1 && len(a.wanted) != 1 && s.sound(int(node))
}

// healNodes starts all nodes. In half of the runs one stays down, if both epochs can do without it.
func (s *schedule) healNodes() {
	c := s.cluster
	for _, r := range c.replicas {
		if r.noState = false; r.down {
			c.start(r.id)
		}
	}
	if r := c.replicas[s.rng.IntN(len(c.replicas))]; s.rng.IntN(2) == 0 && s.mayLoseMember(r.id) {
		s.crash(r)
		if slices.ContainsFunc(c.metadata.last().wanted, func(m vsr.Member) bool { return m.Node == r.id }) {
			c.metadata.cancel()
		}
	}
}

// calmMetadata records all reports, and lets all nodes apply the metadata. It replaces a member whose disk is gone.
func (s *schedule) calmMetadata() {
	c, m := s.cluster, s.cluster.metadata
	for len(m.reports) > 0 {
		m.record(0)
	}
	var nodes []uint8
	lost := false
	for _, member := range m.last().members {
		nodes = append(nodes, member.Node)
		lost = lost || member.ID < m.admitted[member.Node] && !c.replicas[member.Node].down
	}
	if lost {
		m.reassign(nodes)
	}
	for _, r := range c.replicas {
		if !r.down && r.metadataOp < len(m.ops)-1 {
			c.learnMetadata(r, len(m.ops)-1)
		}
	}
}

// reassigned reports whether no reassignment is open, and the nodes that are up have a replica exactly if they are
// members.
func (s *schedule) reassigned() bool {
	a := s.cluster.metadata.last()
	return a.wanted == nil && !slices.ContainsFunc(s.cluster.replicas, func(r *replica) bool {
		member := slices.ContainsFunc(a.members, func(m vsr.Member) bool { return m.Node == r.id })
		return !r.down && (member == r.absent || member && (r.core.Status() != vsr.StatusNormal || r.core.View().Epoch != a.epoch))
	})
}
