package sched

// Interval is a periodic timer that counts ticks, but also expires by the monotonic clock if the ticks are slow.
type Interval struct {
	Ticks  int
	Limit  int64  // µs; 0 means none
	Clocks Clocks // nil means no limit

	ticks int   // since the interval began
	began int64 // reading of the monotonic clock at its first tick, or at the end of the previous one
	begun bool
}

// Tick reports whether the interval has expired, and whether it is late: the limit has passed before its ticks have.
// An expired interval begins again.
func (i *Interval) Tick() (expired, late bool) {
	var now int64
	if i.Clocks != nil && i.Limit > 0 {
		_, now = i.Clocks()
		late = i.begun && now-i.began >= i.Limit
	}
	i.ticks++
	expired = late || i.ticks >= i.Ticks
	if expired {
		i.ticks = 0
	}
	if expired || !i.begun {
		i.began, i.begun = now, true
	}
	return expired, late
}

// Left returns the ticks until the interval expires, unless it is late.
func (i *Interval) Left() int { return i.Ticks - i.ticks }
