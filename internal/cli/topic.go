package cli

import (
	"context"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/when"
)

func topicCommand() *command {
	return &command{
		use: "topic", aliases: []string{"t"}, short: "Topics of a stream", connects: true,
		long: "Topics of a stream.\n\n" + identifierHelp,
		subs: []*command{
			topicCreateCommand(), topicUpdateCommand(), topicExportCommand(), topicImportCommand(),
			{use: "list STREAM", aliases: []string{"l"}, short: "List the topics of a stream", args: exactly(1), connects: true, run: topicList},
			{use: "get STREAM TOPIC", aliases: []string{"g"}, short: "Show a topic and its options", args: exactly(2), connects: true, run: topicGet},
			destructive(&command{use: "delete STREAM TOPIC", aliases: []string{"d"}, short: "Delete a topic and everything in it", args: exactly(2)}, topicDelete),
			destructive(&command{use: "purge STREAM TOPIC", aliases: []string{"p"}, short: "Delete all messages of a topic", args: exactly(2)}, topicPurge),
		},
	}
}

// topicSettings has the flags with the options of a topic.
type topicSettings struct {
	maxSize string
	set     []string
}

func (s *topicSettings) register(fs *flagSet) {
	fs.StringVarP(&s.maxSize, "max-topic-size", "m", "", `size above which old segments are deleted, as "10 GiB" or unlimited`)
	fs.StringArrayVar(&s.set, "set", nil, "KEY=VALUE, any option that galgo options topic lists (repeat)")
}

// options returns the options that flags and arguments give. words is [COMPRESSION [EXPIRY...]].
func (s *topicSettings) options(words []string) ([]galgo.Header, error) {
	var all []galgo.Header
	add := func(key, value string) {
		if value != "" {
			all = append(all, galgo.Header{Key: galgo.StringValue(key), Value: optionValue(key, value)})
		}
	}
	if len(words) > 0 {
		add(galgo.OptionCompressionAlgorithm, words[0])
		add(galgo.OptionMessageExpiry, strings.Join(words[1:], " "))
	}
	add(galgo.OptionMaxTopicSize, s.maxSize)
	for _, assignment := range s.set {
		o, err := parseOption(assignment)
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

func topicCreateCommand() *command {
	var s topicSettings
	return &command{
		use: "create STREAM NAME PARTITIONS [COMPRESSION [EXPIRY...]]", aliases: []string{"c"},
		short:    "Create a topic",
		long:     "Create a topic. COMPRESSION is none or gzip; EXPIRY is the age at which messages are deleted, such as 7 days, or never.",
		example:  "  galgo topic create orders events 3\n  galgo topic create orders audit 1 none 7 days --set durability=persisted\n  galgo topic create orders customers 3 --set compaction=true --set compaction_max_lag=1h",
		args:     atLeast(3),
		connects: true,
		flags:    s.register,
		run: func(ctx context.Context, e *env, args []string) error {
			partitions, err := parseUint32("PARTITIONS", args[2])
			if err != nil {
				return err
			}
			options, err := s.options(args[3:])
			if err != nil {
				return err
			}
			return topicCreate(ctx, e, args[0], client.TopicSpec{Name: args[1], Partitions: partitions, Options: schema.WithFittingSegments(options)})
		},
	}
}

func topicCreate(ctx context.Context, e *env, in string, spec client.TopicSpec) error {
	return e.inStream(ctx, in, func(ctx context.Context, c *client.Client, stream galgo.Identifier) error {
		d, err := c.CreateTopic(ctx, stream, spec)
		if err != nil {
			return explainOptions(err, spec.Options, func(block codec.Options) error {
				_, err := schema.ParseTopicOptions(block, spec.Partitions)
				return err
			})
		}
		return e.print(topicOf(d.Topic), topicTable(d.Topic))
	})
}

func topicUpdateCommand() *command {
	var s topicSettings
	return &command{
		use: "update STREAM TOPIC NAME [COMPRESSION [EXPIRY...]]", aliases: []string{"u"},
		short:    "Rename a topic, or change its options",
		long:     "Set the name of a topic, which may be its current name, and the given options. Other options do not change.",
		args:     atLeast(3),
		connects: true,
		flags:    s.register,
		run: func(ctx context.Context, e *env, args []string) error {
			options, err := s.options(args[3:])
			if err != nil {
				return err
			}
			return e.onTopic(ctx, args, "Topic %s of stream %s is updated.", func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
				return explainOptions(c.UpdateTopic(ctx, stream, topic, args[2], options...), options, schema.CheckTopicUpdate)
			})
		},
	}
}

type topic struct {
	ID          uint32            `json:"id"`
	CreatedAt   string            `json:"created_at"`
	Name        string            `json:"name"`
	Size        uint64            `json:"size_bytes"`
	MaxSize     string            `json:"max_topic_size_bytes"`
	Compression string            `json:"compression"`
	Expiry      string            `json:"message_expiry"`
	Messages    uint64            `json:"messages"`
	Count       uint32            `json:"partitions_count"`
	Options     map[string]string `json:"options"`
	Partitions  []partitionView   `json:"partitions,omitempty"`
	client.TopicRetention
}

func topicOf(t client.Topic) topic {
	v := topic{
		ID: t.ID, CreatedAt: when.Timestamp(t.CreatedAt), Name: t.Name, Size: t.Size, MaxSize: limitOf(t.MaxSize),
		Compression: t.Compression.String(), Expiry: durationOf(t.MessageExpiry), Messages: t.MessagesCount, Count: t.PartitionsCount,
		Options: make(map[string]string),
	}
	for _, o := range append(t.DefaultOptions, t.Options...) {
		v.Options[o.Key.String()] = o.Value.String()
	}
	return v
}

func topicTable(topics ...client.Topic) table {
	t := table{{"ID", "Created", "Name", inBytes("Size"), inBytes("Max Topic Size"), "Compression", "Message Expiry", "Messages", "Partitions"}}
	for _, v := range topics {
		t.add(v.ID, dateCell(v.CreatedAt), v.Name, sizeCell(v.Size), limitCell(v.MaxSize), v.Compression, durationCell(v.MessageExpiry), numberCell(v.MessagesCount), v.PartitionsCount)
	}
	return t
}

func topicList(ctx context.Context, e *env, args []string) error {
	return e.inStream(ctx, args[0], func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		topics, err := c.Topics(ctx, id)
		if err = requireComplete(err, topics...); err != nil {
			return err
		}
		if len(topics) == 0 { // the list is also empty for a missing stream
			if _, err := c.Stream(ctx, id); isMissing(err) {
				return err
			}
		}
		all := make([]topic, len(topics))
		for i := range topics {
			all[i] = topicOf(topics[i])
		}
		return e.print(all, topicTable(topics...))
	})
}

func topicGet(ctx context.Context, e *env, args []string) error {
	return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, name galgo.Identifier) error {
		d, err := completeTopic(ctx, c, stream, name)
		if err != nil {
			return err
		}
		v := topicOf(d.Topic)
		v.Partitions = partitionsOf(d.Partitions)
		v.TopicRetention, err = ignoreUnsupported(c.TopicRetention(ctx, stream, name))
		if err != nil {
			return err
		}
		t := table{{"Property", "Value"}}
		t.add("ID", d.ID)
		t.add("Created", dateCell(d.CreatedAt))
		t.add("Name", d.Name)
		t.add(inBytes("Size"), sizeCell(d.Size))
		t.add("Messages", numberCell(d.MessagesCount))
		t.add("Partitions", d.PartitionsCount)
		for _, o := range d.Options {
			t.add(o.Key, optionCell(o, effectRemark(&v.TopicRetention, o)))
		}
		for _, o := range d.DefaultOptions {
			// Servers report false for an enforce_fsync that is not set. A user who copied that
			// value would disable syncs.
			if o.Key.String() != galgo.OptionEnforceFsync {
				t.add(o.Key, optionCell(o, " (default)"))
			}
		}
		addRetention(&t, &v.TopicRetention)
		addCompaction(&t, v.Compaction)
		return e.print(v, t)
	})
}

func topicDelete(ctx context.Context, e *env, yes bool, args []string) error {
	return e.confirmOnTopic(ctx, yes, args, "", "Topic %s of stream %s is deleted.", (*client.Client).DeleteTopic)
}

func topicPurge(ctx context.Context, e *env, yes bool, args []string) error {
	return e.confirmOnTopic(ctx, yes, args, onlyContent, "Topic %s of stream %s is empty.", (*client.Client).PurgeTopic)
}

// onTopic calls change with the topic that the first two arguments name, and prints done.
func (e *env) onTopic(ctx context.Context, args []string, done string, change func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error) error {
	return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		if err := change(ctx, c, stream, topic); err != nil {
			return err
		}
		e.say(done, argumentFor(topic), argumentFor(stream))
		return nil
	})
}
