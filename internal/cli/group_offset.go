package cli

import (
	"context"
	"fmt"

	"galgo"
	"galgo/client"
	"galgo/internal/metadata"
)

func offsetCommand() *command {
	return &command{
		use: "offset", short: "Offsets of consumers", connects: true,
		subs: []*command{
			offsetListCommand(),
			offsetSubcommand("get CONSUMER STREAM TOPIC PARTITION", "Show the next offset of a consumer", 4, offsetGet),
			offsetSubcommand("set CONSUMER STREAM TOPIC PARTITION OFFSET", "Make a consumer go on after an offset", 5, offsetSet),
			offsetSubcommand("delete CONSUMER STREAM TOPIC PARTITION", "Delete the offset of a consumer", 4, offsetDelete),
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
			err = galgo.Errorf(galgo.CodeConsumerOffsetNotFound, "%v has no offset stored in partition %d of topic %s", p.consumer, p.partition, findTopicLabel(ctx, c, p.stream, p.topic))
			return withHint(err, "galgo group get shows the next offsets of a group, and galgo offset list all that a topic has.")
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
			Next      uint64 `json:"next_offset"`
		}{p.consumer.ID.String(), o.PartitionID, max(next.End, 1) - 1, o.Stored, lag[0].Messages, lag[0].AtMost, o.Stored + 1}
		t := table{{"Consumer", "Partition", dualCell{"Current Offset", "End Offset"}, dualCell{"Stored Offset", "Next Offset"}, "Lag", "Next Offset"}}
		t.add(v.Consumer, v.Partition, dualCell{fmt.Sprint(v.Current), fmt.Sprint(next.End)}, offsetCell(v.Stored), lagCell(client.Backlog{Lag: &v.Lag, AtMost: v.AtMost}), v.Next)
		return e.print(v, withoutRepeatedOffset(e, t))
	})
}

// offsetCell shows people the next offset, as groups and the console do. Scripts rely on the one before it, which Iggy's protocol stores.
func offsetCell(stored uint64) dualCell { return dualCell{fmt.Sprint(stored), fmt.Sprint(stored + 1)} }

// withoutRepeatedOffset drops the last column for people. It gives scripts the next offset too.
func withoutRepeatedOffset(e *env, t table) table {
	for i := 0; i < len(t) && e.humanized(); i++ {
		t[i] = t[i][:len(t[i])-1]
	}
	return t
}

// write calls do, which writes the offset. A group's offset can only be written while the group has
// no members.
func (p *offsetTarget) write(ctx context.Context, c *client.Client, do func() error) error {
	if p.consumer.Kind == galgo.ConsumerGroup {
		return whileIdle(ctx, c, []groupPart{{stream: p.stream, topic: p.topic, group: p.consumer.ID}}, do)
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
		e.say("The next offset of %v is %d.", p.consumer, offset+1)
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
