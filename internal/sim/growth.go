package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/shard"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// growthPlan describes how a cluster changes.
type growthPlan struct {
	// allocates leaves the placement of new partitions, the repairs and the draining to the allocator. The operator's random
	// moves then only give it work.
	allocates bool
	zones     int
}

func (p growthPlan) zoneOf(id membership.NodeID) string {
	if p.zones == 0 {
		return ""
	}
	return fmt.Sprint("z", int(id)%p.zones)
}

func (p *plan) drawGrowth(o Options) {
	rng := stream(o.Seed, partGrowth)
	p.spread = spreadPlan{sizes: []int{3, 3, 3, 5}}
	if nodes := pick(rng, 3, 4, 4, 5, 5, 6, 7, 9); o.Replicas == 0 {
		p.replicas = nodes
	}
	p.replicas = max(p.replicas, 3)
	p.founders = min(pick(rng, 1, 1, 3, 3, 3, 4, 5), p.replicas)
	p.growth = growthPlan{allocates: oneIn(rng, 3), zones: pick(rng, 0, 0, 2, 3)}
	switch {
	case p.growth.allocates && p.founders == 1: // Any node may get a group of one, until three are active.
		p.spread.keepers = membership.Everyone
	case !p.growth.allocates && (p.founders == 1 || oneIn(rng, 3)):
		p.spread.sizes, p.spread.keepers = append(p.spread.sizes, 1), membership.SetOf(0)
	}
}

// mayCorrupt reports whether faults may corrupt a copy of something. A move to a single member could leave only that copy.
func (w *world) mayCorrupt() bool { return !w.plan.grows || w.plan.spread.keepers.Empty() }

// admission is the state of a disk that joins a running cluster. It is zero for a founder.
type admission struct {
	disk     topology.DiskID
	pending  bool // The node does not start yet.
	memberID uint64
	// inherited means that the disk has the id and the member ids of the lost one.
	inherited bool
}

// growth plays the operator of a cluster whose metadata stores its nodes. It admits new disks, and gives their groups new members on them. If
// the cluster grows, it also admits and removes nodes all the time, and moves groups at random.
// It reads the model's metadata, so its requests are outdated only by their own delays.
type growth struct {
	w   *world
	rng *rand.Rand

	raising  bool // The op that first stores the nodes may be proposed. A disk that is replaced from now on may not be the one that the op names
	raised   bool // The planned steps count from there.
	founders []topology.DiskID
	// changing is the node that joins or leaves. There is one at a time, because a new node gets the lowest free id, which
	// must be its own.
	changing *node
	leaves   bool

	steered    vsr.GroupID
	wish       wish // for that group; nil if there is none
	replicated int  // consecutive steps in which no group had a single member, and none was to be expected
	shrunk     bool // A group of a cluster that does not grow was asked to drop a member.
	settled    bool // The faults have ended, and all changes have once.

	faults moveFaults
}

// wish says which nodes the next members of a group must include, and which they must not. It is dropped unless ok.
type wish func(topology.Assignment) (with, without membership.NodeSet, ok bool)

// steer makes the operator move a group as soon and as often as it can, for as long as the wish holds.
func (g *growth) steer(group vsr.GroupID, w wish) { g.steered, g.wish = group, w }

func newGrowth(w *world) *growth {
	g := &growth{w: w, rng: stream(w.seed, partGrowth+1)}
	g.faults = moveFaults{w: w, rng: stream(w.seed, partGrowth+3), proposed: map[vsr.GroupID]vsr.Identity{}}
	for _, n := range w.nodes[w.plan.founders:] {
		g.awaitAdmission(n)
	}
	return g
}

func (g *growth) view() *metadata.View { return g.w.model.metadata.View() }

func (g *growth) awaitAdmission(n *node) {
	n.admission = admission{pending: true, disk: topology.DiskID{1}}
	_, _ = randomBytes{g.rng}.Read(n.admission.disk[1:])
}

// emptied is called when a node has got an empty disk. That of one of two founders takes the id of the lost one.
func (g *growth) emptied(n *node) {
	former, known := g.view().Node(n.id)
	switch {
	case known && g.view().IsFixedPair():
		n.admission = admission{disk: former.Disk, inherited: true}
		g.w.cover.Inheritances++
	case g.view().HasFounders():
		g.awaitAdmission(n)
	}
}

// isNeeded reports whether the cluster has several nodes.
func (g *growth) isNeeded() bool {
	return g.w.plan.replicas > 1
}

func (g *growth) begin() {
	if !g.isNeeded() {
		return
	}
	most := 100 * millisecond
	if g.w.mirrors != nil && !g.w.faultsEnded { // Moves would take most of the steps.
		most *= 5
	}
	if g.w.tier != nil && !g.w.faultsEnded && g.raised && g.changing == nil {
		most = 400 * millisecond
	}
	g.w.after(between(g.rng, 10*millisecond, most), func() {
		g.step()
		g.begin()
	})
}

func (g *growth) step() {
	if !g.view().HasFounders() {
		return
	}
	g.changeNodes()
	g.releaseKeepers()
	var requests, cancels []topology.ReassignEntry
	var none membership.NodeSet
	allocates, rarity := g.w.plan.growth.allocates, 6
	if allocates {
		rarity = 30
	}
	for a := range g.view().Assignments() {
		random := g.w.plan.grows && !g.w.faultsEnded
		switch {
		case a.Reassigning():
			if !a.Cancelled && random && oneIn(g.rng, 40) {
				cancels = append(cancels, a.Entry())
			}
		case random && g.wish != nil && g.steered == vsr.GroupID(a.Group):
			if with, without, ok := g.wish(a); ok {
				requests = append(requests, a.Entry(g.choose(g.view(), with, without)...))
			} else {
				g.wish = nil
			}
		case !g.w.plan.grows && g.mustMove(a):
			requests = append(requests, a.Entry(g.sameNodes(a.Recorded)...))
		case !allocates && g.mustMove(a) || random && oneIn(g.rng, rarity):
			requests = append(requests, a.Entry(g.choose(g.view(), none, none)...))
		}
	}
	g.reassign(topology.ReassignRequest, requests)
	g.reassign(topology.ReassignCancel, cancels)
}

// sameNodes returns the nodes of a group for a reassignment. That needs an odd number of at most five, and a group of all
// founders may have more.
func (g *growth) sameNodes(members membership.List) (nodes []membership.NodeID) {
	for m := range members.All() {
		nodes = append(nodes, membership.NodeID(m.Node))
	}
	for len(nodes)%2 == 0 || len(nodes) > schema.TopicReplicasMax {
		dropped := g.rng.IntN(len(nodes))
		nodes, g.shrunk = slices.Delete(nodes, dropped, dropped+1), true
	}
	return nodes
}

// mayHaveMoved reports whether a node may have a replica of a group of which it is no member.
func (g *growth) mayHaveMoved() bool { return g.w.plan.grows || g.shrunk }

// releaseKeepers lets all disks be lost once the allocator has given every group three members. That must have held for
// a while, because the primary may have chosen the nodes of a partition that is not committed yet.
func (g *growth) releaseKeepers() {
	if g.w.plan.spread.keepers != membership.Everyone {
		return
	}
	if g.replicated++; g.underReplicated() != "" {
		g.replicated = 0
	}
	if g.replicated == 20 {
		g.w.logf("every group has several members")
		g.w.plan.spread.keepers = membership.NodeSet{}
	}
}

// underReplicated describes what keeps a cluster from having three replicas of everything, or returns "".
func (g *growth) underReplicated() string {
	active := 0
	for n := range g.view().Nodes() {
		if n.State == topology.NodeActive {
			active++
		}
	}
	for a := range g.view().Assignments() {
		if active < 3 || a.Recorded.Len() < 3 || a.Wanted.Len() == 1 {
			return fmt.Sprintf("%d nodes are active, and the metadata has %+v", active, a)
		}
	}
	return ""
}

// nameFounders returns the disks for the raise that first stores the nodes. It returns nil while one is not formatted, or is recovering.
func (g *growth) nameFounders() (founders []topology.NodeInfo) {
	for _, n := range g.w.nodes[:g.w.plan.founders] {
		id, err := superblock.DecodeIdentity(n.disk.Bytes(superblock.IdentityName))
		if err != nil || n.replaced && !g.raising {
			return nil
		}
		if n.replaced { // It is refused later, and replaced again.
			id.Node[0]++
		}
		founders = append(founders, topology.NodeInfo{ID: n.id, Name: n.String(), Disk: id.Node})
	}
	g.raising = true
	return founders
}

// changeNodes admits the disks that wait for that, and now and then removes a node.
func (g *growth) changeNodes() {
	for _, n := range g.w.nodes {
		_, known := g.view().Node(n.id)
		if !known && g.changing == nil {
			g.changing = n
		}
		if n.admission.pending && (known || g.changing == n && !g.leaves) {
			g.submit(schema.OperationNode, topology.NodeOp{Step: topology.NodeAdmit, Replace: true, NodeInfo: topology.NodeInfo{Name: n.String(), Disk: n.admission.disk}}.Encode())
		}
	}
	keepers := g.w.plan.spread.keepers
	if n := pick(g.rng, g.w.nodes...); g.w.plan.grows && g.changing == nil && !g.w.faultsEnded && oneIn(g.rng, 10) && !keepers.Has(n.id) && (len(g.w.nodes) > 3 || !keepers.Empty()) {
		g.w.logf("%v is to leave", n)
		g.changing, g.leaves = n, true
	}
	if n := g.changing; g.leaves && !n.admission.pending {
		switch node, ok := g.view().Node(n.id); {
		case !ok || node.State == topology.NodeDraining:
		case g.w.plan.growth.allocates:
			g.submit(schema.OperationNode, topology.NodeOp{Step: topology.NodeSetState, State: topology.NodeDraining, NodeInfo: topology.NodeInfo{Disk: node.Disk}}.Encode())
		case g.view().ReplicasOn(n.id) == (topology.ReplicaCounts{}):
			g.submit(schema.OperationNode, topology.NodeOp{Step: topology.NodeRemove, NodeInfo: topology.NodeInfo{Disk: node.Disk}}.Encode())
		}
	}
}

// nodesChanged starts the nodes that the metadata has admitted, and stops one that it has removed, unless that stops by
// itself first.
func (g *growth) nodesChanged() {
	if !g.raised {
		g.raised = true
		for n := range g.view().Nodes() {
			g.founders = append(g.founders, n.Disk)
		}
		if g.w.plan.grows {
			g.w.plan.steps += g.w.plan.steps / 2
		}
		if g.w.plan.grows || g.w.plan.cluster.from.IsServed() {
			g.w.plan.steps += g.w.steps
		}
	}
	for _, n := range g.w.nodes {
		node, known := g.view().Node(n.id)
		switch {
		case known && n.admission.pending && node.Disk == n.admission.disk:
			g.w.logf("%v is admitted, from member id %d on", n, node.FirstMemberID)
			g.w.cover.Admissions++
			n.admission.pending, n.admission.memberID = false, node.FirstMemberID
			if g.changing == n && !g.leaves {
				g.changing = nil
			}
			if n != g.w.transfers.away {
				g.w.nemesis.revive(n)
			}
		case !known && g.changing == n && g.leaves:
			g.w.after(between(g.rng, 1, second), func() {
				// It may have lost its disk meanwhile, and then has nothing that makes it stop by itself.
				if _, known := g.view().Node(n.id); !known && g.changing == n && g.leaves {
					g.retire(n)
				}
			})
		}
	}
}

// retire takes the disk of a node that the cluster does not know, and lets the node join with an empty one.
func (g *growth) retire(n *node) {
	if n.engine != nil {
		n.crash(endKill)
	}
	if _, known := g.view().Node(n.id); known {
		n.replace()
		if n.admission.inherited { // Any other disk starts with its admission.
			g.w.nemesis.revive(n)
		}
		return
	}
	g.w.logf("%v has left", n)
	g.w.cover.Removals++
	g.leaves, n.replaced = false, false
	n.emptyDisk()
}

// expels reports whether a node has rightly refused to run, because the cluster does not know its disk.
func (g *growth) expels(n *node, err error) bool {
	refusal, _ := errors.AsType[*galgo.Error](err)
	if !errors.Is(err, shard.ErrDiskUnknown) && (refusal == nil || refusal.Code != topology.CodeNodeOutdated) || g.isNamed(n) {
		return false
	}
	g.retire(n)
	return true
}

func (g *growth) isNamed(n *node) bool {
	id, err := superblock.DecodeIdentity(n.disk.Bytes(superblock.IdentityName))
	node, known := g.view().Node(n.id)
	return known && (err != nil || node.Disk == id.Node)
}

// isFounder reports whether the op that raised the level has named the disk of a node. It may have been removed since.
func (g *growth) isFounder(n *node) bool {
	id, err := superblock.DecodeIdentity(n.disk.Bytes(superblock.IdentityName))
	return n.admission.memberID == 0 && (err != nil || slices.Contains(g.founders, id.Node))
}

// mustMove reports whether a group has a member on a node that leaves, or on a former disk.
func (g *growth) mustMove(a topology.Assignment) bool {
	for m := range a.Recorded.All() {
		if n := g.w.nodes[m.Node]; g.leaves && n == g.changing || m.ID < n.admission.memberID {
			return true
		}
	}
	return false
}

// choose draws the nodes of a group. A single member is on a keeper.
func (g *growth) choose(v *metadata.View, with, without membership.NodeSet) (nodes []membership.NodeID) {
	for n := range v.Nodes() {
		if !g.leaves || n.ID != g.changing.id {
			nodes = append(nodes, n.ID)
		}
	}
	g.rng.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	rank := func(n membership.NodeID) int {
		return without.Intersect(membership.SetOf(n)).Len() - with.Intersect(membership.SetOf(n)).Len()
	}
	slices.SortStableFunc(nodes, func(a, b membership.NodeID) int { return rank(a) - rank(b) })
	switch size := pick(g.rng, g.w.plan.spread.sizes...); {
	case size == 1 || len(nodes) < 3:
		return []membership.NodeID{0}
	case size > len(nodes)-without.Len():
		return nodes[:3]
	default:
		return nodes[:size]
	}
}

func (g *growth) reassign(step topology.ReassignStep, entries []topology.ReassignEntry) {
	if len(entries) > 0 {
		g.submit(schema.OperationReassign, topology.ReassignOp{Step: step, Groups: entries}.Encode())
	}
}

// submit sends a request to any node that runs. The next step repeats it if it has had no effect.
func (g *growth) submit(op schema.Operation, body []byte) {
	if up := slices.DeleteFunc(slices.Clone(g.w.nodes), func(n *node) bool { return n.engine == nil || n.paused }); len(up) > 0 {
		pick(g.rng, up...).cluster.Router.Metadata(metadata.Request{Operation: op, Body: body}, func(metadata.Response) {})
	}
}

// missing describes why a node has not recovered from the loss of its disk, or returns "".
func (g *growth) missing(n *node) string {
	if n.admission.memberID == 0 {
		return "its disk is not admitted"
	}
	for a := range g.view().Assignments() {
		for _, m := range slices.Concat(a.Recorded.Slice(), a.Wanted.Slice()) {
			if m.Node == uint8(n.id) && m.ID < n.admission.memberID {
				return fmt.Sprintf("its former disk is in %+v", a)
			}
		}
	}
	return ""
}

// waitsFor describes a change of the cluster that has not ended, or returns "".
func (g *growth) waitsFor() string {
	switch {
	case !g.isNeeded():
		return ""
	case !g.view().HasFounders():
		return "the level is not raised"
	case g.changing != nil:
		return fmt.Sprintf("%v joins or leaves", g.changing)
	}
	for a := range g.view().Reassignments() {
		detail := fmt.Sprintf("the reassignment %+v is open", a)
		for _, n := range g.w.nodes {
			if n.engine == nil {
				continue
			}
			if s, ok := n.status(vsr.GroupID(a.Group)); ok {
				detail += fmt.Sprintf("; %v#%d %s verdict %d", n, s.MemberID, statusString(s), s.Verdict)
			}
		}
		return detail
	}
	for _, n := range g.w.nodes {
		if n.engine == nil {
			return fmt.Sprintf("%v is down", n)
		}
		if n.replaced {
			return fmt.Sprintf("%v has not recovered: %s", n, n.missing())
		}
	}
	if left := g.underReplicated(); left != "" && g.w.plan.growth.allocates {
		return left
	}
	g.settled = true
	return ""
}

// ends checks that all changes end while the load goes on.
func (g *growth) ends() {
	if g.isNeeded() {
		g.w.awaitUnderLoad(g.waitsFor)
	}
}

// peers implements engine.Options.Peers. All nodes of a run are linked.
func (n *node) peers() membership.NodeSet {
	return membership.All(len(n.w.nodes)).Set().Without(n.id)
}
