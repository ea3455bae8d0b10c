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
	// patience is how long a partition may end before the reader's place, as it does at a node that
	// is behind.
	patience = 10 * time.Second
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
	// Anew: all messages of the partition are new to the reader.
	Anew
	// Changed: the place is not one of this partition, but the reader may know some of its messages.
	Changed
)

// Lost reports whether the reader's place means nothing any more.
func (v Verdict) Lost() bool { return v == Anew || v == Changed }

// Peek polls one message, and changes no stored offset.
type Peek func(from galgo.PollingStrategy) (iter.Seq[galgo.Message], error)

// mark tells a message from another one at its offset. The zero value is no message.
type mark struct {
	there        bool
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

	shortEnd   mark      // the last message of a partition that ends before the place
	shortSince time.Time // since when it does; zero if it does not
}

// Got judges a poll that has returned the messages from first to last. With Same the bookmark moves
// to the last.
func (b *Bookmark) Got(peek Peek, first, last galgo.Message) (v Verdict, err error) {
	if first.ServerTimestamp != b.last.time { // or it is the rest of the same batch
		v, err = b.Check(peek)
	}
	if v == Same {
		*b = Bookmark{last: markOf(&last), checked: time.Now()}
	}
	return v, err
}

// GotNone judges a poll without messages. current is the partition's last offset, as the poll gave it.
func (b *Bookmark) GotNone(peek Peek, from galgo.PollingStrategy, current uint64) (Verdict, error) {
	switch {
	case from.Kind != galgo.PollFromOffset || from.Value == 0:
		return Same, nil
	case current == from.Value-1 && time.Since(b.checked) < idleCheck:
		return Same, nil
	case b.last.there:
		return b.Check(peek)
	}
	// The reader was told where to begin. The message before that place serves as well.
	m, err := peek.at(galgo.FromOffset(from.Value - 1))
	switch {
	case err != nil:
		return Unsure, err
	case !m.there:
		return b.short(peek, from.Value-1)
	}
	*b = Bookmark{last: m, checked: time.Now()}
	return Same, nil
}

// Covers reports whether the reader has come as far as an offset.
func (b *Bookmark) Covers(offset uint64) bool { return b.last.there && offset <= b.last.offset }

// Check looks whether the last message is still at its offset.
func (b *Bookmark) Check(peek Peek) (Verdict, error) {
	if !b.last.there {
		return Same, nil
	}
	m, err := peek.at(galgo.FromOffset(b.last.offset))
	if err != nil {
		return Unsure, err
	}
	if m == b.last || m.offset > b.last.offset { // retention has left nothing that could be skipped
		*b = Bookmark{last: b.last, checked: time.Now()}
		return Same, nil
	}
	first, err := peek.at(galgo.FromFirst())
	switch {
	case err != nil || first.offset > b.last.offset: // retention and a send came in between
		return Unsure, err
	case !first.there:
		*b = Bookmark{last: b.last, checked: time.Now()}
		return Unsure, nil
	case first.time > b.last.time:
		return Anew, nil
	case m.there:
		return Changed, nil
	}
	return b.short(peek, b.last.offset)
}

// short judges a partition that had no message at an offset or behind it.
func (b *Bookmark) short(peek Peek, offset uint64) (Verdict, error) {
	end, err := peek.at(galgo.FromLast())
	switch {
	case err != nil || !end.there || end.offset >= offset:
		b.shortSince = time.Time{}
		return Unsure, err
	case b.last.there && end.time > b.last.time: // within one partition, times grow with offsets
		return Changed, nil
	case b.shortSince.IsZero() || b.last.there && end != b.shortEnd: // the node may be catching up
		b.shortEnd, b.shortSince = end, time.Now()
	case time.Since(b.shortSince) >= patience:
		return Changed, nil
	}
	return Unsure, nil
}
