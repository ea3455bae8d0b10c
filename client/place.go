package client

import (
	"context"
	"errors"
	"iter"

	"galgo"
	"galgo/internal/bookmark"
)

// ErrPartitionChanged ends a [Consumer] whose place is not one of the partition, as after a
// restore from a backup. Only the caller knows which messages it wants again.
var ErrPartitionChanged = errors.New("client: the partition is not the one that was read: it has another message at the consumer's place, " +
	"or ends before it; make a new consumer with a Start")

// peek reads single messages of a partition. It never polls as the member of a group, which would
// have to commit them.
func (c *Client) peek(ctx context.Context, stream, topic galgo.Identifier, partition uint32) bookmark.Peek {
	return func(from galgo.PollingStrategy) (iter.Seq[galgo.Message], error) {
		b, err := c.Poll(ctx, PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)},
			Stream:   stream, Topic: topic, Partition: partition, Strategy: from, Count: 1,
		})
		return b.Messages(), err
	}
}

// judge says whether a batch that was polled from a place continues what was read before, and
// empties it if not.
func (b *Batch) judge(mark *bookmark.Bookmark, peek bookmark.Peek, from galgo.PollingStrategy) (bookmark.Verdict, error) {
	for first := range b.Messages() {
		v, err := mark.Got(peek, first, b.last)
		if v != bookmark.Same {
			b.count, b.records = 0, nil
		}
		return v, err
	}
	return mark.GotNone(peek, from, b.CurrentOffset)
}
