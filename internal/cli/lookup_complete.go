package cli

import (
	"cmp"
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

func isIncomplete(t client.Topic) bool { return t.CatchingUp && !t.Restoring }

// ifKnown replaces a size or a count that is too low.
func ifKnown(cell any, incomplete bool) any {
	if incomplete {
		return "unknown"
	}
	return cell
}

// printList prints a list with unknown sizes only if no other address is left to try. The command then fails after
// the list, so that one unavailable partition hides nothing else, and no script takes the sizes for true.
func printList(e *env, v any, t table, incomplete bool) error {
	switch {
	case !incomplete:
		return e.print(v, t)
	case hasNextAddress(e):
		return errCatchingUp
	}
	return cmp.Or(e.print(v, t), errCatchingUp)
}

// requireComplete returns err, or else errCatchingUp if the node lacks messages of any of the topics.
func requireComplete(err error, topics ...client.Topic) error {
	if err == nil && slices.ContainsFunc(topics, isIncomplete) {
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
