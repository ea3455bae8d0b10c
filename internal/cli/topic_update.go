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
	partitions  string
	deleted     []string
	yes, dryRun bool
}

func topicUpdateCommand() *command {
	var f topicUpdate
	return &command{
		use: "update STREAM TOPIC [NAME [COMPRESSION] [EXPIRY...]]", aliases: []string{"alter-config"},
		short: "Change the options of a topic, or rename it",
		long: `Set the given options of a topic, and with NAME rename it within its stream.
Other options do not change. All of it is changed, or nothing.

If the change deletes stored messages, the command says how many, and asks at a
terminal. An age that deletes any needs its unit, as in 30d.`,
		example:  "  galgo topic update shop.orders --retention 30d\n  galgo topic update shop.orders shop.sales",
		args:     atLeast(2),
		connects: true,
		flags: func(fs *flagSet) {
			f.register(fs)
			fs.StringVar(&f.partitions, "partitions", "", "add partitions until the topic has this many")
			fs.StringSliceVar(&f.deleted, "delete-config", nil, "return this config of Kafka to its default (repeat)")
			fs.BoolVar(&f.dryRun, "dry-run", false, "check the change and say what it would delete, but change nothing")
			registerYes(fs, &f.yes)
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
	configs, err := f.configs(f.deleted)
	if err != nil {
		return err
	}
	if name == "" && len(options) == 0 && f.partitions == "" && len(configs) == 0 {
		return usagef("nothing to change: give an option such as --retention, or a new NAME")
	}
	return e.inTopic(ctx, args, func(limited context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		ref, err := c.FindTopicIn(limited, stream, topic)
		if err != nil {
			return err
		}
		if f.partitions != "" && partitions < ref.Partitions {
			return usagef("--partitions %d: the topic has %d; galgo partition delete removes partitions, with their messages", partitions, ref.Partitions)
		}
		change := topicChange{e: e, c: c, topic: ref, TopicChange: client.TopicChange{Options: options, Configs: configs, Name: name, Partitions: partitions}}
		if f.dryRun {
			return change.preview(limited)
		}
		return change.confirmAndMake(ctx, limited, f.yes, func(ctx context.Context) {
			change.warn(ctx)
			if partitions > ref.Partitions {
				e.say("The topic has %d partitions. %s", partitions, keysMove)
			}
			e.say("Topic %s is updated.", ref.Name)
		})
	})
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
