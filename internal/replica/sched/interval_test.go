package sched

import "testing"

func TestIntervalExpiresByTicksOrByTheClock(t *testing.T) {
	for _, c := range []struct {
		tick          int64 // µs
		expired, late int
	}{{10, 10, 0}, {19, 10, 0}, {50, 24, 24}, {1000, 99, 99}} {
		var now int64
		i := Interval{Ticks: 10, Limit: 200, Clocks: func() (int64, int64) { return 0, now }}
		expirations, lates := 0, 0
		for range 100 {
			now += c.tick
			expired, late := i.Tick()
			if expired {
				expirations++
			}
			if late {
				lates++
			}
		}
		if expirations != c.expired || lates != c.late {
			t.Errorf("100 ticks of %d µs: expired %d times, %d of them late; want %d and %d", c.tick, expirations, lates, c.expired, c.late)
		}
	}
}
