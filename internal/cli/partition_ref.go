package cli

import (
	"context"

	"galgo"
	"galgo/client"
	"galgo/internal/position"
)

// partitionRef is a partition, and the client through which a command reads it.
type partitionRef struct {
	client        *client.Client
	stream, topic galgo.Identifier
	partition     uint32
}

// withPartition returns another partition of the same topic.
func (p partitionRef) withPartition(partition uint32) partitionRef {
	p.partition = partition
	return p
}

// spot is where a poll would begin.
type spot struct {
	offset uint64 // of the first message; end if there is none
	end    uint64 // the offset that the next message to be sent will get
	time   uint64 // at which the server stored the first message, µs; 0 if there is none
}

// unread is how many messages can be read from the spot on. Those that retention has removed do not count.
func (s spot) unread() uint64 { return position.Spot{Offset: s.offset, End: s.end}.Unread() }

// read polls messages without changing any consumer's offset.
func (p partitionRef) read(ctx context.Context, from galgo.PollingStrategy, count uint32) (*client.Batch, error) {
	return p.client.Poll(ctx, client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)},
		Stream:   p.stream, Topic: p.topic, Partition: p.partition, Strategy: from, Count: count,
	})
}

// find returns the position at which a poll would begin.
func (p partitionRef) find(ctx context.Context, from galgo.PollingStrategy) (spot, error) {
	b, err := p.read(ctx, from, 1)
	if err != nil {
		return spot{}, err
	}
	for m := range b.Messages() {
		return spot{m.Offset, max(b.CurrentOffset, m.Offset) + 1, m.ServerTimestamp}, nil
	}
	end := b.CurrentOffset + 1
	if b.CurrentOffset == 0 { // ambiguous: the partition has one message, or none
		if from.Kind == galgo.PollFirst {
			return spot{}, nil
		}
		first, err := p.find(ctx, galgo.FromFirst())
		if err != nil {
			return spot{}, err
		}
		end = first.end
	}
	return spot{offset: end, end: end}, nil
}

// next returns the position of the first message that a consumer has not read. If the consumer has
// no offset in this partition, stored is false and all messages are unread.
func (p partitionRef) next(ctx context.Context, consumer galgo.Consumer) (s spot, o client.Offset, stored bool, err error) {
	o, stored, err = p.client.Offset(ctx, consumer, p.stream, p.topic, p.partition)
	if err != nil {
		return s, o, stored, err
	}
	s, err = p.find(ctx, position.After(o.Stored, stored))
	return s, o, stored, err
}
