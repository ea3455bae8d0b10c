// Package position is the arithmetic of where a consumer stands in a partition, for the command line and the server alike.
package position

import (
	"time"

	"galgo"
)

// Spot is where a poll would begin.
type Spot struct {
	Offset uint64 // of the first message; End if there is none
	End    uint64 // the offset that the next message to be sent will get
	Time   uint64 // at which the server stored the first message, µs; 0 if there is none
}

// Unread is how many messages can be read from the spot on. Those that retention has removed do not count.
func (s Spot) Unread() uint64 { return s.End - s.Offset }

// Age is how many seconds ago a message was stored. It is never negative, although clocks differ.
func Age(µs uint64, now time.Time) int64 {
	return max(0, int64(now.Sub(time.UnixMicro(int64(µs)))/time.Second))
}

// After is where a consumer goes on. One without a stored offset gets all messages.
func After(offset uint64, stored bool) galgo.PollingStrategy {
	if stored {
		return galgo.FromOffset(offset + 1)
	}
	return galgo.FromFirst()
}

// Before is the offset to store so that a consumer goes on at next: that of the last message that it has read. Before the
// first message of all there is none, and the consumer must have no offset.
func Before(next uint64) (offset uint64, store bool) { return max(next, 1) - 1, next > 0 }

// Repeated is how many messages come again after a move.
func Repeated(from, to uint64) uint64 { return from - min(from, to) }

// Skipped is how many messages a move passes over.
func Skipped(from, to uint64) uint64 { return Repeated(to, from) }
