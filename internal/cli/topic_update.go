package cli

import (
	"context"
	"strconv"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/schema"
)

type topicUpdate struct {
	topicSettings
	partitions string
	deleted    []string
}

func topicUpdateCommand() *command {
	var f topicUpdate
	return &command{
		use: "update STREAM TOPIC [NAME [COMPRESSION] [EXPIRY...]]", aliases: []string{"alter-config"},
		short:    "Change the options of a topic, or rename it",
		long:     "Set the given options of a topic, and with NAME rename it within its stream. Other options do not change.",
		example:  "  galgo topic update shop.orders --retention 30d\n  galgo topic update shop.orders shop.sales",
		args:     atLeast(2),
		connects: true,
		flags: func(fs *flagSet) {
			f.register(fs)
			fs.StringVar(&f.partitions, "partitions", "", "add partitions until the topic has this many")
			fs.StringSliceVar(&f.deleted, "delete-config", nil, "return this config of Kafka to its default (repeat)")
		},
		run: f.run,
	}
}

func (f *topicUpdate) run(ctx context.Context, e *env, args []string) error {
	options, err := f.options(args[min(3, len(args)):])
	if err != nil {
		return err
	}
	name, err := e.newTopicName(args)
	if err != nil {
		return err
	}
	partitions, err := parseUint32("--partitions", orElse(f.partitions, "0"))
	if err != nil {
		return err
	}
	updates, grows := name != "" || len(options) > 0, f.partitions != ""
	configs, err := f.configs(f.deleted)
	switch {
	case err != nil:
		return err
	case len(configs) > 0 && len(options) > 0:
		return usagef("Kafka's configs and galgo's options cannot change in one step: run the command for each kind")
	case !updates && !grows && len(configs) == 0:
		return usagef("nothing to change: give an option such as --retention, or a new NAME")
	}
	return e.onTopic(ctx, args, "Topic %s of stream %s is updated.", func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		var d client.TopicDetails
		if updates && name == "" || grows {
			if d, err = c.Topic(ctx, stream, topic); err != nil {
				return err
			}
		}
		if grows && partitions < d.PartitionsCount {
			return usagef("--partitions %d: the topic has %d; galgo partition delete removes partitions, with their messages", partitions, d.PartitionsCount)
		}
		if len(configs) > 0 {
			if err := alterConfigs(ctx, e, c, stream, topic, configs); err != nil {
				return err
			}
		}
		if updates {
			if err := updateTopic(ctx, e, c, stream, topic, orElse(name, d.Name), options); err != nil {
				return err
			}
		}
		if name == "" {
			all, _ := queuesOfTopic(ctx, c, stream, topic) // The update has succeeded in any case.
			for _, q := range all {
				warnOfCompaction(e, &q)
			}
		}
		return growTopic(ctx, e, c, stream, d.Topic, partitions)
	})
}

func updateTopic(ctx context.Context, e *env, c *client.Client, stream, topic galgo.Identifier, name string, options []galgo.Header) error {
	err := c.UpdateTopic(ctx, stream, topic, name, options...)
	if err == nil {
		warnOfKeptMessages(ctx, e, c, stream, galgo.NamedID(name), options)
	}
	return explainTier(ctx, c, explainOptions(err, options, schema.CheckTopicUpdate))
}

// newTopicName returns the argument NAME of topic update, or "". After a full name it may be a full name too.
func (e *env) newTopicName(args []string) (string, error) {
	if len(args) < 3 {
		return "", nil
	}
	name := args[2]
	stream, topic, _ := topicname.Split(name)
	_, notNumber := strconv.Atoi(name)
	_, notExpiry := schema.ParseExpiry(name)
	switch {
	case e.fullName == "":
		return name, nil
	case notNumber == nil || notExpiry == nil || name == "never" || strings.Contains(name, "="):
		return "", usagef("%q would be the new name of the topic: give options as flags, such as --retention or --set, or write the new name as STREAM.TOPIC", name)
	case !strings.Contains(name, "."):
		return name, nil
	case nameArgument(stream) != args[0]:
		return "", usagef("NAME %s: a topic cannot move to another stream; galgo topic export and import copy its messages", name)
	}
	return topic, nil
}
