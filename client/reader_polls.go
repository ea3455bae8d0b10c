package client

import (
	"context"

	"galgo"
	"galgo/internal/api/bookmark"
	"galgo/internal/protocol/iggy/wire"
)

// This file does with polls what a Reader otherwise does with the commands that older servers lack.

func (t *readerTopic) cursor(partition uint32, b bookmark.Bookmark) *cursor {
	return &cursor{client: t.client, bookmark: b, request: PollRequest{
		Consumer: t.consumer(), Stream: t.key.stream, Topic: t.key.topic, Partition: partition, Count: pollCountDefault,
	}}
}

// poll polls the targets in turn until one has messages.
func (f *fetch) poll(ctx context.Context) error {
	if err := sleep(ctx, f.delay); err != nil {
		return err
	}
	for i := range f.targets {
		x := &f.targets[i]
		c, from := f.topic.cursor(x.partition.id, x.bookmark), galgo.FromOffset(x.next)
		if x.next > x.end { // A cursor would take a start that the partition has not reached for a change.
			if _, err := c.fetch(ctx, galgo.FromOffset(never), &x.messages); err != nil {
				return err
			}
			if x.messages.CurrentOffset < x.next {
				continue
			}
		}
		v, err := c.poll(ctx, from, &x.messages)
		if err != nil {
			return err
		}
		x.note(v)
		if x.bookmark = c.bookmark; x.messages.PartitionID == wire.PollPartitionResync {
			x.code = galgo.CodeConsumerGroupPartitionNotOwned
		}
		if x.messages.Len() > 0 {
			break
		}
	}
	return nil
}

func (t *readerTopic) locateByPolls(ctx context.Context, who galgo.Consumer, target wire.LocateTarget) (l wire.Location, err error) {
	l.Commit, l.Purged = wire.NoCommit, wire.PurgedUnknown
	c, b := t.cursor(target.Partition, bookmark.Bookmark{}), new(Batch)
	if who.Kind == galgo.ConsumerGroup {
		if _, err := c.fetch(ctx, galgo.FromOffset(never), b); err != nil { // The first poll fences the previous owner.
			return l, err
		}
		o, found, err := t.client.Offset(ctx, who, t.key.stream, t.key.topic, target.Partition)
		if err != nil {
			return l, err
		}
		if found {
			l.Commit = o.Stored + 1
		}
	}
	c.request.Consumer, c.request.Count = anonymous, 1
	if _, err := c.fetch(ctx, galgo.FromFirst(), b); err != nil {
		return l, err
	}
	if b.Len() > 0 || b.CurrentOffset > 0 {
		l.End = b.CurrentOffset + 1
	}
	offset := func() uint64 {
		if b.Len() == 0 {
			return l.End
		}
		return b.first().Offset
	}
	if l.First = offset(); target.Strategy.Kind != galgo.PollFirst {
		_, err = c.fetch(ctx, target.Strategy, b)
	}
	l.Offset = offset()
	return l, err
}
