package clock

import "time"

// Backoff gives pauses that double. The zero value is ready to use. Jitter is left to the caller, who owns the randomness.
type Backoff struct{ last time.Duration }

// Next returns twice the last pause, within the bounds. If these contradict each other, longest wins.
func (b *Backoff) Next(shortest, longest time.Duration) time.Duration {
	b.last = min(max(2*b.last, shortest), longest)
	return b.last
}

// Last returns what Next has last returned, or 0 after Reset.
func (b *Backoff) Last() time.Duration { return b.last }

// Reset makes the next pause the shortest.
func (b *Backoff) Reset() { b.last = 0 }
