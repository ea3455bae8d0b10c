package node

import (
	"time"

	"galgo/internal/shard"
)

// newClocks returns the clocks of this machine. What CLOCK_BOOTTIME has beyond the monotonic clock, the
// time of a suspension, the wall clock has too, and Go reads that without a system call.
func newClocks() shard.Clocks {
	start := time.Now()
	return func() (wall, monotonic int64) {
		now := time.Now()
		return now.UnixMicro(), now.Sub(start).Microseconds()
	}
}
