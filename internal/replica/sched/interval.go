package sched

// Interval is a periodic timer that counts ticks, but also expires by the monotonic clock if the ticks are slow.
type Interval struct {
	Ticks  int
	Limit  int64  // µs; 0 means none
	Clocks Clocks // nil means no limit

	ticks    int     // since the interval began
	readings []int64 // of the monotonic clock at the last Ticks ticks, in a ring
	counted  int     // all ticks
	within   int     // the newest readings that are less than Limit old
}

// Tick reports whether the interval has expired, and then begins it again.
//
// While the ticks are slow, overdue is the number of ticks that have taken Limit or longer, and otherwise 0. Any
// timer with the same period that has run for so many ticks should expire too.
func (i *Interval) Tick() (expired bool, overdue int) {
	if i.Clocks != nil && i.Limit > 0 {
		overdue = i.measure()
	}
	i.ticks++
	expired = i.ticks >= i.Ticks || overdue > 0 && i.ticks >= overdue
	if expired {
		i.ticks = 0
	}
	return expired, overdue
}

func (i *Interval) measure() (overdue int) {
	if i.readings == nil {
		i.readings = make([]int64, i.Ticks)
	}
	_, now := i.Clocks()
	i.readings[i.counted%i.Ticks] = now
	i.counted++
	kept := min(i.counted, i.Ticks)
	i.within = min(i.within+1, kept)
	for now-i.readings[(i.counted-i.within)%i.Ticks] >= i.Limit {
		i.within--
	}
	if i.within == kept {
		return 0
	}
	return i.within
}

// Left returns the ticks until the interval expires, unless they are slow.
func (i *Interval) Left() int { return i.Ticks - i.ticks }
