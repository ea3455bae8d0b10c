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

// Unread returns the number of offsets from the spot to the end. Some may have no message; see Retained.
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

// Retained is how many messages a partition had when it ended at an offset. The zero value knows nothing.
type Retained struct{ Messages, End uint64 }

// Between returns how many messages there are at most from one offset up to another, or 0 if that is not later. Their
// distance alone would count a gap, which can have billions of offsets.
func (r Retained) Between(from, to uint64) uint64 {
	return min(to-min(from, to), r.Messages+to-min(r.End, to))
}

// Count is a number of the messages that a reader gets.
type Count struct {
	Messages uint64 `json:"messages"`
	AtMost   bool   `json:"at_most,omitempty"` // there may be fewer
}

// Plus returns the sum of two counts.
func (c Count) Plus(other Count) Count {
	return Count{c.Messages + other.Messages, c.AtMost || other.AtMost}
}

// Answer is an offset that a client has asked for, and the messages that were counted from there.
type Answer struct {
	Offset uint64 `json:"offset"`
	Count
}
