package data

import "galgo/internal/replica/sched"

const (
	// gatherPeriod is the number of ticks over which the load is measured.
	gatherPeriod = 50
	// gatherIdleMax is at how many ticks of a period no batch may wait, for the disk to count as busy.
	gatherIdleMax = gatherPeriod / 4
	// gatherDepth is how many bytes must wait for the disk in the average busy partition, for a sync of its own to be worth a try.
	gatherDepth = 32 << 10
	// gatherPeriodsMax ends the gathering after a minute, because the rate of the WAL may have been measured at a bad moment.
	gatherPeriodsMax = 120
	// gatherPauseMax is the longest pause between two tries that fail, in periods.
	gatherPauseMax = 600
	// gatherTrial is the number of periods after which a try counts as a success.
	gatherTrial = 4
)

// gatherPolicy decides when a shard gathers batches. That halves the bytes for the disk, but takes a sync for each partition
// instead of one for all. Which is faster depends on the disk and on the load, so the policy tries it when batches pile up, and
// keeps it while it stores more than the WAL did.
type gatherPolicy struct {
	on       bool
	baseline int64 // bytes per second before it was turned on
	lead     int64 // by how much the recent periods together have exceeded it
	periods  int   // since it was turned on or off
	pause    int   // periods before the next try

	// The current period.
	ticks, busyTicks int
	began            uint64   // µs
	sum              diskLoad // unwritten is that of its start
}

// diskLoad is the load of a shard at one tick.
type diskLoad struct {
	applied       int64 // bytes of batches since the last tick
	unwritten     int64 // bytes that are in the WAL, and not in segments yet
	bytes, groups int64 // of the batches that wait for the disk, and could be gathered
}

// tick reports whether to gather from now on.
func (p *gatherPolicy) tick(now diskLoad, clock sched.Clock) bool {
	if p.ticks == 0 || !p.on && p.ticks-p.busyTicks > gatherIdleMax { // A period must not begin long before the load.
		p.begin(now, clock)
		return p.on
	}
	p.sum.applied, p.sum.bytes, p.sum.groups = p.sum.applied+now.applied, p.sum.bytes+now.bytes, p.sum.groups+now.groups
	if now.bytes > 0 {
		p.busyTicks++
	}
	if p.ticks++; p.ticks > gatherPeriod {
		// A batch that is only in the WAL has had half of its writes. Otherwise the WAL would seem faster while the tails fill up.
		stored := p.sum.applied - (now.unwritten-p.sum.unwritten)/2
		// A busy event loop loses ticks, so they do not tell the time. A step of the clock spoils one decision.
		p.endPeriod(stored * 1e6 / max(int64(clock.Now()-p.began), 1))
		p.begin(now, clock)
	}
	return p.on
}

// begin starts a period if there is a load to measure.
func (p *gatherPolicy) begin(now diskLoad, clock sched.Clock) {
	if p.ticks, p.busyTicks, p.sum = 0, 0, (diskLoad{unwritten: now.unwritten}); now.bytes > 0 || p.on {
		p.ticks, p.busyTicks, p.began = 1, 1, clock.Now()
	}
}

func (p *gatherPolicy) endPeriod(rate int64) {
	p.periods++
	piledUp := p.ticks-p.busyTicks <= gatherIdleMax && p.sum.bytes >= gatherDepth*p.sum.groups
	if !p.on {
		if piledUp && p.periods > p.pause {
			p.on, p.periods, p.baseline, p.lead = true, 0, rate, rate/4 // The credit is for the noise of a single period.
		}
		return
	}
	p.lead = min(p.lead+rate-p.baseline, p.baseline)
	if !piledUp || p.lead <= 0 || p.periods >= gatherPeriodsMax {
		p.turnOff()
	}
}

func (p *gatherPolicy) turnOff() {
	if p.pause = min(2*p.pause+1, gatherPauseMax); p.periods > gatherTrial {
		p.pause = 0
	}
	p.on, p.periods, p.ticks = false, 0, 0
}
