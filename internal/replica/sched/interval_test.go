package sched

import "testing"

func TestIntervalExpiresByTicksOrByTheClock(t *testing.T) {
	for _, c := range []struct {
		tick             int64 // µs
		expired, overdue int
	}{{10, 10, 0}, {19, 10, 0}, {22, 10, 0}, {23, 11, 9}, {50, 24, 4}, {1000, 99, 1}} {
		var now int64
		i := Interval{Ticks: 10, Limit: 200, Clocks: func() (int64, int64) { return 0, now }}
		expirations, last := 0, 0
		for range 100 {
			now += c.tick
			expired, overdue := i.Tick()
			if expired {
				expirations++
			}
			last = overdue
		}
		if expirations != c.expired || last != c.overdue {
			t.Errorf("100 ticks of %d µs: expired %d times, and %d ticks are overdue; want %d and %d", c.tick, expirations, last, c.expired, c.overdue)
		}
	}
}

// After one long tick, every timer that began before it is overdue, until it would have expired by its ticks.
func TestOverdueTicksFollowAStall(t *testing.T) {
	var now int64
	i := Interval{Ticks: 4, Limit: 200, Clocks: func() (int64, int64) { return 0, now }}
	for n, c := range []struct {
		tick    int64
		overdue int
	}{{10, 0}, {10, 0}, {10, 0}, {10, 0}, {500, 1}, {10, 2}, {10, 3}, {10, 0}, {10, 0}} {
		now += c.tick
		if _, overdue := i.Tick(); overdue != c.overdue {
			t.Errorf("tick %d: %d ticks are overdue, want %d", n, overdue, c.overdue)
		}
	}
}
