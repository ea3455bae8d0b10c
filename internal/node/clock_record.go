package node

import (
	"fmt"
	"os"
	"time"
)

// clockRecordName is a file in the runtime directory with one reading of the clocks: the boot of the machine, its uptime in
// µs, and the wall clock in µs. It needs neither a sync nor a checksum, because it counts only within that boot, and only
// if its numbers agree with the clocks.
const (
	clockRecordName   = "clock"
	clockRecordFormat = "v1 %d %d %d\n"
)

// settleByRecord counts the time for which earlier processes have seen the wall clock run without a jump. Otherwise a node
// that restarts more often than clockSettle would never delete or compact by age. Call it until the clock is trusted.
func (w *clockWatch) settleByRecord(path string, boot uint64, machineUptime time.Duration) {
	uptime, wall := machineUptime.Microseconds(), int64(w.wall())
	if uptime == 0 {
		return
	}
	var bootThen uint64
	var uptimeThen, wallThen int64
	text, _ := os.ReadFile(path)
	_, err := fmt.Sscanf(string(text), clockRecordFormat, &bootThen, &uptimeThen, &wallThen)
	if _, jumped := apart(wallThen-uptimeThen, wall-uptime); err != nil || bootThen != boot || jumped {
		os.WriteFile(path, fmt.Appendf(nil, clockRecordFormat, boot, uptime, wall), 0o600) // After a failure the next pass tries again.
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if uptime-uptimeThen >= clockSettle.Microseconds() && w.jumped == 0 {
		w.settled, w.trusted = true, w.origin
	}
}
