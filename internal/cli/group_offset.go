package cli

import (
	"context"

	"galgo"
	"galgo/client"
	"galgo/internal/metadata"
)

func offsetCommand() *command {
	return &command{
		use: "offset", short: "Offsets of consumers", connects: true,
		subs: []*command{
			offsetListCommand(),
			offsetSubcommand("get CONSUMER STREAM TOPIC PARTITION", "Show the stored offset of a consumer", 4, offsetGet),
			offsetSubcommand("set CONSUMER STREAM TOPIC PARTITION OFFSET", "Store the offset of a consumer", 5, offsetSet),
			offsetSubcommand("delete CONSUMER STREAM TOPIC PARTITION", "Delete the stored offset of a consumer", 4, offsetDelete),
		},
	}
}

// offsetTarget says which consumer's offset is meant, and in which partition.
type offsetTarget struct {
	consumer      galgo.Consumer
	stream, topic galgo.Identifier
	partition     uint32
}

func offsetSubcommand(use, short string, args int, run func(context.Context, *env, offsetTarget, []string) error) *command {
	kind := "consumer"
	return &command{
		use: use, short: short, args: exactly(args), connects: true,
		flags: func(fs *flagSet) { fs.StringVarP(&kind, "kind", "k", kind, "consumer or consumer-group") },
		run: func(ctx context.Context, e *env, args []string) error {
			p, err := parseOffsetTarget(kind, args)
			if err != nil {
				return err
			}
			return run(ctx, e, p, args)
		},
	}
}

func parseOffsetTarget(kind string, args []string) (p offsetTarget, err error) {
	switch kind {
	case "consumer":
		p.consumer.Kind = galgo.ConsumerSingle
	case "consumer-group", "consumer_group", "group":
		p.consumer.Kind = galgo.ConsumerGroup
	default:
		return p, usagef("--kind %q: want consumer or consumer-group", kind)
	}
	if p.consumer.ID, err = parseID("CONSUMER", args[0]); err != nil {
		return p, err
	}
	if p.stream, p.topic, err = parseStreamTopic(args[1:]); err != nil {
		return p, err
	}
	p.partition, err = parseUint32("PARTITION", args[3])
	return p, err
}

// with connects, finds what the arguments name and calls do.
func (p *offsetTarget) with(ctx context.Context, e *env, args []string, do func(context.Context, *client.Client) error) error {
	return e.inTopic(ctx, args[1:], func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) (err error) {
		p.stream, p.topic = stream, topic
		at := partitionRef{c, stream, topic, p.partition}
		if p.consumer, err = at.resolveConsumer(ctx, p.consumer, args[0]); err == nil {
			err = do(ctx, c)
		}
		return at.nameMissing(ctx, err, p.consumer)
	})
}

func offsetGet(ctx context.Context, e *env, p offsetTarget, args []string) error {
	return p.with(ctx, e, args, func(ctx context.Context, c *client.Client) error {
		at := partitionRef{c, p.stream, p.topic, p.partition}
		next, o, found, err := at.next(ctx, p.consumer)
		if err != nil {
			return err
		}
		if !found {
			return galgo.Errorf(galgo.CodeConsumerOffsetNotFound, "%v has no offset stored in partition %d of topic %v of stream %v", p.consumer, p.partition, p.topic, p.stream)
		}
		lag, err := at.count(ctx, client.OffsetRange{Partition: p.partition, From: next.Offset, To: next.End})
		if err != nil {
			return err
		}
		v := struct {
			Consumer  string `json:"consumer"`
			Partition uint32 `json:"partition_id"`
			Current   uint64 `json:"current_offset"`
			Stored    uint64 `json:"stored_offset"`
			Lag       uint64 `json:"lag"`
			AtMost    bool   `json:"lag_at_most,omitempty"`
		}{p.consumer.ID.String(), o.PartitionID, max(next.End, 1) - 1, o.Stored, lag[0].Messages, lag[0].AtMost}
		t := table{{"Consumer", "Partition", "Current Offset", "Stored Offset", "Lag"}}
		t.add(v.Consumer, v.Partition, v.Current, v.Stored, lagCell(client.Backlog{Lag: &v.Lag, AtMost: v.AtMost}))
		return e.print(v, t)
	})
}

// write calls do, which writes the offset. A group's offset can only be written while the group has
// no members.
func (p *offsetTarget) write(ctx context.Context, c *client.Client, do func() error) error {
	if p.consumer.Kind == galgo.ConsumerGroup {
		return whileIdle(ctx, c, p.stream, p.topic, p.consumer.ID, do)
	}
	return do()
}

func offsetSet(ctx context.Context, e *env, p offsetTarget, args []string) error {
	offset, err := parseUint64("OFFSET", args[4])
	if err != nil {
		return err
	}
	return p.with(ctx, e, args, func(ctx context.Context, c *client.Client) error {
		err := p.write(ctx, c, func() error {
			return c.StoreOffset(ctx, p.consumer, p.stream, p.topic, p.partition, offset)
		})
		if err != nil {
			return err
		}
		e.say("The offset of %v is %d.", p.consumer, offset)
		sayWhoMayCommit(e, p.consumer)
		return nil
	})
}

// sayWhoMayCommit warns an operator who prepares an offset for the program of another user.
func sayWhoMayCommit(e *env, c galgo.Consumer) {
	if key, _ := c.OffsetKey(); c.Kind == galgo.ConsumerSingle && key > metadata.SharedConsumerMax {
		e.say("If the consumer is new, it now belongs to you. To let another user commit under it:\n  galgo user grant USER consumer TOPIC --group %s", shellWord(c.ID.String()))
	}
}

func offsetDelete(ctx context.Context, e *env, p offsetTarget, args []string) error {
	return p.with(ctx, e, args, func(ctx context.Context, c *client.Client) error {
		err := p.write(ctx, c, func() error {
			return c.DeleteOffset(ctx, p.consumer, p.stream, p.topic, p.partition)
		})
		if err != nil {
			return err
		}
		e.say("The offset of %v is deleted.", p.consumer)
		return nil
	})
}
