package bookmark

import (
	"iter"
	"time"

	"galgo"
)

const (
	// idleCheck is how often a reader without new messages checks its partition. The check is
	// needed because a recreated partition may end exactly where the old one did.
	idleCheck = time.Second
	// freshFor is how long after a check a commit need not wait for another check.
	freshFor = 100 * time.Millisecond
	// shortTimeout is how long a partition may end before the reader's position, as it does on a
	// lagging replica, until it counts as changed.
	shortTimeout = 10 * time.Second
)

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

// Lost reports whether the reader's position has become invalid.
func (v Verdict) Lost() bool { return v == Recreated || v == Changed }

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
	last    mark
	checked time.Time // when the partition was last confirmed as unchanged
	horizon uint64    // timestamp of a later message of the same partition; 0 if none is known
	end     uint64    // offset after the partition's last message, see EndsAt; 0 if not known

	shortEnd   mark      // the last message of a partition that ends before the position
	shortSince time.Time // since when it ends there; zero if it does not
}

// At returns the bookmark of a reader that has just read a message, and has missed none before it.
func At(last galgo.Message) (b Bookmark) {
	b.seen(markOf(&last))
	return b
}

// EndsAt records the partition's last offset from a poll that is about to be checked. This avoids
// some checks.
func (b *Bookmark) EndsAt(current uint64) { b.end = current + 1 }

func (b *Bookmark) atEnd() bool { return b.last.present && b.end == b.last.offset+1 }

// seen records that no message up to last was missed.
func (b *Bookmark) seen(last mark) { b.last, b.checked, b.shortSince = last, time.Now(), time.Time{} }

// Fresh reports whether the partition was confirmed as unchanged within freshFor.
func (b *Bookmark) Fresh() bool { return time.Since(b.checked) < freshFor }

// Newer returns a poll by timestamp that can replace a poll by offset, if the reader is at the end.
// ok is false at offset 0, because a server also reports 0 as the end when it has no information.
func (b *Bookmark) Newer(from galgo.PollingStrategy) (_ galgo.PollingStrategy, ok bool) {
	return b.newer(), b.atEnd() && b.last.offset > 0 && from == galgo.FromOffset(b.end)
}

func (b *Bookmark) newer() galgo.PollingStrategy {
	return galgo.PollingStrategy{Kind: galgo.PollFromTimestamp, Value: b.last.time + 1}
}

// GotNewer reports whether the poll from Newer, which returned count messages from first to last, continues
// what was read. If not, the reader discards them and polls by offset.
func (b *Bookmark) GotNewer(count int, first, last galgo.Message) bool {
	switch {
	case count == 0 && b.atEnd():
		b.seen(b.last)
	case count > 0 && first.Offset == b.last.offset+1:
		b.seen(markOf(&last))
	default:
		b.checked = time.Time{}
		return false
	}
	return true
}

// Got checks a poll that returned the messages from first to last. If the verdict is Same, the
// bookmark moves to last.
func (b *Bookmark) Got(peek Peek, first, last galgo.Message) (v Verdict, err error) {
	switch at := first.ServerTimestamp; {
	case !b.last.present, b.last.time <= at && at <= max(b.last.time, b.horizon):
	case b.end > last.Offset+2*(last.Offset-first.Offset+1): // more than two such polls remain, so fetching the horizon pays off
		v, err = b.checkAhead(peek)
	default:
		v, err = b.Check(peek)
	}
	if v == Same {
		b.seen(markOf(&last))
	}
	return v, err
}

// checkAhead is like Check, and also advances the horizon. It reads the horizon first, so that the
// check covers it.
func (b *Bookmark) checkAhead(peek Peek) (Verdict, error) {
	end, err := peek.at(galgo.FromLast())
	if err != nil {
		return Unsure, err
	}
	v, err := b.Check(peek)
	if v == Same {
		b.horizon = end.time
	}
	return v, err
}

// Confirm is Check, but does not fetch the last message again for a reader at the end.
func (b *Bookmark) Confirm(peek Peek) (Verdict, error) {
	if b.atEnd() {
		m, err := peek.at(b.newer())
		if err != nil {
			return Unsure, err
		}
		if !m.present || m.offset == b.end {
			b.seen(b.last)
			return Same, nil
		}
	}
	return b.Check(peek)
}

// GotNone checks an empty poll. current is the partition's last offset, as the poll reported it.
func (b *Bookmark) GotNone(peek Peek, from galgo.PollingStrategy, current uint64) (Verdict, error) {
	b.EndsAt(current)
	switch {
	case from.Kind != galgo.PollFromOffset || from.Value == 0:
		return Same, nil
	case current == from.Value-1 && time.Since(b.checked) < idleCheck:
		return Same, nil
	case b.last.present:
		return b.Confirm(peek)
	}
	// The reader has a start offset but has read nothing. The message before that offset serves as
	// the bookmark.
	m, err := peek.at(galgo.FromOffset(from.Value - 1))
	switch {
	case err != nil:
		return Unsure, err
	case !m.present && current == from.Value-1: // retention has deleted the message
	case !m.present:
		return b.short(peek, from.Value-1)
	}
	b.seen(m)
	return Same, nil
}

// Covers reports whether the reader has read the message at offset or a later one.
func (b *Bookmark) Covers(offset uint64) bool { return b.last.present && offset <= b.last.offset }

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
		b.seen(b.last)
		return Same, nil
	}
	b.checked = time.Time{}
	first, err := peek.at(galgo.FromFirst())
	switch {
	case err != nil || first.offset > b.last.offset: // retention and a produce request happened between the two polls
		return Unsure, err
	case !first.present:
		b.seen(b.last)
		return Unsure, nil
	case first.time > b.last.time:
		return Recreated, nil
	case m.present:
		return Changed, nil
	}
	return b.short(peek, b.last.offset)
}

// nothingUnreadBefore reports whether a reader whose last message is gone can continue with next. Retention deletes all
// earlier messages too. Compaction does not, so the gap may also be in a new partition, after messages that are unread.
func (b *Bookmark) nothingUnreadBefore(peek Peek, next mark) (bool, error) {
	unread := b.newer()
	if next.time < b.last.time { // The partition is new, and the clock was set back.
		unread = galgo.FromFirst()
	}
	m, err := peek.at(unread)
	return !m.present || m.offset > b.last.offset, err
}

// short classifies a partition that had no message at or after offset.
func (b *Bookmark) short(peek Peek, offset uint64) (Verdict, error) {
	end, err := peek.at(galgo.FromLast())
	switch {
	case err != nil || !end.present || end.offset >= offset:
		b.shortSince = time.Time{}
		return Unsure, err
	case b.last.present && end.time > b.last.time: // within one partition, times grow with offsets
		return Changed, nil
	case b.shortSince.IsZero() || b.last.present && end != b.shortEnd: // the node may be catching up
		b.shortEnd, b.shortSince = end, time.Now()
	case time.Since(b.shortSince) >= shortTimeout:
		return Changed, nil
	}
	return Unsure, nil
}
