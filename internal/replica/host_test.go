package replica

import (
	"testing"

	"galgo/internal/vsr"
)

func TestHostDefersNoTickThatAGroupNeeds(t *testing.T) {
	h := NewHost(HostConfig{Replication: Replication{Timing: vsr.Timing{HeartbeatTicks: 6000, ElectionTicks: 60000}}})
	const now = 5
	for range now {
		h.Tick()
	}
	for due, want := range map[uint64]int{0: 0, now: 0, now + 1: 0, now + 2: 1, now + deferredMax: deferredMax - 1, now + 1000: deferredMax} {
		if got := h.IdleTicks(due); got != want {
			t.Errorf("at tick %d, %d ticks may be deferred for a group that needs tick %d, want %d", now, got, due, want)
		}
	}
}
