package sim

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"

	"galgo"
	"galgo/internal/cluster/upgrade"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
)

// upgradedName in Options.Faults lets the cluster begin on an earlier release. It replaces no drawn fault.
const upgradedName = "upgraded"

// clusterPlan says where a cluster comes from.
type clusterPlan struct {
	from schema.Level // the level that its first release gives it
	// upgradeAt is the step from which the nodes restart with this release, unless the cluster is new.
	upgradeAt int
	// stays means that nobody runs galgo cluster upgrade afterwards.
	stays bool
}

var newCluster = clusterPlan{from: schema.LevelKnown}

func (c clusterPlan) isNew() bool { return c.from == schema.LevelKnown }

func (c clusterPlan) String() string {
	if c.isNew() {
		return "new"
	}
	return fmt.Sprintf("upgraded from level %d at step %d", c.from, c.upgradeAt)
}

// drawOrigin gives four runs in five a new cluster, unless an upgraded one is asked for.
func (p *plan) drawOrigin(seed uint64, upgraded bool) {
	rng := stream(seed, partCluster)
	p.cluster = newCluster
	if oneIn(rng, 5) || upgraded {
		from := pick(rng, schema.Level2, schema.Level2, schema.Level3, schema.Level4, schema.Level5, schema.Level6)
		p.cluster = clusterPlan{from: from, upgradeAt: rng.IntN(p.steps/3 + 1), stays: oneIn(rng, 4)}
	}
	if p.replicas == 1 && p.cluster.from == schema.Level4 { // That level needs links.
		p.cluster.from = schema.Level5
	}
}

// upgrader plays the operator who takes a cluster to this release, and crashes nodes while they raise its level.
//
// An earlier release is played by this one, with the level of that release. So its metadata has the old ops and effects, while
// its partitions have today's. Stored directories of the real releases are tested in package test.
type upgrader struct {
	w   *world
	rng *rand.Rand

	begun   bool
	crashes int
	loadDue bool // the level is served, and the event that begins the load of all features has not run yet
	// oldHeads has the highest op of each group that a process of the earlier release has had.
	oldHeads map[vsr.GroupID]vsr.Op
}

// raiseCrashesMax limits the raises of a run that crashes are aimed at, so that one succeeds in the end.
const raiseCrashesMax = 4

func newUpgrader(w *world) *upgrader {
	return &upgrader{w: w, rng: stream(w.seed, partLevel+1<<20), oldHeads: map[vsr.GroupID]vsr.Op{}}
}

func (w *world) level() schema.Level { return w.model.metadata.View().Level() }

// servesOldLevel reports whether the node runs a release before the previous one. Such a node has no link to this release.
func (n *node) servesOldLevel() bool { return n.old && !n.w.plan.cluster.from.IsServed() }

// levelServed returns engine.Options.LevelServed.
func (n *node) levelServed() schema.Level {
	if n.servesOldLevel() {
		return schema.Level1
	}
	return schema.LevelServed
}

// levelAllowed returns the highest level of the node's release.
func (n *node) levelAllowed() schema.Level {
	if n.old {
		return n.w.plan.cluster.from
	}
	return schema.LevelKnown
}

// passGate calls open when the current process of a node may serve clients.
func (n *node) passGate(open func()) {
	if n.servesOldLevel() || n.engine.View().Level().IsServed() {
		open()
		return
	}
	n.tasks.Go(func() {
		if n.upgrades.AwaitServed(context.Background(), func(string) {}) == nil {
			open()
		}
	})
}

func (n *node) newUpgrades(rng *rand.Rand) *upgrade.Service {
	e, tasks, cluster := n.engine, n.tasks, n.cluster
	o := upgrade.Options{
		View: e.View, Single: cluster == nil, Random: rng.Uint64, Clock: tasks, Log: slog.New(slog.DiscardHandler),
		Leads: func() bool {
			leader, known := e.MetadataLeader()
			return known && leader == n.id && e.Current()
		},
		Survey: upgrade.SurveyOfSingle(topology.NodeInfo{Name: n.String(), Disk: e.Replicas().DiskID()}, n.levelAllowed()),
	}
	if cluster != nil {
		o.Survey = cluster.Resize.SurveyForUpgrade
	}
	o.Submit = func(ctx context.Context, req metadata.Request) error {
		n.w.growth.raising = true
		n.w.upgrader.crashDuringRaise(n)
		if cluster != nil {
			return cluster.Resize.Submit(ctx, req)
		}
		r, _ := clock.Await(ctx, tasks, tasks.Now().Add(duration(5*second)), func(done func(metadata.Response)) { e.Metadata(req, done) })
		if r.Outcome != metadata.OutcomeReply {
			return &galgo.Error{Code: galgo.CodeTransientNotCommitted}
		}
		return nil
	}
	return upgrade.New(o)
}

// crashDuringRaise may crash the node that proposes a raise, others, or all, within the time that the op takes.
func (u *upgrader) crashDuringRaise(proposer *node) {
	w := u.w
	if w.plan.cluster.isNew() || !w.plan.hasFaults() || w.faultsEnded || u.crashes == raiseCrashesMax || u.crashes > 0 && oneIn(u.rng, 2) {
		return
	}
	u.crashes++
	victims := pick(u.rng, []*node{proposer}, []*node{pick(u.rng, w.nodes...)}, w.nodes)
	for _, n := range victims {
		process := n.process
		w.after(between(u.rng, 1, 2*(w.plan.nodes.jobMax+w.plan.network.delayMax)), func() {
			if n.engine == nil || n.process != process || w.faultsEnded || w.nemesis.mustNotDisturb() {
				return
			}
			w.cover.CrashesInRaise++
			n.crash(w.nemesis.ending())
			w.nemesis.revive(n)
		})
	}
}

// begin gives the cluster its first level, and upgrades it later.
func (u *upgrader) begin() {
	first := u.w.clientSet.clients[0]
	first.begun()
	first.raiseToFirstLevel()
	if !u.w.plan.cluster.isNew() {
		u.operate()
	}
}

// raiseToFirstLevel stands in for a release that creates a cluster. It does not wait until all nodes run at once, as the nodes
// themselves do, because faults would make that take most of a run.
func (c *client) raiseToFirstLevel() {
	w := c.w
	if w.level() >= w.plan.cluster.from || w.upgrader.begun {
		c.done()
		return
	}
	raise := metadata.RaiseLevel{Level: w.plan.cluster.from, ID: metadata.ClusterID{1, byte(c.rng.Uint64()), byte(c.rng.Uint64())}}
	if raise.Level >= schema.Level4 {
		raise.Founders = w.growth.nameFounders()
	}
	if raise.Level >= schema.Level4 && raise.Founders == nil {
		w.after(c.backoff(), c.raiseToFirstLevel)
		return
	}
	if e := c.node.engine; e != nil && !c.node.paused {
		e.Metadata(metadata.Request{Operation: schema.OperationRaiseLevel, Body: raise.Encode()}, func(metadata.Response) {})
	}
	c.move()
	c.aimAt(vsr.MetadataGroup)
	w.after(c.backoff(), c.raiseToFirstLevel)
}

// operate takes the operator's next step, until none is left. The nodes restart one after the other, at once or with pauses.
func (u *upgrader) operate() {
	w := u.w
	w.after(between(u.rng, 1, pick(u.rng, millisecond, 30*millisecond, 500*millisecond)), func() {
		waiting := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n.upgraded })
		switch {
		case u.waitsFor() == "":
			return
		case w.steps < w.plan.cluster.upgradeAt && !w.faultsEnded:
		case w.nemesis.mustNotDisturb() && !w.tier.starves(): // The cold tier of an old cluster starves until the raise.
		case len(waiting) > 0:
			u.restart(pick(u.rng, waiting...))
		case !w.plan.cluster.stays && (w.faultsEnded || oneIn(u.rng, 10)):
			u.runCommand(pick(u.rng, w.nodes...))
		}
		u.operate()
	})
}

func (u *upgrader) restart(n *node) {
	u.w.logf("%v gets this release", n)
	u.begun, n.upgraded = true, true
	if n.engine != nil {
		n.crash(u.w.nemesis.ending())
		u.w.nemesis.revive(n)
	}
}

// runCommand is galgo cluster upgrade.
func (u *upgrader) runCommand(n *node) {
	if n.open && !n.paused {
		upgrades := n.upgrades
		n.tasks.Go(func() { _ = upgrades.Upgrade(context.Background(), schema.LevelKnown) }) // The operator tries again.
	}
}

// waitsFor describes the part of the upgrade that has not ended, or returns "".
func (u *upgrader) waitsFor() string {
	w := u.w
	for _, n := range w.nodes {
		if !w.plan.cluster.isNew() && !n.upgraded {
			return fmt.Sprintf("%v has the earlier release", n)
		}
	}
	if level := w.level(); !level.IsServed() || level < schema.LevelKnown && !w.plan.cluster.stays {
		return fmt.Sprintf("the cluster is at level %d", level)
	}
	if u.loadDue {
		return "the load of all features has not begun"
	}
	return ""
}

// ends checks that the upgrade ends once the faults have.
func (u *upgrader) ends() {
	w := u.w
	for until := w.now + convergeTimeout; u.waitsFor() != "" && w.step(); {
		if w.now > until {
			w.fail("liveness", "the upgrade has not ended %d s after all faults: %s", convergeTimeout/second, u.waitsFor())
		}
	}
}

// processEnds is called while the node still has its engine.
func (u *upgrader) processEnds(n *node) {
	if n.engine == nil || !n.servesOldLevel() {
		return
	}
	for _, s := range u.w.statuses(n) {
		u.oldHeads[s.Group] = max(u.oldHeads[s.Group], s.Head)
	}
}

// checkCommit fails the run if this release has proposed anything before the raise, apart from what consensus itself needs. It is
// called with each op that a node is the first to apply.
func (u *upgrader) checkCommit(n *node, p *vsr.Prepare) {
	if n.servesOldLevel() || u.w.level().IsServed() || p.Op <= u.oldHeads[p.Group] || p.Operation == vsr.OperationReconfigure {
		return
	}
	op := schema.Operation(p.Operation)
	if p.Group != vsr.MetadataGroup || op != schema.OperationRaiseLevel && op != schema.OperationSweepTokens {
		u.w.fail("level", "op %d of group %d has operation %d, and was proposed before the raise, at level %d", p.Op, p.Group, p.Operation, u.w.level())
	}
}

// raised is called after each op of the metadata. The load of all features begins when the level is served, and gets its steps.
func (u *upgrader) raised(before schema.Level) {
	w := u.w
	if before.IsServed() || !w.level().IsServed() || w.plan.cluster.from.IsServed() {
		return
	}
	w.cover.OldClustersRaised++
	w.plan.steps += w.steps
	u.loadDue = true
	w.after(0, func() {
		u.loadDue = false
		w.beginFeatures()
	})
}
