package bookmark

import (
	"iter"
	"time"

	"galgo"
)

const (
	// idleCheck is how often a reader without new messages looks: a new partition may end exactly
	// where the old one did.
	idleCheck = time.Second
	// freshFor is how long after a look a store need not wait for another.
	freshFor = 100 * time.Millisecond
	// shortTimeout is how long a partition may end before the reader's place, as it does at a node that
	// is behind.
	shortTimeout = 10 * time.Second
)

// Verdict says what has become of a partition.
type Verdict uint8

// The verdicts.
const (
	// Same: to go on skips no message.
	Same Verdict = iota
	// Unsure: the partition is empty or ends before the place. The reader drops what the poll has
	// returned, and polls again.
	Unsure
	// Recreated: all messages of the partition are new to the reader.
	Recreated
	// Changed: the place is not one of this partition, but the reader may know some of its messages.
	Changed
)

// Lost reports whether the reader's place means nothing any more.
func (v Verdict) Lost() bool { return v == Recreated || v == Changed }

// Peek polls one message, and changes no stored offset.
type Peek func(from galgo.PollingStrategy) (iter.Seq[galgo.Message], error)

// mark tells a message from another one at its offset. The zero value is no message.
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

// Bookmark is the place of a reader in a partition. The zero value is that of one who has read nothing.
type Bookmark struct {
	last    mark
	checked time.Time // when it was last seen that nothing is missed
	horizon uint64    // time of a later message of the same partition; 0 if none is known
	end     uint64    // offset behind the partition's last message, see EndsAt; 0 if not known

	shortEnd   mark      // the last message of a partition that ends before the place
	shortSince time.Time // since when it does; zero if it does not
}

// EndsAt takes the partition's last offset from a poll that is about to be judged. It saves looks.
func (b *Bookmark) EndsAt(current uint64) { b.end = current + 1 }

func (b *Bookmark) atEnd() bool { return b.last.present && b.end == b.last.offset+1 }

// seen notes that nothing is missed up to a message.
func (b *Bookmark) seen(last mark) { b.last, b.checked, b.shortSince = last, time.Now(), time.Time{} }

// Fresh reports whether the partition was the same a moment ago.
func (b *Bookmark) Fresh() bool { return time.Since(b.checked) < freshFor }

// Newer returns a poll by time that can take the place of one by offset, if the reader is at the end.
// Not at offset 0: a server also gives that as the end when it has nothing to say.
func (b *Bookmark) Newer(from galgo.PollingStrategy) (_ galgo.PollingStrategy, ok bool) {
	return b.newer(), b.atEnd() && b.last.offset > 0 && from == galgo.FromOffset(b.end)
}

func (b *Bookmark) newer() galgo.PollingStrategy {
	return galgo.PollingStrategy{Kind: galgo.PollFromTimestamp, Value: b.last.time + 1}
}

// GotNewer reports whether the poll of Newer, which has returned count messages up to last, continues
// what was read. If not, the reader drops them and polls by offset.
func (b *Bookmark) GotNewer(count int, last galgo.Message) bool {
	switch {
	case count == 0 && b.atEnd():
		b.seen(b.last)
	case count > 0 && last.Offset == b.last.offset+uint64(count):
		b.seen(markOf(&last))
	default:
		b.checked = time.Time{}
		return false
	}
	return true
}

// Got judges a poll that has returned the messages from first to last. With Same the bookmark moves
// to the last.
func (b *Bookmark) Got(peek Peek, first, last galgo.Message) (v Verdict, err error) {
	switch at := first.ServerTimestamp; {
	case !b.last.present, b.last.time <= at && at <= max(b.last.time, b.horizon):
	case b.end > last.Offset+2*(last.Offset-first.Offset+1): // two more such polls pay for the horizon
		v, err = b.checkAhead(peek)
	default:
		v, err = b.Check(peek)
	}
	if v == Same {
		b.seen(markOf(&last))
	}
	return v, err
}

// checkAhead is Check, and moves the horizon. It reads that first, so that the check covers it.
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

// GotNone judges a poll without messages. current is the partition's last offset, as the poll gave it.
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
	// The reader was told where to begin. The message before that place serves as well.
	m, err := peek.at(galgo.FromOffset(from.Value - 1))
	switch {
	case err != nil:
		return Unsure, err
	case !m.present && current == from.Value-1: // it has expired
	case !m.present:
		return b.short(peek, from.Value-1)
	}
	b.seen(m)
	return Same, nil
}

// Covers reports whether the reader has come as far as an offset.
func (b *Bookmark) Covers(offset uint64) bool { return b.last.present && offset <= b.last.offset }

// Check looks whether the last message is still at its offset.
func (b *Bookmark) Check(peek Peek) (Verdict, error) {
	if !b.last.present {
		return Same, nil
	}
	m, err := peek.at(galgo.FromOffset(b.last.offset))
	if err != nil {
		return Unsure, err
	}
	if m == b.last || m.offset > b.last.offset { // retention has left nothing that could be skipped
		b.seen(b.last)
		return Same, nil
	}
	b.checked = time.Time{}
	first, err := peek.at(galgo.FromFirst())
	switch {
	case err != nil || first.offset > b.last.offset: // retention and a send came in between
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

// short judges a partition that had no message at an offset or behind it.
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
