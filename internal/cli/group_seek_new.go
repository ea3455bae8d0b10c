package cli

import (
	"context"
	"errors"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
)

// seekNewGroup is the seek of a group that some of the topics lack. If it fails, it deletes what it has created.
func seekNewGroup(ctx context.Context, e *env, c *client.Client, f *seekFlags, name string, only []uint32, seek func([]groupPart) error) (err error) {
	existing, coordinated, err := partsNamed(ctx, c, name)
	if err != nil && !isMissing(err) {
		return err
	}
	var parts, created []groupPart
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
		defer cancel()
		for _, p := range created {
			if err != nil {
				err = errors.Join(err, c.DeleteConsumerGroup(ctx, p.stream, p.topic, p.group))
			} else {
				e.say("%s had no group %s. It is created, and its first members start here.", escape.Text(p.topicName), escape.Text(name))
			}
		}
	}()
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(f.topics))) {
		ref, err := findTopic(ctx, c, topic)
		if err != nil {
			return err
		}
		p := groupPart{stream: galgo.NamedID(ref.Stream), topic: galgo.NamedID(ref.Topic), group: galgo.NamedID(name), topicName: ref.Name}
		switch {
		case slices.ContainsFunc(existing, func(other groupPart) bool { return other.topicName == ref.Name }):
		case len(existing) > 0 && !f.newTopics:
			return withHint(missing(galgo.CodeConsumerGroupIDNotFound, "consumer group", p.group, "topic", galgo.NamedID(topic)), "It is in other topics; --allow-new-topics adds this one.")
		case f.dryRun:
			e.say("%s has no group %s; it would be created.", escape.Text(ref.Name), escape.Text(name))
			p.group = noGroup
		default:
			if _, err := c.CreateConsumerGroup(ctx, p.stream, p.topic, name); err != nil {
				return err
			}
			if created = append(created, p); len(existing) == 0 || coordinated { // Its members may be Kafka's.
				if err := commitStart(ctx, c, ref, name, only); err != nil {
					return err
				}
			}
		}
		parts = append(parts, p)
	}
	return seek(parts)
}

// noGroup stands for a group that a dry run has not created.
var noGroup galgo.Identifier

// commitStart commits in a partition whose offset the seek then replaces.
func commitStart(ctx context.Context, c *client.Client, topic client.TopicRef, group string, only []uint32) error {
	var partition uint32
	if len(only) > 0 {
		partition = only[0]
	}
	if partition >= topic.Partitions {
		return errNoPartition(topic, partition)
	}
	return c.Admin().CommitOffsetZero(ctx, topic, group, partition)
}
