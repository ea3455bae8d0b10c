package cli

import (
	"context"
	"strings"

	"galgo"
	"galgo/client"
)

// nameMissing replaces a not-found error by one that names the missing object. path is a stream,
// optionally a topic, and optionally a group. The server returns the same code whether an object or
// its parent is missing, so nameMissing checks the parents too.
func nameMissing(ctx context.Context, c *client.Client, err error, path ...galgo.Identifier) error {
	code, _ := galgo.CodeOf(err)
	switch {
	case code == galgo.CodeStreamIDNotFound:
		return missing(code, "stream", path[0])
	case code == galgo.CodeTopicIDNotFound && len(path) > 1:
		if _, err := c.Stream(ctx, path[0]); isMissing(err) {
			return missing(galgo.CodeStreamIDNotFound, "stream", path[0])
		}
		return galgo.Errorf(code, "there is no topic %s", topicLabel(path[0], path[1]))
	case code == galgo.CodeConsumerGroupIDNotFound && len(path) > 2:
		if _, err := c.Topic(ctx, path[0], path[1]); isMissing(err) {
			return nameMissing(ctx, c, err, path[:2]...)
		}
		return galgo.Errorf(code, "there is no consumer group %s of topic %s", argumentFor(path[2]), topicLabel(path[0], path[1]))
	}
	return err
}

// nameMissing replaces the not-found error of a request to a partition by one that names the
// missing object, which the error code does not always identify. who is the request's consumer, if
// it has one.
func (p partitionRef) nameMissing(ctx context.Context, err error, who galgo.Consumer) error {
	if !isMissing(err) {
		return err
	}
	d, lookErr := p.client.Topic(ctx, p.stream, p.topic)
	if lookErr == nil && p.partition >= d.PartitionsCount {
		return p.noPartition(d.PartitionsCount)
	}
	if lookErr == nil && who.Kind == galgo.ConsumerGroup {
		_, lookErr = p.client.ConsumerGroup(ctx, p.stream, p.topic, who.ID)
	}
	if isMissing(lookErr) {
		return nameMissing(ctx, p.client, lookErr, p.stream, p.topic, who.ID)
	}
	return err
}

// noPartition is the error for a partition beyond those that the topic has.
func (p partitionRef) noPartition(partitions uint32) error {
	has := "none"
	if partitions > 0 {
		has = partitionRange(0, partitions)
	}
	return galgo.Errorf(galgo.CodePartitionNotFound, "there is no partition %d of topic %s, which has %s", p.partition, topicLabel(p.stream, p.topic), has)
}

// missing returns the error for an object that does not exist. path has its kind and identifier,
// followed by those of its parents.
func missing(code galgo.Code, path ...any) error {
	var b strings.Builder
	for i, part := range path {
		switch part := part.(type) {
		case galgo.Identifier:
			b.WriteString(" " + argumentFor(part))
		case string:
			if i > 0 {
				b.WriteString(" of ")
			}
			b.WriteString(part)
		}
	}
	return galgo.Errorf(code, "there is no %s", b.String())
}
