package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// The random streams for the members of groups.
const (
	partMembers part = 1<<58 + iota
	partSpread
	partGrowth
)

// spreadPlan describes a cluster in which only some nodes have each partition.
type spreadPlan struct {
	sizes []int // of the partitions' groups, to pick from; nil if all nodes have all partitions
	// keepers are the nodes that groups of one are on. Their disks are never lost, because nothing could replace them.
	keepers membership.NodeSet
}

// drawMembers decides which nodes have each partition. Spreading them, or growing, replaces the size of the cluster.
func (p *plan) drawMembers(o Options) {
	rng := stream(o.Seed, partMembers)
	switch {
	case p.grows:
		p.drawGrowth(o)
		return
	case p.features[featureSpread] && o.Replicas != 1 && o.Replicas != 2:
		p.drawSpread(o)
	case p.replicas > 2 && p.replicas%2 == 0: // A new partition has an odd number of members.
		p.shuffle, p.spread.sizes = rng.Uint64()|1, []int{3, p.replicas - 1}
	case o.Shuffle || oneIn(rng, 4):
		p.shuffle = rng.Uint64() | 1
	}
	p.founders = p.replicas
}

func (p *plan) drawSpread(o Options) {
	rng := stream(o.Seed, partSpread)
	p.replicas = cmp.Or(o.Replicas, pick(rng, 4, 4, 4, 5, 5, 5, 6, 7, 8, 9))
	p.shuffle, p.spread.sizes = rng.Uint64()|1, []int{3, 3}
	p.steps = p.steps * p.replicas / 3 // More nodes need more steps for the same work.
	if p.replicas > 5 {
		p.spread.sizes = append(p.spread.sizes, 5)
	}
	if oneIn(rng, 2) {
		p.spread.sizes, p.spread.keepers = append(p.spread.sizes, 1), membership.SetOfBits(uint64(1+rng.IntN(3)), 0)
	}
}

// isSpread reports whether nodes may lack partitions.
func (p *plan) isSpread() bool { return p.spread.sizes != nil }

// membershipOf returns the latest committed membership of a group. All checks and faults take it from here.
//
// In a run that shuffles, a node has different replica indexes in different groups, so code that takes one for the other fails.
func (w *world) membershipOf(group vsr.GroupID) membership.List {
	if epochs := w.model.epochs[group]; len(epochs) > 1 {
		return epochs[len(epochs)-1]
	}
	return w.firstMembersOf(group)
}

// firstMembersOf returns the members of epoch 0.
func (w *world) firstMembersOf(group vsr.GroupID) membership.List {
	if epochs := w.model.epochs[group]; len(epochs) > 0 {
		return epochs[0]
	}
	return membership.All(w.plan.founders)
}

// drawNodes returns the nodes of a new partition in a cluster with fixed members.
func (p *plan) drawNodes(group uint64) []membership.NodeID {
	rng, nodes := rand.New(rand.NewPCG(p.shuffle, group)), slices.Collect(membership.All(p.replicas).Set().Nodes())
	if p.shuffle != 0 {
		rng.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	}
	if !p.isSpread() {
		return nodes
	}
	size := pick(rng, p.spread.sizes...)
	if size == 1 {
		return []membership.NodeID{pick(rng, slices.Collect(p.spread.keepers.Nodes())...)}
	}
	return nodes[:min(size, len(nodes))]
}

// membersOf returns the nodes that have a group, by id.
func (w *world) membersOf(group vsr.GroupID) (members []*node) {
	for id := range w.membershipOf(group).Set().Nodes() {
		members = append(members, w.nodes[id])
	}
	return members
}

func (n *node) isMember(group vsr.GroupID) bool { return n.w.membershipOf(group).Set().Has(n.id) }

// firstView returns the view in which a group begins.
func (w *world) firstView(group vsr.GroupID) vsr.View {
	return vsr.View(uint64(group) % uint64(w.firstMembersOf(group).Len()))
}

// primaryIn returns the node that leads a view of a group.
func (w *world) primaryIn(group vsr.GroupID, view vsr.View) membership.NodeID {
	members := w.membershipOf(group)
	return members.Node(uint8(int(view) % members.Len()))
}

// firstPrimary returns the node that leads a new group.
func (w *world) firstPrimary(group vsr.GroupID) membership.NodeID {
	return w.primaryIn(group, w.firstView(group))
}

// hasReplica reports whether a node is, or is to become, a member of a group, or learns the metadata.
func (n *node) hasReplica(group vsr.GroupID) bool {
	a, _ := n.w.model.metadata.View().Assignment(uint64(group))
	return group == vsr.MetadataGroup || n.isMember(group) || a.Nodes().Has(n.id)
}
