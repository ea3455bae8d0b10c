package sim

import (
	"fmt"
	"math"

	"galgo"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// These names in Options.Faults choose the origin of the cluster. They replace no drawn fault.
const (
	upgradedName = "upgraded" // it begins at level 2, and is raised to level 3 and then beyond it under load
	oldName      = "old"      // it begins at level 2, and is raised at most to level 3
)

// clusterPlan says where a cluster comes from.
type clusterPlan struct {
	level schema.Level // the highest to which it is raised
	isNew bool         // it has that level before it has a root user
}

var newCluster = clusterPlan{level: schema.LevelKnown, isNew: true}

func (c clusterPlan) String() string {
	if c.isNew {
		return fmt.Sprintf("new at level %d", c.level)
	}
	return fmt.Sprintf("from level 2 up to %d", c.level)
}

// takeOrigin removes the names of origins from the faults. Without one, four runs in five have a new cluster. Half of the
// others are upgraded, and the rest keep the rules of old levels under test. A run that needs a higher level gets the newest.
func (o *Options) takeOrigin(needed schema.Level) clusterPlan {
	rng := stream(o.Seed, partCluster)
	old := clusterPlan{level: schema.Level3}
	upgraded := clusterPlan{level: pick(rng, schema.Level4, schema.Level5, schema.LevelKnown, schema.LevelKnown)}
	c := newCluster
	if oneIn(rng, 5) {
		c = pick(rng, old, upgraded)
	}
	if o.takeFault(oldName) {
		c = old
	}
	if o.takeFault(upgradedName) {
		c = upgraded
	}
	if c.level < needed {
		c.level = schema.LevelKnown
	}
	return c
}

// drawRaise draws when the level is first raised, and the limits that depend on it.
func (p *plan) drawRaise(seed uint64) {
	rng, w := stream(seed, partLevel), &p.work
	if p.replicas == 1 && p.cluster.level == schema.Level4 { // That level needs links.
		p.cluster.level = schema.LevelKnown
	}
	w.maxSize = pick[uint64](rng, 0, galgo.SegmentSizeMin)
	switch {
	case p.cluster.isNew:
		w.producers = pick(rng, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2)
	case p.cluster.level > schema.Level3:
		w.raiseAt = rng.IntN(p.steps/3 + 1)
	default:
		w.raiseAt = pick(rng, 0, rng.IntN(p.steps), rng.IntN(p.steps), math.MaxInt)
	}
}

func (w *world) level() schema.Level { return w.model.metadata.View().Level() }

// hasLevel reports whether the cluster has reached the level of its plan.
func (w *world) hasLevel() bool { return w.level() >= w.plan.cluster.level }

// raiseLevelWhenDue begins to raise the cluster's level at the planned step, so that the logs of an upgraded cluster have
// ops of each level.
func (c *client) raiseLevelWhenDue() {
	if c.w.steps >= c.w.plan.work.raiseAt && !c.clientSet.raising {
		c.clientSet.raising = true
		c.begun()
		c.raiseLevel()
	}
}

// raiseLevel proposes the next level until the cluster has that of its plan.
func (c *client) raiseLevel() {
	if c.w.hasLevel() {
		c.done()
		return
	}
	raise, due := c.nextRaise()
	if !due {
		c.w.after(c.backoff(), c.raiseLevel)
		return
	}
	try(c, "raise level", func(e *engine.Engine, done func(metadata.Response)) {
		e.Metadata(metadata.Request{Operation: schema.OperationRaiseLevel, Body: raise.Encode()}, done)
	}, func(metadata.Response, attemptResult) {
		c.move()
		c.aimAt(vsr.MetadataGroup)
		c.w.after(c.backoff(), c.raiseLevel)
	})
}

// nextRaise goes through level 3 as production does, where only a new single node skips it. An upgraded cluster stays there
// for as long as it was at level 2. Each raise has another cluster id, of which only the first may take effect.
func (c *client) nextRaise() (_ metadata.RaiseLevel, due bool) {
	w, p := c.w, &c.w.plan
	raise := metadata.RaiseLevel{Level: schema.Level3, ID: metadata.ClusterID{1, byte(c.rng.Uint64()), byte(c.rng.Uint64())}}
	if w.level() < schema.Level3 && (p.replicas > 1 || !p.cluster.isNew) {
		return raise, true
	}
	if w.steps < 2*p.work.raiseAt && !w.faultsEnded {
		return raise, false
	}
	raise.Level, raise.Founders = p.cluster.level, w.growth.nameFounders()
	return raise, raise.Founders != nil
}
