package galgo

import "fmt"

// ConsumerKind says whether a Consumer is a single consumer or a group.
type ConsumerKind uint8

// The kinds of consumers.
const (
	ConsumerSingle ConsumerKind = 1
	ConsumerGroup  ConsumerKind = 2
	// ConsumerExternal is a group that another system manages, in Iggy's protocol 0.12. It only stores offsets, which
	// may have any value and do not hold back retention.
	ConsumerExternal ConsumerKind = 3
)

// String returns the name of the kind.
func (k ConsumerKind) String() string {
	switch k {
	case ConsumerSingle:
		return "consumer"
	case ConsumerGroup:
		return "group"
	case ConsumerExternal:
		return "external group"
	}
	return fmt.Sprintf("consumer of kind %d", uint8(k))
}

// Consumer is a single consumer or a consumer group. The server stores an offset for it in
// each partition.
type Consumer struct {
	Kind ConsumerKind
	ID   Identifier
}

// OffsetKey returns the key under which a partition stores the consumer's offset: its number, or
// the hash of its name. So consumer 7 shares its offset with a consumer whose name hashes to 7. For
// a group that is given by name ok is false: its key is its number, which only the server knows.
func (c Consumer) OffsetKey() (key uint32, ok bool) {
	if c.ID.Kind == IdentifierNumeric {
		return c.ID.ID, true
	}
	if (c.Kind == ConsumerSingle || c.Kind == ConsumerExternal) && c.ID.Kind == IdentifierNamed {
		return HashKey([]byte(c.ID.Name)), true
	}
	return 0, false
}

// String returns the kind and the id.
func (c Consumer) String() string { return c.Kind.String() + " " + c.ID.String() }

// PollingKind selects the starting position of a poll: an offset, a timestamp, or a relative
// position.
type PollingKind uint8

// The kinds of polling. Only the first two use the Value of the PollingStrategy.
const (
	PollFromOffset    PollingKind = 1 // at an offset
	PollFromTimestamp PollingKind = 2 // at the first batch stored at a time or later
	PollFirst         PollingKind = 3 // at the oldest retained message
	PollLast          PollingKind = 4 // for the last messages
	PollNext          PollingKind = 5 // after the stored offset
)

// PollingStrategy says where a poll starts.
type PollingStrategy struct {
	Kind  PollingKind
	Value uint64 // offset or µs since the epoch; else 0
}

// FromOffset starts at an offset.
func FromOffset(offset uint64) PollingStrategy { return PollingStrategy{PollFromOffset, offset} }

// FromTimestamp starts at the first batch that the server stored at µs or later.
func FromTimestamp(µs uint64) PollingStrategy { return PollingStrategy{PollFromTimestamp, µs} }

// FromFirst starts at the first message that the partition still has.
func FromFirst() PollingStrategy { return PollingStrategy{Kind: PollFirst} }

// FromLast polls the last messages, as many as the poll asks for.
func FromLast() PollingStrategy { return PollingStrategy{Kind: PollLast} }

// FromNext starts after the consumer's stored offset.
func FromNext() PollingStrategy { return PollingStrategy{Kind: PollNext} }
