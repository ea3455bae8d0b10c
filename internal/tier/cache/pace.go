package cache

import "time"

// Cold readers take all CPU time that they get, and a send then waits for a CPU at each of its steps. So while messages are
// produced, the cache spaces its loads out until its own timer is punctual. A fixed rate would be wrong for most machines.
const (
	probeInterval = 5 * time.Millisecond
	// lateAfter is above the millisecond by which the timers of an idle process are late.
	lateAfter = 2 * time.Millisecond
	// A late probe adds 1/slowDownPart of the longest spacing, and a punctual one takes 1/speedUpPart off. So loads get faster
	// while less than one probe in a hundred is late.
	slowDownPart, speedUpPart = 8, 800
	// Loads always get pacedRateMin bytes per second, and catchUpFactor times what is produced.
	pacedRateMin  = 32 << 20
	catchUpFactor = 2
	// No read-ahead takes a turn that is further off than this. Other readers would wait behind its whole window, which would
	// also keep its slow pace after the restraint has ended.
	aheadWaitMax = 200 * time.Millisecond
)

// pace spaces out the loads of blocks. Cache.mu guards it.
type pace struct {
	restraint int // from 0, for no spacing, to speedUpPart, for that of the lowest rate
	probing   bool
	// The loads so far have taken their turns when debt has passed since at.
	at   time.Time
	debt time.Duration
}

func (p *pace) nextTurn(now time.Time) time.Duration { return max(p.debt-now.Sub(p.at).Abs(), 0) }

// turnOf returns how long the load of a block waits before its request.
func (c *Cache) turnOf(bytes int64) (wait time.Duration) {
	if c.o.Produced == nil {
		return 0
	}
	p, now, produced := &c.pace, c.o.Clock.Now(), c.o.Produced()
	if produced == 0 {
		return 0
	}
	if !p.probing {
		c.probe()
	}
	wait = p.nextTurn(now)
	longest := time.Duration(bytes) * time.Second / time.Duration(max(pacedRateMin, catchUpFactor*produced))
	p.at, p.debt = now, wait+longest*time.Duration(p.restraint)/speedUpPart
	return wait
}

// probe adjusts the restraint for as long as blocks are being loaded.
func (c *Cache) probe() {
	p, began := &c.pace, c.o.Clock.Now()
	p.probing = true
	c.o.Clock.AfterFunc(probeInterval, func() {
		change := -1
		if c.o.Clock.Now().Sub(began) > probeInterval+lateAfter {
			change = speedUpPart / slowDownPart
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		p.restraint, p.probing = min(max(p.restraint+change, 0), speedUpPart), false
		if c.blocks.requests > 0 && c.life.Err() == nil {
			c.probe()
		}
	})
}
