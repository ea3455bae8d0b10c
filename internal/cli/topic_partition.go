package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/when"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

func partitionCommand() *command {
	return &command{
		use: "partition", short: "Partitions of a topic", connects: true,
		long: "Partitions of a topic.\n\n" + identifierHelp,
		subs: []*command{
			destructive(&command{use: "create STREAM TOPIC COUNT", short: "Add partitions to a topic", args: exactly(3)}, partitionCreate),
			destructive(&command{
				use: "delete STREAM TOPIC COUNT", short: "Delete the last partitions of a topic", args: exactly(3),
				long: "Delete the last partitions of a topic, with their messages. COUNT is how many, not which:\nof partitions 0 to 4, 3 deletes 2, 3 and 4.",
			}, partitionDelete),
			{use: "list STREAM TOPIC", short: "List the partitions of a topic", args: exactly(2), connects: true, run: partitionList},
			partitionMoveCommand(), partitionSkipLostCommand(),
		},
	}
}

type partitionView struct {
	ID            uint32 `json:"id"`
	CreatedAt     string `json:"created_at"`
	Segments      uint32 `json:"segments"`
	CurrentOffset uint64 `json:"current_offset"`
	Size          uint64 `json:"size_bytes"`
	Messages      uint64 `json:"messages"`
	Incomplete    bool   `json:"incomplete,omitempty"`
	client.PartitionReplicas
}

func partitionsOf(partitions []client.Partition) []partitionView {
	all := make([]partitionView, len(partitions))
	for i, p := range partitions {
		all[i] = partitionView{p.ID, when.Timestamp(p.CreatedAt), p.SegmentsCount, p.CurrentOffset, p.Size, p.MessagesCount, false, client.PartitionReplicas{}}
	}
	return all
}

func partitionList(ctx context.Context, e *env, args []string) error {
	return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		d, err := c.Topic(ctx, stream, topic)
		if err != nil {
			return err
		}
		views, incomplete := partitionsOf(d.Partitions), isIncomplete(d.Topic)
		replicas, err := addReplicas(ctx, c, stream, topic, views)
		if err != nil {
			return err
		}
		for i := range views {
			views[i].Incomplete = incomplete
		}
		t := partitionTable(e, d, views, endOffsets(ctx, c, stream, d, len(views)), replicas > 0)
		if err = printList(e, views, t, incomplete); errors.Is(err, errCatchingUp) {
			return fmt.Errorf("%w%s", err, withoutPrimary(views))
		}
		return err
	})
}

// partitionTable shows people the end offset, as groups and the console do. Scripts rely on the last offset in its
// place, and get the end offset after the other columns.
func partitionTable(e *env, d client.TopicDetails, views []partitionView, ends map[uint32]uint64, withNodes bool) table {
	const offsetColumn = 3
	t, incomplete := table{{"ID", "Created", "Segments", "End Offset", inBytes("Size"), "Messages"}}, isIncomplete(d.Topic)
	if withNodes {
		t[0] = append(t[0], "Leader", "Replicas")
	}
	if !e.humanized() {
		t[0] = append(t[0], t[0][offsetColumn])
		t[0][offsetColumn] = "Current Offset"
	}
	for i, p := range d.Partitions[:len(views)] {
		row := []any{p.ID, dateCell(p.CreatedAt), ifKnown(p.SegmentsCount, incomplete), ifKnown(ends[p.ID], incomplete),
			ifKnown(sizeCell(p.Size), incomplete), ifKnown(numberCell(p.MessagesCount), incomplete)}
		if withNodes {
			row = append(row, views[i].Primary, replicasCell(&views[i].PartitionReplicas))
		}
		if !e.humanized() {
			row = append(row, row[offsetColumn])
			row[offsetColumn] = ifKnown(p.CurrentOffset, incomplete)
		}
		t.add(row...)
	}
	return t
}

// endOffsets returns the offset that the next message gets in each of the first n partitions. Iggy's protocol describes a
// partition whose only message is deleted just as a new one, so those are asked. A user who may not poll gets 0 for both.
func endOffsets(ctx context.Context, c *client.Client, stream galgo.Identifier, d client.TopicDetails, n int) map[uint32]uint64 {
	ends := map[uint32]uint64{}
	var doubtful []client.PollStart
	for _, p := range d.Partitions[:n] {
		if p.CurrentOffset == 0 && p.MessagesCount == 0 {
			doubtful = append(doubtful, client.PollStart{Partition: p.ID, From: galgo.FromLast()})
		} else {
			ends[p.ID] = p.CurrentOffset + 1
		}
	}
	if isIncomplete(d.Topic) {
		return ends
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout) // A partition without a quorum must not hold up the list.
	defer cancel()
	found, _ := c.Admin().LocateAll(ctx, stream, galgo.NumericID(d.ID), doubtful...)
	for _, r := range found {
		ends[r.Partition] = r.To
	}
	return ends
}

// printFirstPartitions prints as many as leave the options above them on the screen.
func printFirstPartitions(ctx context.Context, e *env, c *client.Client, stream galgo.Identifier, d client.TopicDetails, views []partitionView, withNodes bool) error {
	const most = 24
	shown := min(most, len(views))
	t := partitionTable(e, d, views[:shown], endOffsets(ctx, c, stream, d, shown), withNodes)
	t[0][0] = "Partition"
	if len(views) > most {
		defer e.say("galgo partition list shows all %d partitions.", len(views))
	}
	fmt.Fprintln(e.program.Stdout)
	return e.print(nil, t)
}

const keysMove = "Many keys now go to another partition than their earlier messages."

func partitionCreate(ctx context.Context, e *env, yes bool, args []string) error {
	n, err := parseUint32("COUNT", args[2])
	if err != nil {
		return err
	}
	done := "Topic %s has " + human.Count(uint64(n), "more partition") + "."
	if n > 0 {
		done += "\n" + keysMove
	}
	return e.inTopic(ctx, args, func(limited context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		// Partitions that share a limit of the size each keep less. A refusal that names no queue is left to the change itself.
		ref, _ := c.FindTopicIn(limited, stream, topic)
		change := topicChange{e: e, c: c, topic: ref, TopicChange: client.TopicChange{Partitions: ref.Partitions + n}}
		effect, refusal := c.Admin().PreviewTopicChange(limited, ref.Name, change.TopicChange)
		if code, _ := galgo.CodeOf(refusal); code == galgo.CodeJobsUnfinished {
			return refusal
		}
		return change.confirm(ctx, limited, yes, effect, func(ctx context.Context) error {
			err := c.CreatePartitions(ctx, stream, topic, n)
			if err == nil {
				e.say(done, findTopicLabel(ctx, c, stream, topic))
			}
			code, _ := galgo.CodeOf(err)
			if code == galgo.CodeTooManyPartitions {
				return withHint(err, "If the topic has queues, the limit queue_partitions counts too; delete unused queues, or give the nodes more memory.")
			}
			return err
		})
	})
}

func partitionDelete(ctx context.Context, e *env, yes bool, args []string) error {
	n, err := parseUint32("COUNT", args[2])
	if err != nil {
		return err
	}
	return e.inTopic(ctx, args, func(limited context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		loss := func(ctx context.Context) (string, error) { return lastPartitions(ctx, e, c, stream, topic, n) }
		return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error {
			if err := c.DeletePartitions(ctx, stream, topic, n); err != nil {
				if code, _ := galgo.CodeOf(err); code == galgo.CodeInvalidPartitionsCount || code == galgo.CodeTooManyPartitions {
					return withHint(err, "COUNT is how many of the last partitions to delete, not which one; galgo partition list shows them. A topic with partition_resize_policy=fixed keeps all.")
				}
				return err
			}
			which := ""
			if d, err := c.Topic(ctx, stream, topic); err == nil && n > 0 {
				which = ": " + partitionRange(d.PartitionsCount, n)
			}
			e.say("Topic %s has %d fewer partitions%s.", findTopicLabel(ctx, c, stream, topic), n, which)
			return nil
		})
	})
}

// lastPartitions describes the contents of the last n partitions of a topic.
func lastPartitions(ctx context.Context, e *env, c *client.Client, stream, topic galgo.Identifier, n uint32) (string, error) {
	d, err := completeTopic(ctx, c, stream, topic)
	if err != nil {
		return "", err
	}
	all := uint32(len(d.Partitions))
	if n == 0 || n > all {
		return "", usagef("COUNT %d: topic %s has %s; COUNT is how many of them to delete", n, argumentFor(topic), human.Count(uint64(all), "partition"))
	}
	queueLosses{e, c}.inTopic(ctx, stream, topic, partitionsFrom(all-n))
	var messages, size uint64
	for _, p := range d.Partitions[all-n:] {
		messages += p.MessagesCount
		size += p.Size
	}
	return fmt.Sprintf("the last %d of %s of %s, %s: %s, %s", n, human.Count(uint64(all), "partition"), "topic "+findTopicLabel(ctx, c, stream, topic),
		partitionRange(all-n, n), human.Count(messages, "message"), human.Size(size)), nil
}

// partitionRange names n partitions from first on.
func partitionRange(first, n uint32) string {
	if n == 1 {
		return fmt.Sprintf("partition %d", first)
	}
	return fmt.Sprintf("partitions %d to %d", first, first+n-1)
}

func segmentCommand() *command {
	return &command{
		use: "segment", short: "Segments of a partition", connects: true,
		long: "Segments of a partition.\n\n" + identifierHelp,
		subs: []*command{destructive(&command{
			use: "delete STREAM TOPIC PARTITION COUNT", short: "Delete the oldest sealed segments of a partition", args: exactly(4),
			long: "Delete the oldest sealed segments of a partition, with their messages. COUNT is how many at most.",
		}, segmentDelete)},
	}
}

func segmentDelete(ctx context.Context, e *env, yes bool, args []string) error {
	partition, err := parseUint32("PARTITION", args[2])
	if err != nil {
		return err
	}
	n, err := parseUint32("COUNT", args[3])
	if err != nil {
		return err
	}
	return e.inTopic(ctx, args, func(limited context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		loss := func(ctx context.Context) (string, error) { return oldestSegments(ctx, c, stream, topic, partition, n) }
		return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error {
			return deleteSegments(ctx, e, partitionRef{c, stream, topic, partition}, n)
		})
	})
}

// oldestSegments describes the partition whose oldest n segments are to be deleted. The server does
// not report the contents of single segments.
func oldestSegments(ctx context.Context, c *client.Client, stream, topic galgo.Identifier, partition, n uint32) (string, error) {
	d, err := completeTopic(ctx, c, stream, topic)
	if err != nil {
		return "", err
	}
	for _, p := range d.Partitions {
		if p.ID == partition {
			return fmt.Sprintf("up to %s, the oldest, of partition %d of %s, which has %s with %s, %s", human.Count(uint64(n), "sealed segment"), partition,
				"topic "+findTopicLabel(ctx, c, stream, topic), human.Count(uint64(p.SegmentsCount), "segment"), human.Count(p.MessagesCount, "message"), human.Size(p.Size)), nil
		}
	}
	return "", partitionRef{c, stream, topic, partition}.noPartition(d.PartitionsCount)
}

// withoutPrimary names the nodes of the partitions that have no primary, which are the reason why sizes are unknown.
func withoutPrimary(views []partitionView) string {
	var text strings.Builder
	for i := range views {
		if p := &views[i]; p.Primary == "" && len(p.Replicas) > 0 {
			fmt.Fprintf(&text, "; partition %d, on %s, has no leader", p.ID, escape.Text(strings.Join(p.Replicas, ", ")))
		}
	}
	return text.String()
}
