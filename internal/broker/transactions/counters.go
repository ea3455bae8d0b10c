package transactions

import "sync/atomic"

// Counters count the transactions that a node has ended since it started.
type Counters struct {
	Committed, Aborted, TimedOut atomic.Uint64
}

func (c *Counters) ended(committed bool) {
	if committed {
		c.Committed.Add(1)
	} else {
		c.Aborted.Add(1)
	}
}
