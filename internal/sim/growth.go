package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"galgo"
	"galgo/internal/membership"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/shard"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// growName in Options.Faults makes nodes join and leave, and groups move among them. Like spreadName, it is no fault.
const growName = "grow"

// drawGrowth lets the cluster change if the options ask for that. It returns them without growName.
func (p *plan) drawGrowth(o Options) Options {
	rng, named := stream(o.Seed, partGrowth), slices.Contains(o.Faults, growName)
	o.Faults = slices.DeleteFunc(slices.Clone(o.Faults), func(name string) bool { return name == growName })
	if p.founders = p.replicas; !named {
		return o
	}
	p.grows, p.shuffle, p.spread = true, 0, spreadPlan{sizes: []int{3, 3, 3, 5}}
	if nodes := pick(rng, 3, 4, 4, 5, 5, 6, 7, 9); o.Replicas == 0 {
		p.replicas = nodes
	}
	p.replicas = max(p.replicas, 3)
	if p.founders = min(pick(rng, 1, 1, 3, 3, 3, 4, 5), p.replicas); p.founders == 1 || oneIn(rng, 2) {
		p.spread.sizes, p.spread.keepers = append(p.spread.sizes, 1), membership.SetOf(0)
	}
	return o
}

// fitGrowth raises the level early, and drops the faults that aim at fixed members.
func (p *plan) fitGrowth() {
	if !p.grows {
		return
	}
	p.work.raiseAt %= p.steps / 16
	for _, f := range []fault{faultFork, faultFailover, faultRevoke, faultHoles, faultDecay, faultSpoil} {
		p.faults[f] = false
	}
}

// admission is the state of a disk that joins a running cluster. It is zero for a founder.
type admission struct {
	disk     metadata.DiskID
	pending  bool // The node does not start yet.
	memberID uint64
}

// growth plays the operator of a cluster that changes all the time: it admits and removes nodes, and moves groups at random.
// It reads the model's metadata, so its requests are outdated only by their own delays.
type growth struct {
	w   *world
	rng *rand.Rand

	raising bool // to level 4; a disk that is replaced from now on may not be the one that the op names
	raised  bool // The planned steps count from there.
	// changing is the node that joins or leaves. There is one at a time, because a new node gets the lowest free id, which
	// must be its own.
	changing *node
	leaves   bool
}

func newGrowth(w *world) *growth {
	g := &growth{w: w, rng: stream(w.seed, partGrowth+1)}
	for _, n := range w.nodes[w.plan.founders:] {
		g.awaitAdmission(n)
	}
	return g
}

func (g *growth) view() *metadata.View { return g.w.model.metadata.View() }

func (g *growth) awaitAdmission(n *node) {
	n.admission = admission{pending: true, disk: metadata.DiskID{1}}
	_, _ = randomBytes{g.rng}.Read(n.admission.disk[1:])
}

// emptied is called when a node has got an empty disk.
func (g *growth) emptied(n *node) {
	if g.view().Level() >= schema.Level4 {
		g.awaitAdmission(n)
	}
}

func (g *growth) begin() {
	if !g.w.plan.grows {
		return
	}
	g.w.after(between(g.rng, 10*millisecond, 100*millisecond), func() {
		g.step()
		g.begin()
	})
}

func (g *growth) step() {
	if level := g.view().Level(); level < schema.Level4 {
		if level == schema.Level3 {
			g.raise()
		}
		return
	}
	g.changeNodes()
	var requests, cancels []metadata.ReassignEntry
	for a := range g.view().Assignments() {
		switch random := !g.w.faultsEnded; {
		case a.Reassigning():
			if !a.Cancelled && random && oneIn(g.rng, 40) {
				cancels = append(cancels, a.Entry())
			}
		case g.mustMove(a) || random && oneIn(g.rng, 6):
			requests = append(requests, a.Entry(g.choose(g.rng, g.view())...))
		}
	}
	g.reassign(metadata.ReassignRequest, requests)
	g.reassign(metadata.ReassignCancel, cancels)
}

// raise names the disks of the founders, unless one is recovering.
func (g *growth) raise() {
	o := metadata.RaiseLevel{Level: schema.Level4, ID: metadata.ClusterID{1}}
	for _, n := range g.w.nodes[:g.w.plan.founders] {
		id, err := superblock.DecodeIdentity(n.disk.Bytes(superblock.IdentityName))
		if err != nil || n.replaced && !g.raising {
			return
		}
		if n.replaced { // It is refused later, and replaced again.
			id.Node[0]++
		}
		o.Founders = append(o.Founders, metadata.NodeInfo{ID: n.id, Name: n.String(), Disk: id.Node})
	}
	g.raising = true
	g.submit(schema.OperationRaiseLevel, o.Encode())
}

// changeNodes admits the disks that wait for that, and now and then removes a node.
func (g *growth) changeNodes() {
	for _, n := range g.w.nodes {
		_, known := g.view().Node(n.id)
		if !known && g.changing == nil {
			g.changing = n
		}
		if n.admission.pending && (known || g.changing == n && !g.leaves) {
			g.submit(schema.OperationNode, metadata.NodeOp{Step: metadata.NodeAdmit, Replace: true, NodeInfo: metadata.NodeInfo{Name: n.String(), Disk: n.admission.disk}}.Encode())
		}
	}
	keepers := g.w.plan.spread.keepers
	if n := pick(g.rng, g.w.nodes...); g.changing == nil && !g.w.faultsEnded && oneIn(g.rng, 10) && !keepers.Has(n.id) && (len(g.w.nodes) > 3 || !keepers.Empty()) {
		g.w.logf("%v is to leave", n)
		g.changing, g.leaves = n, true
	}
	if n := g.changing; g.leaves && !n.admission.pending {
		if node, ok := g.view().Node(n.id); ok && g.view().ReplicasOn(n.id) == (metadata.ReplicaCounts{}) {
			g.submit(schema.OperationNode, metadata.NodeOp{Step: metadata.NodeRemove, NodeInfo: metadata.NodeInfo{Disk: node.Disk}}.Encode())
		}
	}
}

// nodesChanged starts the nodes that the metadata has admitted, and stops one that it has removed, unless that stops by
// itself first.
func (g *growth) nodesChanged() {
	if !g.raised {
		g.raised = true
		g.w.plan.steps += g.w.steps + g.w.plan.steps/2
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
			g.w.nemesis.revive(n)
		case !known && g.changing == n && g.leaves:
			was := n.admission
			g.w.after(between(g.rng, 1, second), func() {
				if n.admission == was {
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
	if !errors.Is(err, shard.ErrDiskUnknown) && (refusal == nil || refusal.Code != metadata.CodeNodeOutdated) || g.isNamed(n) {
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

func (g *growth) isFounder(n *node) bool { return n.admission.memberID == 0 && g.isNamed(n) }

// mustMove reports whether a group has a member on a node that leaves, or on a former disk.
func (g *growth) mustMove(a metadata.Assignment) bool {
	for m := range a.Recorded.All() {
		if n := g.w.nodes[m.Node]; g.leaves && n == g.changing || m.ID < n.admission.memberID {
			return true
		}
	}
	return false
}

// choose draws the nodes of a group. A single member is on a keeper.
func (g *growth) choose(rng *rand.Rand, v *metadata.View) (nodes []membership.NodeID) {
	for n := range v.Nodes() {
		if !g.leaves || n.ID != g.changing.id {
			nodes = append(nodes, n.ID)
		}
	}
	rng.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	switch size := pick(rng, g.w.plan.spread.sizes...); {
	case size == 1 || len(nodes) < 3:
		return []membership.NodeID{0}
	case size > len(nodes):
		return nodes[:3]
	default:
		return nodes[:size]
	}
}

// chooser returns engine.Options.ChooseNodes.
func (g *growth) chooser() metadata.ChooseNodes {
	if !g.w.plan.grows {
		return nil
	}
	return func(v *metadata.View, topics []metadata.NewPartitions) (chosen [][]membership.NodeID) {
		for _, t := range topics {
			for range t.Count {
				chosen = append(chosen, g.choose(g.rng, v))
			}
		}
		return chosen
	}
}

func (g *growth) reassign(step metadata.ReassignStep, entries []metadata.ReassignEntry) {
	if len(entries) > 0 {
		g.submit(schema.OperationReassign, metadata.ReassignOp{Step: step, Groups: entries}.Encode())
	}
}

// submit sends a request to any node that runs. The next step repeats it if it has had no effect.
func (g *growth) submit(op schema.Operation, body []byte) {
	if up := slices.DeleteFunc(slices.Clone(g.w.nodes), func(n *node) bool { return n.engine == nil || n.paused }); len(up) > 0 {
		pick(g.rng, up...).router.Metadata(metadata.Request{Operation: op, Body: body}, func(metadata.Response) {})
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
	case !g.w.plan.grows:
		return ""
	case g.view().Level() < schema.Level4:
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
	if i := slices.IndexFunc(g.w.nodes, func(n *node) bool { return n.engine == nil || n.replaced }); i >= 0 {
		return fmt.Sprintf("%v is down or has not recovered", g.w.nodes[i])
	}
	return ""
}

// ends checks that all changes end while the load goes on.
func (g *growth) ends() {
	if g.w.plan.grows {
		g.w.awaitUnderLoad(g.waitsFor)
	}
}

// peers implements engine.Options.Peers. All nodes of a run are linked.
func (n *node) peers() membership.NodeSet {
	return membership.All(len(n.w.nodes)).Set().Without(n.id)
}

// recordInterval is how often a node looks for reassignments that it can end.
const recordInterval = 50 * millisecond

func (n *node) recordReassignments() {
	n.after(recordInterval, func() {
		n.engine.Replicas().Recordable(func(entries []metadata.ReassignEntry) {
			if len(entries) > 0 {
				n.router.Metadata(metadata.Request{Operation: schema.OperationReassign, Body: metadata.ReassignOp{Step: metadata.ReassignRecord, Groups: entries}.Encode()}, func(metadata.Response) {})
			}
		})
		n.recordReassignments()
	})
}
