package engine

import (
	"time"

	"galgo/internal/shard"
)

// Bounds of the lag that counts as a pause. Any busy machine lags by the lower one. The upper one is far
// below the silence that breaks a link, after which the others elect whatever their timeout.
const (
	pauseMin = 5 * Tick
	pauseMax = time.Second
)

// pauseLimits lets a loop lag by a third of the election timeout, and take as long again from one
// heartbeat to the next. So it notices before the others elect. Nobody goes on without a single node.
func (o *Options) pauseLimits() shard.PauseLimits {
	if o.Replicas == 1 {
		return shard.PauseLimits{}
	}
	third := time.Duration(o.Timing.Election()) * Tick / 3
	lag := min(max(third, pauseMin), pauseMax)
	tick := max(min(third, 2*pauseMax)/time.Duration(o.Timing.Heartbeat()), 2*Tick)
	return shard.PauseLimits{Clocks: o.Clocks, Lag: lag.Microseconds(), Tick: tick.Microseconds()}
}
