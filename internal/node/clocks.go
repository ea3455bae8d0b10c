package node

import (
	"time"

	"galgo/internal/replica/sched"
)

// newClocks returns the clocks of this machine. The monotonic clock stops while the machine is
// suspended. The wall clock includes the suspended time, as CLOCK_BOOTTIME does, and Go reads it
// without a system call.
func newClocks() sched.Clocks {
	start := time.Now()
	return func() (wall, monotonic int64) {
		now := time.Now()
		return now.UnixMicro(), now.Sub(start).Microseconds()
	}
}
