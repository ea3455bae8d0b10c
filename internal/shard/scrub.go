package shard

import "time"

// scrubRateMin is the least speed of a scrub in bytes a second, so that little data is soon done.
const scrubRateMin = 128 << 10

// ScrubStep lets time pass for the scrub. Rounds begin every half Period and are paced to take as long at most, so no
// byte stays unread for longer than a Period.
type ScrubStep struct {
	Elapsed time.Duration // since the last step
	Period  time.Duration // 0: the scrub is off
}

// ScrubBudget is how many bytes a scrub may read now. It is negative after a read that cost more.
type ScrubBudget float64

// Earn adds what a step allows of a round over total bytes. What was not used is not saved up for a burst.
func (c *ScrubBudget) Earn(s ScrubStep, total uint64) {
	rate := max(float64(total)/(s.Period/2).Seconds(), scrubRateMin)
	*c = min(*c, 0) + ScrubBudget(rate*s.Elapsed.Seconds())
}
