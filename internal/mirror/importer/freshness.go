package importer

import (
	"time"

	"galgo"
	"galgo/internal/partition"
)

// freshness tracks when a copy last had all that the source had. Times are in µs.
//
// A source keeps a tombstone for delete.retention.ms after it has removed the older values of its key. A copy that has such a
// value and misses the tombstone would keep the key for ever. That cannot happen within this time after it was current (M7).
type freshness struct {
	at        uint64
	retention uint64 // the lowest since then; galgo.Never if the topic was not compacted
	// The copy will be current as of goalAt when it reaches goal. One that is always a little behind advances by these.
	goal, goalAt, goalRetention uint64
}

// storeIntervalMin bounds the ops of an idle partition.
const storeIntervalMin = uint64(time.Minute / time.Microsecond)

func (c *freshness) observe(retention uint64) {
	c.retention, c.goalRetention = min(c.retention, retention), min(c.goalRetention, retention)
}

// advance takes the stable offset of a response, the time of its request, and the end of the copy after it.
func (c *freshness) advance(stable, asked, end, retention uint64) {
	switch {
	case end >= stable:
		*c = freshness{at: asked, retention: retention}
	case c.goalAt == 0:
		c.goal, c.goalAt, c.goalRetention = stable, asked, retention
	case end >= c.goal:
		*c = freshness{c.goalAt, c.goalRetention, stable, asked, retention}
	}
	c.observe(retention)
}

// mayMissTombstones leaves half of the retention for clocks that differ.
func (c *freshness) mayMissTombstones(now uint64) bool { return now-min(now, c.at) > c.retention/2 }

// differsFrom reports whether the next primary should know more than is stored.
func (c *freshness) differsFrom(stored *partition.Source) bool {
	return c.retention != stored.TombstoneRetention || c.retention != galgo.Never && c.at >= stored.Current+max(c.retention/8, storeIntervalMin)
}
