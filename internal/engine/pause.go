package engine

import (
	"time"

	"galgo/internal/replica/sched"
)

// pauseMin and pauseMax bound the event loop delay that counts as a pause of the process. Any busy
// machine has delays as long as pauseMin. pauseMax is far below the timeout of peer connections,
// after which the other nodes elect a new primary whatever their election timeout is.
const (
	pauseMin = 5 * Tick
	pauseMax = time.Second
)

// pauseLimits lets an event loop fall behind by a third of the election timeout, so that it detects
// a pause before the others can elect a new primary. A tick that takes at most half of that limit
// does not count: such a loop is busy, and still learns of a new view in time. A single node needs
// no limit, because no other node can take over.
func (o *Options) pauseLimits() sched.PauseLimits {
	if !o.inCluster() {
		return sched.PauseLimits{}
	}
	lag := min(max(time.Duration(o.Timing.Election())*Tick/3, pauseMin), pauseMax).Microseconds()
	return sched.PauseLimits{Clocks: o.Clocks, Lag: lag, Tick: lag / 2}
}
