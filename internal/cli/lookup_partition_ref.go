package cli

import (
	"context"

	"galgo"
	"galgo/client"
	"galgo/internal/api/position"
)

// partitionRef is a partition, and the client through which a command reads it.
type partitionRef struct {
	client        *client.Client
	stream, topic galgo.Identifier
	partition     uint32
}

// partitionOfTopic returns partition 0. It names the topic by its names, because another topic may get the same ids.
func partitionOfTopic(c *client.Client, topic client.TopicRef) partitionRef {
	return partitionRef{client: c, stream: galgo.NamedID(topic.Stream), topic: galgo.NamedID(topic.Topic)}
}

// withPartition returns another partition of the same topic.
func (p partitionRef) withPartition(partition uint32) partitionRef {
	p.partition = partition
	return p
}

// read polls messages without changing any consumer's offset.
func (p partitionRef) read(ctx context.Context, from galgo.PollingStrategy, count uint32) (*client.Batch, error) {
	return p.client.Poll(ctx, client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)},
		Stream:   p.stream, Topic: p.topic, Partition: p.partition, Strategy: from, Count: count,
	})
}

// locate is find without the time of the message, and with the end for galgo.FromLast. It reads no message, so it neither
// waits for the user's quota nor uses it up.
func (p partitionRef) locate(ctx context.Context, from galgo.PollingStrategy) (s position.Spot, err error) {
	s.Offset, s.End, err = p.client.Admin().Locate(ctx, p.stream, p.topic, p.partition, from)
	return s, err
}

// find returns the position at which a poll would begin.
func (p partitionRef) find(ctx context.Context, from galgo.PollingStrategy) (position.Spot, error) {
	b, err := p.read(ctx, from, 1)
	if err != nil {
		return position.Spot{}, err
	}
	for m := range b.Messages() {
		return position.Spot{Offset: m.Offset, End: max(b.CurrentOffset, m.Offset) + 1, Time: m.ServerTimestamp}, nil
	}
	end := b.CurrentOffset + 1
	if b.CurrentOffset == 0 { // ambiguous: the partition has one message, or none
		if from.Kind == galgo.PollFirst {
			return position.Spot{}, nil
		}
		first, err := p.find(ctx, galgo.FromFirst())
		if err != nil {
			return position.Spot{}, err
		}
		end = first.End
	}
	return position.Spot{Offset: end, End: end}, nil
}

// deletedFrom explains why there is no message at an offset. It returns the end of the offsets that retention has deleted
// from there on, or the offset itself if compaction has removed the message.
func (p partitionRef) deletedFrom(ctx context.Context, offset uint64) (end uint64, err error) {
	first, err := p.find(ctx, galgo.FromFirst())
	if err != nil || first.Offset <= offset { // Retention would have deleted the earlier messages too.
		return offset, err
	}
	r, err := p.client.TopicRetention(ctx, p.stream, p.topic)
	if c := r.Compaction; c != nil && int(p.partition) < len(c.Partitions) {
		return max(offset, c.Partitions[p.partition].FirstOffset), nil
	}
	return first.Offset, err
}

// firstOffsetOf returns the offset of the first message of a batch that is not empty.
func firstOffsetOf(b *client.Batch) (offset uint64) {
	for m := range b.Messages() {
		return m.Offset
	}
	return 0
}

// next returns the position of the first message that a consumer has not read. If the consumer has
// no offset in this partition, stored is false and all messages are unread.
func (p partitionRef) next(ctx context.Context, consumer galgo.Consumer) (s position.Spot, o client.Offset, stored bool, err error) {
	o, stored, err = p.client.Offset(ctx, consumer, p.stream, p.topic, p.partition)
	if err != nil {
		return s, o, stored, err
	}
	s, err = p.locate(ctx, position.After(o.Stored, stored))
	return s, o, stored, err
}

// nextAll finds the first unread message of a consumer in some partitions of the topic.
func (p partitionRef) nextAll(ctx context.Context, consumer galgo.Consumer, ids []uint32) ([]position.Spot, error) {
	starts, err := askEach(ctx, ids, func(ctx context.Context, id uint32) (client.PollStart, error) {
		o, found, err := p.client.Offset(ctx, consumer, p.stream, p.topic, id)
		return client.PollStart{Partition: id, From: position.After(o.Stored, found)}, err
	})
	if err != nil {
		return nil, err
	}
	return p.locateAll(ctx, starts)
}

// count counts the messages in ranges of any partitions of the topic.
func (p partitionRef) count(ctx context.Context, ranges ...client.OffsetRange) ([]client.MessageCount, error) {
	return p.client.Admin().Count(ctx, p.stream, p.topic, ranges...)
}

// skip returns the offset n messages after another, or before it.
func (p partitionRef) skip(ctx context.Context, from uint64, n int64) (galgo.PollingStrategy, error) {
	offset, err := p.client.Admin().LocateRelative(ctx, p.stream, p.topic, p.partition, from, n)
	return galgo.FromOffset(offset), err
}

// locateAll is locate for some partitions of the topic.
func (p partitionRef) locateAll(ctx context.Context, starts []client.PollStart) ([]position.Spot, error) {
	spots := make([]position.Spot, len(starts))
	ranges, err := p.client.Admin().LocateAll(ctx, p.stream, p.topic, starts...)
	for i, r := range ranges {
		spots[i] = position.Spot{Offset: r.From, End: r.To}
	}
	return spots, err
}

func startsAt(ids []uint32, from galgo.PollingStrategy) (starts []client.PollStart) {
	for _, id := range ids {
		starts = append(starts, client.PollStart{Partition: id, From: from})
	}
	return starts
}

// searchOwnTimes returns where the messages from a time on begin in some partitions of the topic, by their own times. It returns
// nil for position.ServerClock.
func (p partitionRef) searchOwnTimes(ctx context.Context, ids []uint32, µs uint64, clock position.Clock) ([]client.TimeOffset, error) {
	if clock == position.ServerClock {
		return nil, nil
	}
	return p.client.Admin().LocateRecordTime(ctx, p.stream, p.topic, timeOfMicros(µs), ids...)
}
