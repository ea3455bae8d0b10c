package cli

import (
	"context"
	"fmt"

	"galgo"
	"galgo/client"
)

// queuesOfTopic returns those that the user can see.
func queuesOfTopic(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) ([]client.QueueInfo, error) {
	ref, err := c.FindTopicIn(ctx, stream, topic)
	if err != nil {
		return nil, err
	}
	return c.Admin().Queues(ctx, ref.Name)
}

func warnOfCompaction(e *env, q *client.QueueInfo) {
	if q.Compacted {
		e.say("Warning: %s is compacted, so queue %q skips a message if a later one of its key replaces it before its turn.", q.Topic, q.Name)
	}
}

// checkOrderedQueues refuses more partitions while a new message of a key could overtake those that an ordered queue has in another partition.
func checkOrderedQueues(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
	all, err := queuesOfTopic(ctx, c, stream, topic)
	if code, _ := galgo.CodeOf(err); code.Retriable() { // After other errors the server has no queues, or will refuse too.
		return err
	}
	for _, q := range all {
		if n := q.Counts; q.Settings.Ordered && (n == nil || len(q.Unavailable) > 0 || n.Ready+n.Waiting+n.Leased+n.Delayed > 0) {
			err := fmt.Errorf("more partitions would move keys, and break the order of queue %q, which has not finished all messages", q.Name)
			return withHint(err, "Stop the producers, and let it finish them or cancel them first. One partition serves any number of workers.")
		}
	}
	return nil
}
