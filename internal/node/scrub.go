package node

import (
	"context"
	"time"

	"galgo/internal/shard"
)

// scrub paces the scrub of the shards.
func (n *Node) scrub(work context.Context) {
	step := shard.ScrubStep{Elapsed: time.Second}
	if c := n.cfg.DataMaintenance.Scrub; c.Enabled {
		step = shard.ScrubStep{Elapsed: min(time.Second, c.Interval/20), Period: c.Interval}
	}
	every(work, step.Elapsed, func() { n.engine.Scrub(step) })
}
