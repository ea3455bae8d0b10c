package sim

import (
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// raiseLevelWhenDue raises the cluster's feature level once, at the planned step, so that logs
// contain ops of both levels.
func (c *client) raiseLevelWhenDue() {
	if c.w.steps >= c.w.plan.work.raiseAt && !c.clientSet.raising {
		c.clientSet.raising = true
		c.begun()
		c.raiseLevel()
	}
}

// raiseLevel proposes the highest feature level until the cluster has it, as the primary of a real
// cluster does. Each attempt proposes a different cluster ID, and only one may take effect.
func (c *client) raiseLevel() {
	if c.w.model.metadata.View().Level() >= schema.LevelMax {
		c.done()
		return
	}
	id := metadata.ClusterID{1, byte(c.rng.Uint64()), byte(c.rng.Uint64())}
	try(c, "raise level", func(e *engine.Engine, done func(metadata.Response)) {
		raise := c.w.highestRaise(id) // It names the disk, which is formatted only now for certain.
		e.Metadata(metadata.Request{Operation: schema.OperationRaiseLevel, Body: raise.Encode()}, done)
	}, func(metadata.Response, attemptResult) {
		c.move()
		c.w.after(c.backoff(), c.raiseLevel)
	})
}
