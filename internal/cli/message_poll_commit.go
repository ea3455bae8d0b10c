package cli

import (
	"context"

	"galgo"
	"galgo/client"
)

// pollAs polls, and calls then with the batches. A group member polls its assigned partitions, or
// those in only. It stays a member until then returns, so that no other member gets the same
// messages meanwhile.
func pollAs(ctx context.Context, c *client.Client, r client.PollRequest, only []uint32, then func([]*client.Batch) error) error {
	if r.Consumer.Kind != galgo.ConsumerGroup {
		b, err := c.Poll(ctx, r)
		if err != nil {
			return err
		}
		return then([]*client.Batch{b})
	}
	return asMember(ctx, c, r.Stream, r.Topic, r.Consumer.ID, func(assigned []uint32) error {
		partitions, err := partitionsToPoll(assigned, only)
		if err != nil {
			return err
		}
		batches, err := pollEach(ctx, c, r, partitions)
		if err != nil {
			return err
		}
		return then(batches)
	})
}

// pollEach polls partitions until it has as many messages as r asks for.
func pollEach(ctx context.Context, c *client.Client, r client.PollRequest, partitions []uint32) (batches []*client.Batch, err error) {
	for _, r.Partition = range partitions {
		if r.Count == 0 {
			break
		}
		b, err := c.Poll(ctx, r)
		if err != nil {
			return nil, err
		}
		if b.PartitionID != r.Partition {
			continue // reassigned to another member
		}
		r.Count -= min(r.Count, uint32(b.Len()))
		batches = append(batches, b)
	}
	return batches, nil
}

// commitPolled stores the offset of the last message of each batch. It never moves a stored offset
// backwards.
func commitPolled(ctx context.Context, c *client.Client, r client.PollRequest, batches []*client.Batch) error {
	for _, b := range batches {
		if b.Len() == 0 {
			continue
		}
		o, found, err := c.Offset(ctx, r.Consumer, r.Stream, r.Topic, b.PartitionID)
		if err != nil {
			return err
		}
		if found && o.Stored >= b.LastOffset() {
			continue
		}
		if err := c.StoreOffset(ctx, r.Consumer, r.Stream, r.Topic, b.PartitionID, b.LastOffset()); err != nil {
			return err
		}
	}
	return nil
}
