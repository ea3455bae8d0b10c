package cli

import (
	"context"
	"fmt"
	"slices"

	"galgo"
	"galgo/client"
)

// errCatchingUp ends a command that would show or use counts and offsets that are too low. It occurs before the command
// has changed anything, so the command can start again at another address. The wrapper keeps errors.Is from matching
// other errors with the same code.
var errCatchingUp = fmt.Errorf("%w", galgo.Errorf(galgo.CodeTransientNotAccepted, "the node is catching up, and has not copied all messages yet; or a partition on other nodes does not respond"))

// requireComplete returns err, or else errCatchingUp if the node lacks messages of any of the topics.
func requireComplete(err error, topics ...client.Topic) error {
	if err == nil && slices.ContainsFunc(topics, func(t client.Topic) bool { return t.CatchingUp && !t.Restoring }) {
		return errCatchingUp
	}
	return err
}

// completeTopic reads a topic for its counts or offsets.
func completeTopic(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) (client.TopicDetails, error) {
	d, err := c.Topic(ctx, stream, topic)
	return d, requireComplete(err, d.Topic)
}

// completeStream reads a stream for its counts.
func completeStream(ctx context.Context, c *client.Client, stream galgo.Identifier) (client.StreamDetails, error) {
	d, err := c.Stream(ctx, stream)
	return d, requireComplete(err, d.Topics...)
}
