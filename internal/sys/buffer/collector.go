package buffer

import "time"

// collectPauseMax keeps a long wait for a turn, as behind a slow client, from using up the CPU.
const collectPauseMax = 500 * time.Millisecond

// collector spaces out the collections for all who wait for a turn. The lock of turns guards it.
type collector struct {
	running bool
	ended   time.Time
	pause   time.Duration // It doubles with each collection that lets nobody in.
}

func (c *collector) reset() { c.pause = 0 }

// collectIfDue reports whether it has collected. Meanwhile others may begin and bind turns.
func collectIfDue(size int) bool {
	c := &turns.collector
	turns.Lock()
	due := !c.running && time.Since(c.ended) >= c.pause
	c.running = c.running || due
	turns.Unlock()
	if !due {
		return false
	}
	collect(size)
	turns.Lock()
	defer turns.Unlock()
	c.running, c.ended, c.pause = false, time.Now(), min(max(2*c.pause, pause), collectPauseMax)
	return true
}
