package shard

import "time"

// scrubRateMin is the minimum speed of a scrub in bytes per second, so that a round over little
// data ends quickly.
const scrubRateMin = 128 << 10

// ScrubStep advances the scrub's clock. A round starts every half Period and is paced to take at
// most that long, so every byte is read at least once per Period.
type ScrubStep struct {
	Elapsed time.Duration // since the last step
	Period  time.Duration // 0 disables the scrub
}

// ScrubBudget is the number of bytes that a scrub may read now. It is negative after a read that
// exceeded it.
type ScrubBudget float64

// Earn adds the bytes that one step allows in a round over total bytes. Unused budget expires,
// which prevents bursts.
func (c *ScrubBudget) Earn(s ScrubStep, total uint64) {
	rate := max(float64(total)/(s.Period/2).Seconds(), scrubRateMin)
	*c = min(*c, 0) + ScrubBudget(rate*s.Elapsed.Seconds())
}
