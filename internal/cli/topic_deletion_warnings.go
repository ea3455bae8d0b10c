package cli

import (
	"context"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/metadata/schema"
	"galgo/internal/observe/problem"
)

// warnOfUnavailable says at once why a deletion of messages may wait. The deletion goes ahead, because it frees the other
// partitions, which may give a full node the room to catch up. A zero topic stands for all of the stream.
func warnOfUnavailable(ctx context.Context, e *env, c *client.Client, stream, topic galgo.Identifier) {
	ctx, cancel := context.WithTimeout(ctx, e.globals.timeout/3) // The rest is for the deletion.
	defer cancel()
	if m, err := c.ClusterMetadata(ctx); err != nil || len(m.Nodes) < 2 {
		return
	}
	concerned := func(p client.Problem) bool { return mayConcern(p, stream, topic) }
	for _, line := range queryProblems(ctx, c).of(problem.Unavailable).where(concerned).lines() {
		e.say("Warning: A partition deletes messages only when it has a quorum. %s", line)
	}
}

// mayConcern is false if a problem names all its topics, and these are others. It names no ids, so an id matches any topic.
func mayConcern(p client.Problem, stream, topic galgo.Identifier) bool {
	mayBe := func(id galgo.Identifier, name string) bool {
		return id.Kind != galgo.IdentifierNamed || id.Name == name
	}
	return len(p.Topics) == 0 || len(p.Topics) >= problem.NamedMax ||
		slices.ContainsFunc(p.Topics, func(t client.ProblemTopic) bool { return mayBe(stream, t.Stream) && mayBe(topic, t.Name) })
}

// warnOfHolders says why a new limit of retention may free nothing, or more than was meant.
func warnOfHolders(ctx context.Context, e *env, c *client.Client, stream, topic galgo.Identifier, r client.TopicRetention) {
	warnOfUnavailable(ctx, e, c, stream, topic)
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	if !isSet(r.Settings, schema.ConfigKeepUnread) {
		d, _ := c.Topic(ctx, stream, topic)
		if d.DeletesUnread {
			noteUnread(e, d.Topic)
		}
		return
	}
	list, _ := c.TopicOffsets(ctx, stream, topic)
	// The held bytes would not do, because a limit by age counts only from the next pass of retention on.
	var last client.TopicOffset
	for _, o := range list.Offsets {
		if !o.Abandoned && o.Lag > last.Lag {
			last = o
		}
	}
	if last.Lag > 0 {
		e.say("Retention keeps unread messages: %s %s is %s behind in partition %d. See galgo offset list.",
			last.Kind, escape.Text(last.Name), lagTotal{messages: last.Lag, atMost: last.AtMost}, last.Partition)
	}
}
