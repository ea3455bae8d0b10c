// Package position computes a consumer's position in a partition, for lag and seek in both the
// server and the command line.
package position

import (
	"time"

	"galgo"
)

// Spot is the position in a partition at which a poll would begin.
type Spot struct {
	Offset uint64 // of the first message; End if there is none
	End    uint64 // the offset that the next message to be sent will get
	Time   uint64 // server time of the first message in µs; 0 if there is none
}

// Unread returns the number of messages from the spot to the end. Messages that retention has
// deleted do not count, but those that compaction has removed do.
func (s Spot) Unread() uint64 { return s.End - s.Offset }

// Age returns how many seconds ago a message was stored. It is never negative, even if clocks
// differ.
func Age(µs uint64, now time.Time) int64 {
	return max(0, int64(now.Sub(time.UnixMicro(int64(µs)))/time.Second))
}

// After returns where a consumer continues: after its stored offset, or at the first message if it has no stored
// offset.
func After(offset uint64, stored bool) galgo.PollingStrategy {
	if stored {
		return galgo.FromOffset(offset + 1)
	}
	return galgo.FromFirst()
}

// Before returns the offset to store so that a consumer continues at next. A stored offset is that
// of the last message read, so to continue at 0 the consumer must have no offset, and store is
// false.
func Before(next uint64) (offset uint64, store bool) { return max(next, 1) - 1, next > 0 }

// Repeated returns how many messages a seek redelivers.
func Repeated(from, to uint64) uint64 { return from - min(from, to) }

// Skipped returns how many messages a seek skips.
func Skipped(from, to uint64) uint64 { return Repeated(to, from) }
