package clock

import "time"

// Bucket is a leaky bucket, the arithmetic of every limit on a rate. Its owner gives it the time and a lock, and decides how
// full it may get. It counts what was used and not the time to pay for that, so a new rate also applies to a debt.
type Bucket struct {
	Rate float64 // what drains in a second
	Used float64 // as of At
	At   time.Time
}

// UsedAt returns what has not drained by a time.
func (b *Bucket) UsedAt(now time.Time) float64 { return max(b.Used-b.Rate*now.Sub(b.At).Seconds(), 0) }

// Add counts an amount, and returns what was in the bucket before it.
func (b *Bucket) Add(amount float64, now time.Time) (before float64) {
	before = b.UsedAt(now)
	b.Used, b.At = before+amount, now
	return before
}
