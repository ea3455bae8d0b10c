package engine

import (
	"time"

	"galgo/internal/replica/sched"
)

// Bounds of the lag that counts as a pause. Any busy machine lags by the lower one. The upper one is far
// below the silence that breaks a link, after which the others elect whatever their timeout.
const (
	pauseMin = 5 * Tick
	pauseMax = time.Second
)

// pauseLimits lets a loop lag by a third of the election timeout, so that it notices before the others
// elect. A tick may take half of that without adding to the lag: such a loop is busy, and still hears
// of a new view in time. Nobody goes on without a single node.
func (o *Options) pauseLimits() sched.PauseLimits {
	if o.Replicas == 1 {
		return sched.PauseLimits{}
	}
	lag := min(max(time.Duration(o.Timing.Election())*Tick/3, pauseMin), pauseMax).Microseconds()
	return sched.PauseLimits{Clocks: o.Clocks, Lag: lag, Tick: lag / 2}
}
