package bookmark

import (
	"iter"
	"time"

	"galgo"
)

// shortTimeout is how long a partition may end before the reader's position, as it does on a lagging replica, until it
// counts as changed.
const shortTimeout = 10 * time.Second

// Verdict is the result of a check.
type Verdict uint8

// The verdicts.
const (
	// Same means that continuing skips no message.
	Same Verdict = iota
	// Unsure means that the partition is empty or ends before the position. The reader discards the
	// result of the poll, and polls again.
	Unsure
	// Recreated means that the partition was purged or recreated: all its messages are new to the
	// reader.
	Recreated
	// Changed means that the position is not valid in this partition, but the reader may have seen
	// some of its messages.
	Changed
)

// Peek polls one message, and changes no stored offset.
type Peek func(from galgo.PollingStrategy) (iter.Seq[galgo.Message], error)

// mark distinguishes a message from another one at the same offset. The zero value means no
// message.
type mark struct {
	present      bool
	offset, time uint64
	id           galgo.MessageID
}

func markOf(m *galgo.Message) mark { return mark{true, m.Offset, m.ServerTimestamp, m.ID} }

func (p Peek) at(from galgo.PollingStrategy) (mark, error) {
	messages, err := p(from)
	if err == nil {
		for m := range messages {
			return markOf(&m), nil
		}
	}
	return mark{}, err
}

// Bookmark is the position of a reader in a partition. The zero value is a reader that has read
// nothing.
type Bookmark struct {
	last mark

	shortEnd   mark      // the last message of a partition that ends before the position
	shortSince time.Time // since when it ends there; zero if it does not
}

// At returns the bookmark of a reader that has just read a message, and has missed none before it.
func At(last galgo.Message) Bookmark { return Bookmark{last: markOf(&last)} }

// Check verifies that the last message that was read is still at its offset, or was deleted from the same partition.
func (b *Bookmark) Check(peek Peek) (Verdict, error) {
	if !b.last.present {
		return Same, nil
	}
	m, err := peek.at(galgo.FromOffset(b.last.offset))
	same := m == b.last
	if m.offset > b.last.offset {
		same, err = b.nothingUnreadBefore(peek, m)
	}
	if err != nil {
		return Unsure, err
	}
	if same {
		b.shortSince = time.Time{}
		return Same, nil
	}
	first, err := peek.at(galgo.FromFirst())
	switch {
	case err != nil || first.offset > b.last.offset: // retention and a produce request happened between the two polls
		return Unsure, err
	case !first.present:
		b.shortSince = time.Time{}
		return Unsure, nil
	case first.time > b.last.time:
		return Recreated, nil
	case m.present:
		return Changed, nil
	}
	return b.short(peek)
}

// nothingUnreadBefore reports whether a reader whose last message is gone can continue with next. Retention deletes all
// earlier messages too. Compaction does not, so the gap may also be in a new partition, after messages that are unread.
func (b *Bookmark) nothingUnreadBefore(peek Peek, next mark) (bool, error) {
	unread := galgo.PollingStrategy{Kind: galgo.PollFromTimestamp, Value: b.last.time + 1}
	if next.time < b.last.time { // The partition is new, and the clock was set back.
		unread = galgo.FromFirst()
	}
	m, err := peek.at(unread)
	return !m.present || m.offset > b.last.offset, err
}

// short classifies a partition that had no message at or after the last one that was read.
func (b *Bookmark) short(peek Peek) (Verdict, error) {
	end, err := peek.at(galgo.FromLast())
	switch {
	case err != nil || !end.present || end.offset >= b.last.offset:
		b.shortSince = time.Time{}
		return Unsure, err
	case end.time > b.last.time: // within one partition, times grow with offsets
		return Changed, nil
	case b.shortSince.IsZero() || end != b.shortEnd: // the node may be catching up
		b.shortEnd, b.shortSince = end, time.Now()
	case time.Since(b.shortSince) >= shortTimeout:
		return Changed, nil
	}
	return Unsure, nil
}
