package cli

import (
	"context"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/broker"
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

// withUnfinishedJobsHint adds the next step, where the refusal has come as a code alone.
func withUnfinishedJobsHint(err error) error {
	if code, _ := galgo.CodeOf(err); code != galgo.CodeJobsUnfinished || strings.Contains(err.Error(), broker.JobsUnfinishedAdvice) {
		return err
	}
	return withHint(err, "galgo queue list shows the queues; "+broker.JobsUnfinishedAdvice+".")
}
