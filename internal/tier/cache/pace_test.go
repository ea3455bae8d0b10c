package cache

import (
	"testing"
	"time"

	"galgo/internal/sys/clock"
)

// busyClock is that of a machine whose goroutines wait for a CPU.
type busyClock struct {
	clock.System
	late time.Duration
}

func (c busyClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	return c.System.AfterFunc(d+c.late, f)
}

func TestLoadsYieldOnlyToProducersThatLackCPUTime(t *testing.T) {
	const second = pacedRateMin // bytes
	for name, c := range map[string]struct {
		produced   uint64
		late, want time.Duration
	}{
		"no producer":   {0, 2 * lateAfter, 0},
		"spare CPUs":    {1, lateAfter / 2, 0},
		"slow producer": {1, 2 * lateAfter, time.Second},
		"fast producer": {2 * second, 2 * lateAfter, time.Second / 4},
	} {
		withRig(t, 1, 512<<10, func(t *testing.T, r *rig) {
			r.o.Clock, r.o.Produced = busyClock{late: c.late}, func() uint64 { return c.produced }
			r.pace.restraint = 1
			r.must(r.read(0, 2))
			r.must(r.read(10, 1))
			r.mu.Lock()
			r.turnOf(second)
			r.mu.Unlock()
			began := time.Now()
			r.must(r.read(20, 1))
			if got := (time.Since(began) - roundTrip).Truncate(time.Millisecond); got != c.want {
				t.Errorf("%s: the load after a large one waits %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestReadAheadTakesNoDistantTurn(t *testing.T) {
	withRig(t, 1, 512<<10, func(t *testing.T, r *rig) {
		r.o.Produced = func() uint64 { return 1 }
		r.must(r.read(0, 2))
		time.Sleep(time.Second)
		r.mu.Lock()
		r.turnOf(pacedRateMin)
		r.mu.Unlock()
		before := r.Stats().Bytes
		if r.must(r.read(1, 0)); r.Stats().Bytes != before {
			t.Error("the next reader has to wait behind a read-ahead")
		}
	})
}
