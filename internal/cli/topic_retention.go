package cli

import (
	"context"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// addRetention adds to a topic's properties where its messages are, and the consumers that hold back its retention.
func addRetention(t *table, r *client.TopicRetention) {
	if r.SentBytes > 0 {
		t.add(inBytes("Size as sent"), sizeCell(r.SentBytes))
	}
	addTier(t, r.Tier)
	if h := r.Hidden; h != nil {
		t.add("Messages that readers get", lagCell(client.Backlog{Lag: &h.Readable, AtMost: h.AtMost}))
		t.add("Messages of aborted transactions", numberCell(h.Aborted))
		t.add("Messages held by open transactions", numberCell(h.Pending))
	}
	if r.HeldBytes > 0 {
		t.add(inBytes("Held beyond retention"), sizeCell(r.HeldBytes))
	}
	for _, h := range r.HeldBy {
		t.add(inBytes("Held by "+h.Kind+" "+h.Name), sizeCell(h.HeldBytes))
	}
}

// addCompaction adds the progress of compaction to a topic's properties. c may be nil.
func addCompaction(t *table, c *client.TopicCompaction) {
	if c == nil {
		return
	}
	if c.Disabled != "" {
		t.add("Compaction does not run", c.Disabled)
	}
	last := any("never")
	if !c.CompactedAt.IsZero() {
		last = dateCell(uint64(c.CompactedAt.UnixMicro()))
	}
	t.add("Last compacted", last)
	t.add("Messages not yet compacted", numberCell(c.Uncompacted))
}

func offsetListCommand() *command {
	return &command{
		use: "list STREAM TOPIC", short: "List the next offsets of the consumers of a topic",
		long: `List the next offsets of all consumers and groups of a topic. Held is the data that
is kept beyond the topic's retention because it is unread. A single consumer is shown
as a number, which the other commands accept in place of its name.`,
		args: exactly(2), connects: true, run: offsetList,
	}
}

func offsetList(ctx context.Context, e *env, args []string) error {
	return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		list, err := c.TopicOffsets(ctx, stream, topic)
		if err != nil {
			return err
		}
		t := table{{"Kind", "Consumer", "Partition", dualCell{"Stored Offset", "Next Offset"}, "Lag", inBytes("Held"), "Next Offset"}}
		for _, o := range list.Offsets {
			held := any(sizeCell(o.HeldBytes))
			if o.Abandoned {
				held = "abandoned"
			}
			t.add(o.Kind, o.Name, o.Partition, offsetCell(o.Stored), lagCell(client.Backlog{Lag: &o.Lag, AtMost: o.AtMost}), held, o.Stored+1)
		}
		if list.Omitted > 0 {
			e.say("The server has left out %s.", human.Count(uint64(list.Omitted), "more offset"))
		}
		return e.print(list.Offsets, withoutRepeatedOffset(e, t))
	})
}

// deleteSegments deletes up to n segments of a partition, and prints how many were deleted and why
// any were kept.
func deleteSegments(ctx context.Context, e *env, p partitionRef, n uint32) error {
	warnOfUnavailable(ctx, e, p.client, p.stream, p.topic)
	before, err := p.stats(ctx)
	if err != nil {
		return err
	}
	if err := p.client.DeleteSegments(ctx, p.stream, p.topic, p.partition, n); err != nil {
		return p.nameMissing(ctx, err, galgo.Consumer{})
	}
	after, err := p.stats(ctx)
	if err != nil {
		return err
	}
	// An empty partition counts as one segment. Producers may have added segments meanwhile.
	if after.MessagesCount == 0 && before.MessagesCount > 0 {
		after.SegmentsCount = 0
	}
	deleted := before.SegmentsCount - min(before.SegmentsCount, after.SegmentsCount)
	messages := missingMessages(&after) - min(missingMessages(&after), missingMessages(&before))
	if messages > 0 {
		deleted = max(deleted, 1)
	}
	e.say("Deleted %s with %s from partition %d of topic %s. It has %s left, %s.", human.Count(uint64(deleted), "segment"), human.Count(messages, "message"),
		p.partition, findTopicLabel(ctx, p.client, p.stream, p.topic), human.Count(after.MessagesCount, "message"), human.Size(after.Size))
	switch {
	case deleted >= n || after.MessagesCount == 0:
	case after.SegmentsCount == 1:
		e.say("The active segment is not deleted.")
	default:
		return printSlowestConsumer(ctx, e, p)
	}
	return nil
}

// missingMessages returns how many messages were deleted from a partition. It returns 1 for a
// partition that has never had a message.
func missingMessages(p *client.Partition) uint64 {
	return p.CurrentOffset + 1 - min(p.CurrentOffset+1, p.MessagesCount)
}

// printSlowestConsumer names the consumer that is furthest behind in a partition.
func printSlowestConsumer(ctx context.Context, e *env, p partitionRef) error {
	list, err := p.client.TopicOffsets(ctx, p.stream, p.topic)
	var last client.TopicOffset
	for _, o := range list.Offsets {
		if o.Partition == p.partition && o.Lag > last.Lag {
			last = o
		}
	}
	if last.Lag > 0 {
		e.say("Segments with unread messages stay: the next offset of %s %s is %d. See galgo offset list and galgo offset delete.", last.Kind, escape.Text(last.Name), last.Stored+1)
	}
	if ref, err := p.client.FindTopicIn(ctx, p.stream, p.topic); err == nil { // The deletion has succeeded, whatever happens here.
		if queues, _ := p.client.Admin().Queues(ctx, ref.Name); len(queues) > 0 {
			e.say("Segments stay from the first unfinished message or dead letter of a queue on. See galgo queue list.")
		}
	}
	return err
}

// stats returns the statistics of the partition; zero if it does not exist.
func (p partitionRef) stats(ctx context.Context) (client.Partition, error) {
	d, err := p.client.Topic(ctx, p.stream, p.topic)
	if i := slices.IndexFunc(d.Partitions, func(one client.Partition) bool { return one.ID == p.partition }); i >= 0 {
		return d.Partitions[i], nil
	}
	return client.Partition{}, err
}
