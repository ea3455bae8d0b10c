package client

import (
	"context"
	"errors"
	"iter"

	"galgo"
	"galgo/internal/api/bookmark"
)

// ErrPartitionChanged ends a [Reader] whose position is no longer valid in the partition, as after a restore from a
// backup. Only the caller can decide which records to read again.
var ErrPartitionChanged = errors.New("client: the partition has changed since it was read: it has another record at the reader's position, " +
	"or ends before that position; read it again from a place of your choice")

// peek reads single messages for the check of a bookmark. It never polls as a member, which would then have to commit them.
func (c *Client) peek(ctx context.Context, topic topicKey, partition uint32) bookmark.Peek {
	return func(from galgo.PollingStrategy) (iter.Seq[galgo.Message], error) {
		b, err := c.Poll(ctx, PollRequest{Stream: topic.stream, Topic: topic.topic, Partition: partition, Strategy: from, Count: 1})
		return b.Messages(), err
	}
}
