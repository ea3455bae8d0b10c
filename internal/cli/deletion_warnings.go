package cli

import (
	"context"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/problem"
)

// warnOfUnavailable says at once why a deletion of messages may wait. The deletion goes ahead, because it frees the other
// partitions, which may give a full node the room to catch up.
func warnOfUnavailable(ctx context.Context, e *env, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, e.globals.timeout/3) // The rest is for the deletion.
	defer cancel()
	if m, err := c.ClusterMetadata(ctx); err != nil || len(m.Nodes) < 2 {
		return
	}
	for _, line := range queryProblems(ctx, c).of(problem.Unavailable).lines() {
		e.say("Warning: A partition deletes messages only when it has a quorum. %s", line)
	}
}

// warnOfKeptMessages says why a new limit of retention may free nothing.
func warnOfKeptMessages(ctx context.Context, e *env, c *client.Client, stream, topic galgo.Identifier, options []galgo.Header) {
	if !slices.ContainsFunc(options, func(o galgo.Header) bool {
		return o.Key.String() == galgo.OptionMessageExpiry || o.Key.String() == galgo.OptionMaxTopicSize
	}) {
		return
	}
	warnOfUnavailable(ctx, e, c)
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	list, _ := c.TopicOffsets(ctx, stream, topic) // The update has succeeded, whatever happens here.
	// The held bytes would not do, because a limit by age counts only from the next pass of retention on.
	var last client.TopicOffset
	for _, o := range list.Offsets {
		if !o.Abandoned && o.Lag > last.Lag {
			last = o
		}
	}
	if last.Lag > 0 {
		e.say("Retention keeps unread messages, unless keep_unread is off: %s %s is %s behind in partition %d. See galgo offset list and galgo offset delete.",
			last.Kind, escape.Text(last.Name), count(last.Lag, "message"), last.Partition)
	}
}
