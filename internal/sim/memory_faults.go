package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Faults in the memory of running nodes.
const (
	faultSpoil fault = "spoil" // the state of a group is corrupted on one, two or all nodes
	faultTail  fault = "tail"  // a bit flips in a batch in memory
)

// The random streams of the memory faults. Their numbers are far from those of other streams, to
// avoid collisions.
const (
	partMemoryPlan part = 1<<24 + iota
	partMemory
)

// drawMemoryFaults adds the memory faults to a plan, and the interval at which replicas compare
// their states.
func (p *plan) drawMemoryFaults(o Options) {
	rng := stream(o.Seed, partMemoryPlan)
	if spoil, tail := oneIn(rng, 4), oneIn(rng, 4); len(o.Faults) == 0 {
		p.faults[faultSpoil], p.faults[faultTail] = spoil && p.replicas > 1, tail
	}
	p.config.Cluster.Timing.Compare = pick(rng, 300*time.Millisecond, 2*time.Second, 5*time.Second)
}

// memoryFaults corrupts the memory of running nodes, and checks how the replicas react. Each
// corruption of a state writes a unique mark, which no op removes and no client reads. So the mark
// shows where a replica's state came from.
type memoryFaults struct {
	w      *world
	rng    *rand.Rand
	marks  uint64
	last   bool // whenIdle has run
	groups []*corruptGroup
	heard  map[groupInProcess]hashesHeard
}

// corruptGroup is a group in which some replica has had a corrupt state.
type corruptGroup struct {
	id      vsr.GroupID
	holders map[uint64]membership.NodeSet // the nodes that have had each mark
	// unconfirmed is set if a corrupt replica has offered a checkpoint while it could not reach a
	// majority.
	unconfirmed bool
	// lost is set if all replicas had the same corrupt state, or the operator had to trust a
	// corrupt one.
	lost  bool
	stuck bool // it needed the operator at the last check
}

func newMemoryFaults(w *world) *memoryFaults {
	return &memoryFaults{w: w, rng: stream(w.seed, partMemory), heard: map[groupInProcess]hashesHeard{}}
}

func (s *memoryFaults) begin() {
	if s.w.plan.faults[faultSpoil] {
		s.repeat(faultSpoil, 3*second, s.corruptState)
		s.operate()
	}
	if s.w.plan.faults[faultTail] {
		s.repeat(faultTail, 400*millisecond, s.corruptBatch)
	}
}

func (s *memoryFaults) repeat(f fault, within int64, do func(*node, vsr.GroupID) bool) {
	s.w.after(between(s.rng, 1, within), func() {
		if s.w.faultsEnded {
			return
		}
		if !s.w.nemesis.mustNotDisturb() {
			s.injectFaults(f, do)
		}
		s.repeat(f, within, do)
	})
}

// whenIdle corrupts a state once more after the clients have finished, so that it must be detected
// and repaired without new ops.
func (s *memoryFaults) whenIdle() {
	if !s.last && s.w.plan.faults[faultSpoil] {
		s.last = true
		s.injectFaults(faultSpoil, s.corruptState)
	}
}

// injectFaults corrupts one group on one, two or all of its members.
func (s *memoryFaults) injectFaults(f fault, do func(*node, vsr.GroupID) bool) {
	groups := []vsr.GroupID{vsr.MetadataGroup}
	for p := range s.w.model.metadata.View().AllPartitions() {
		groups = append(groups, vsr.GroupID(p.Group))
	}
	group := pick(s.rng, groups...)
	members := s.w.membersOf(group)
	all := len(members)
	if all == 1 && f == faultSpoil { // Only a comparison can find it.
		return
	}
	count := pick(s.rng, 1, 1, 1, 1, 1, 1, 2, all)
	if s.w.plan.grows && f == faultSpoil { // The members with the right state may leave the group.
		if count = 1; !s.w.mayCorrupt() || slices.ContainsFunc(s.w.nodes, func(n *node) bool { return n.engine == nil || n.corruptionMark(group) != 0 }) {
			return
		}
	}
	for _, i := range s.rng.Perm(all)[:min(all, count)] {
		if n := members[i]; n.engine != nil && do(n, group) {
			s.w.cover.countFault(f)
			s.w.logf("memory of group %d changes at %v: %s", group, n, f)
		}
	}
}

func (s *memoryFaults) corruptBatch(n *node, group vsr.GroupID) bool {
	m := n.machine(group)
	return m != nil && m.Store().CorruptBatch(s.rng.IntN(1<<20), s.rng.IntN(1<<30))
}

func (s *memoryFaults) corruptState(n *node, group vsr.GroupID) bool {
	if is, _ := n.status(group); is.Verdict&replica.Trusted != 0 {
		return false // It is the only good copy until the others have confirmed it.
	}
	s.marks++
	switch root := rootOf(n.engine.View()); {
	case n.commitMin(group) == 0 || root == nil:
		return false
	case group == vsr.MetadataGroup:
		root.CreatedAt = rootOf(s.w.model.metadata.View()).CreatedAt ^ s.marks
	default:
		n.machine(group).CorruptState(s.marks)
	}
	if s.group(group) == nil {
		s.groups = append(s.groups, &corruptGroup{id: group, holders: map[uint64]membership.NodeSet{}})
	}
	s.group(group).holders[s.marks] = membership.SetOf(n.id)
	return true
}

func (s *memoryFaults) group(id vsr.GroupID) *corruptGroup {
	if i := slices.IndexFunc(s.groups, func(g *corruptGroup) bool { return g.id == id }); i >= 0 {
		return s.groups[i]
	}
	return nil
}

func rootOf(v *metadata.View) *metadata.User {
	u, _ := v.User(galgo.NumericID(0))
	return u
}

// machine returns the state machine of a partition, or nil if the node does not have the group.
func (n *node) machine(group vsr.GroupID) *partition.Machine {
	if d, ok := n.engine.Drivers()[n.loopOf(group)].(*data.Shard); ok {
		return d.Machine(group)
	}
	return nil
}

// corruptionMark returns the mark in a node's state, or 0 if the state is correct.
func (n *node) corruptionMark(group vsr.GroupID) uint64 {
	if n.w.memoryFaults.group(group) == nil {
		return 0
	}
	if m := n.machine(group); m != nil {
		return m.CorruptionMark()
	}
	if root := rootOf(n.engine.View()); root != nil && group == vsr.MetadataGroup {
		return root.CreatedAt ^ rootOf(n.w.model.metadata.View()).CreatedAt
	}
	return 0
}
