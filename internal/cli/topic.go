package cli

import (
	"context"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/when"
	"galgo/internal/cli/human"
)

func topicCommand() *command {
	return &command{
		use: "topic", short: "Create, list, change and delete topics", connects: true,
		long: "Topics. The full name of a topic is that of its stream, a dot, and its own, such\nas shop.orders. Kafka's clients use the same name.\n\n" + identifierHelp,
		subs: []*command{
			topicCreateCommand(), topicUpdateCommand(), topicExportCommand(), topicImportCommand(),
			{use: "list [STREAM]", short: "List all topics, or those of a stream", args: between(0, 1), connects: true, run: topicList},
			{use: "get STREAM TOPIC", short: "Show a topic and its options", args: exactly(2), connects: true, run: topicGet},
			topicDeleteCommand(), topicTrimCommand(),
			destructive(&command{use: "purge STREAM TOPIC", short: "Delete all messages of a topic", args: exactly(2)}, topicPurge),
		},
	}
}

type namedTopic struct {
	client.Topic
	fullName string
	stream   galgo.Identifier  // only in lists
	tier     *client.TierSizes // likewise
}

func (t namedTopic) isIncomplete() bool { return isIncomplete(t.Topic) }
func (t namedTopic) size() any          { return ifKnown(sizeCell(t.Size), t.isIncomplete()) }
func (t namedTopic) messages() any      { return ifKnown(numberCell(t.MessagesCount), t.isIncomplete()) }

func isCompacted(t client.Topic) bool { return isOn(t, galgo.OptionCompaction) }

func isOn(t client.Topic, option string) bool {
	return slices.ContainsFunc(t.Options, func(o galgo.Header) bool { return o.Key.String() == option && o.Value.String() == "true" })
}

func (t namedTopic) compacted() string {
	if isCompacted(t.Topic) {
		return "yes"
	}
	return "no"
}

type topic struct {
	ID          uint32            `json:"id"`
	CreatedAt   string            `json:"created_at"`
	Name        string            `json:"name"`
	FullName    string            `json:"full_name"`
	Size        uint64            `json:"size_bytes"`
	MaxSize     string            `json:"max_topic_size_bytes"`
	Compression string            `json:"compression"`
	Expiry      string            `json:"message_expiry"`
	Messages    uint64            `json:"messages"`
	Count       uint32            `json:"partitions_count"`
	Replicas    int               `json:"replicas,omitempty"`
	KeyHash     string            `json:"key_hash"`
	Options     map[string]string `json:"options"`
	Partitions  []partitionView   `json:"partitions,omitempty"`
	Restoring   bool              `json:"restoring,omitempty"`
	Mirror      string            `json:"mirror,omitempty"`
	Incomplete  bool              `json:"incomplete,omitempty"`
	client.TopicRetention
}

func topicOf(t namedTopic) topic {
	v := topic{
		ID: t.ID, CreatedAt: when.Timestamp(t.CreatedAt), Name: t.Name, FullName: t.fullName, Size: t.Size, MaxSize: human.PlainLimit(t.MaxSize),
		Compression: t.Compression.String(), Expiry: human.PlainDuration(t.MessageExpiry), Messages: t.MessagesCount, Count: t.PartitionsCount,
		Restoring: t.Restoring, Mirror: t.Mirror, Incomplete: t.isIncomplete(),
		TopicRetention: client.TopicRetention{Tier: t.tier},
	}
	v.Options = creationOptions(t.Topic, settingsInList(t.Topic))
	v.KeyHash = orElse(v.Options[galgo.OptionKeyHash], galgo.KeyHashIggy.String())
	return v
}

// topicTable has the full names only for people, because scripts rely on its columns.
func topicTable(humanized bool, topics ...namedTopic) table {
	t := table{{"ID", "Created", "Name", inBytes("Size"), inBytes("Max Topic Size"), "Compression", "Message Expiry", "Messages", "Partitions"}}
	if humanized {
		t[0] = append(t[0], "Compacted", "Full Name")
		t[0][4], t[0][6] = "Size Limit", "Retention"
	}
	for i, v := range topics {
		t.add(v.ID, dateCell(v.CreatedAt), v.Name, v.size(), v.sizeLimit(), v.Compression, durationCell(v.MessageExpiry), v.messages(), v.PartitionsCount)
		if humanized {
			t[i+1] = append(t[i+1], v.compacted(), v.fullName)
		}
	}
	return t
}

// sizeLimit tells people the limit as it was set. Scripts get the sum, as Iggy's clients do.
func (t namedTopic) sizeLimit() dualCell {
	cell := limitCell(t.MaxSize)
	if t.RetentionBytes != galgo.Never {
		cell.human = human.Limit(t.RetentionBytes) + " in each partition"
	}
	return cell
}

func topicViews(topics []namedTopic) []topic {
	all := make([]topic, len(topics))
	for i := range topics {
		all[i] = topicOf(topics[i])
	}
	return all
}

func topicList(ctx context.Context, e *env, args []string) error {
	if len(args) == 0 {
		return topicListAll(ctx, e)
	}
	return e.readStream(ctx, args[0], func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		topics, err := topicsIn(ctx, c, id)
		if err != nil {
			return err
		}
		if len(topics) == 0 { // the list is also empty for a missing stream
			if _, err := c.Stream(ctx, id); isMissing(err) {
				return err
			}
		}
		defer noteHidden(ctx, e, c, topics)
		defer noteRestoring(e, topics...)
		defer noteMirrored(e, topics...)
		t := topicTable(e.humanized(), topics...)
		addTierColumns(ctx, e, c, t, topics)
		addMarksColumn(e, t, topics)
		return printList(e, topicViews(topics), t, slices.ContainsFunc(topics, namedTopic.isIncomplete))
	})
}

func topicListAll(ctx context.Context, e *env) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		topics, err := allTopics(ctx, c)
		if isDenied(err) {
			return withHint(err, "galgo topic list STREAM needs only the permission to read the topics of that stream.")
		} else if err != nil {
			return err
		}
		t := table{{"Topic", "Partitions", "Messages", inBytes("Size"), "Message Expiry", inBytes("Max Topic Size")}}
		if e.humanized() { // Scripts rely on the columns.
			t[0] = append(t[0], "Compacted")
			t[0][4], t[0][5] = "Retention", "Size Limit"
		}
		for _, v := range topics {
			t.add([]any{v.fullName, v.PartitionsCount, v.messages(), v.size(), durationCell(v.MessageExpiry), v.sizeLimit(), v.compacted()}[:len(t[0])]...)
		}
		defer noteHidden(ctx, e, c, topics)
		defer noteRestoring(e, topics...)
		defer noteMirrored(e, topics...)
		addTierColumns(ctx, e, c, t, topics)
		addMarksColumn(e, t, topics)
		return printList(e, topicViews(topics), t, slices.ContainsFunc(topics, namedTopic.isIncomplete))
	})
}

// allTopics returns the topics of all streams, sorted by their full names.
func allTopics(ctx context.Context, c *client.Client) (all []namedTopic, err error) {
	streams, err := c.Streams(ctx)
	if err != nil {
		return nil, err
	}
	byStream, err := askEach(ctx, streams, func(ctx context.Context, s client.Stream) ([]namedTopic, error) {
		topics, err := topicsIn(ctx, c, galgo.NamedID(s.Name))
		if isMissing(err) { // The stream has been deleted meanwhile.
			return nil, nil
		}
		return topics, err
	})
	if err != nil {
		return nil, err
	}
	all = slices.Concat(byStream...)
	slices.SortFunc(all, func(a, b namedTopic) int { return strings.Compare(a.fullName, b.fullName) })
	return all, nil
}

func topicsIn(ctx context.Context, c *client.Client, stream galgo.Identifier) ([]namedTopic, error) {
	topics, err := c.Topics(ctx, stream)
	if err != nil {
		return nil, err
	}
	if stream.Kind == galgo.IdentifierNumeric && len(topics) > 0 { // With its name, the full names need no further request.
		first, err := c.FindTopicIn(ctx, stream, galgo.NumericID(topics[0].ID))
		if err != nil {
			return nil, err
		}
		stream = galgo.NamedID(first.Stream)
	}
	named := make([]namedTopic, len(topics))
	for i, t := range topics {
		name, err := fullNameOf(ctx, c, stream, t)
		if err != nil {
			return nil, err
		}
		named[i] = namedTopic{Topic: t, fullName: name, stream: stream}
	}
	return named, nil
}

func topicGet(ctx context.Context, e *env, args []string) error {
	return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, name galgo.Identifier) error {
		d, err := completeTopic(ctx, c, stream, name)
		if err != nil {
			return err
		}
		fullName, err := fullNameOf(ctx, c, stream, d.Topic)
		if err != nil {
			return err
		}
		v := topicOf(namedTopic{Topic: d.Topic, fullName: fullName})
		v.Partitions = partitionsOf(d.Partitions)
		v.TopicRetention, err = c.TopicRetention(ctx, stream, name)
		if isDenied(err) { // It names consumers, which an ACL on the topic does not show.
			e.say("What holds messages is not shown, because that needs read_topic.")
		} else if err != nil {
			return err
		}
		v.Replicas, err = addReplicas(ctx, c, stream, name, v.Partitions)
		if err != nil {
			return err
		}
		t := table{{"Property", "Value"}}
		t.add("ID", d.ID)
		t.add("Created", dateCell(d.CreatedAt))
		t.add("Name", d.Name)
		if e.humanized() { // Scripts take the rows after a fixed number as settings.
			t.add("Full Name", fullName)
		}
		t.add(inBytes("Size"), sizeCell(d.Size))
		t.add("Messages", numberCell(d.MessagesCount))
		t.add("Partitions", d.PartitionsCount)
		if e.humanized() && v.Replicas > 0 {
			t.add("Replicas", v.Replicas)
		}
		if e.humanized() && d.Mirror != "" {
			t.add("Read-only", "while the mirror "+d.Mirror+" copies it")
		}
		if len(v.Settings) > 0 {
			v.Options = creationOptions(d.Topic, v.Settings)
		}
		addSettings(&t, &v)
		addRetention(&t, &v.TopicRetention)
		addCompaction(&t, v.Compaction)
		defer noteSingleCopy(e, v.Tier)
		defer noteRestoring(e, namedTopic{Topic: d.Topic, fullName: fullName})
		defer noteMirrored(e, namedTopic{Topic: d.Topic, fullName: fullName})
		if err := e.print(v, t); err != nil || !e.humanized() || e.globals.output == outputJSON {
			return err
		}
		return printFirstPartitions(ctx, e, c, stream, d, v.Partitions, v.Replicas > 0)
	})
}

func topicPurge(ctx context.Context, e *env, yes bool, args []string) error {
	return e.confirmOnTopic(ctx, yes, args, onlyContent, "Topic %s is empty.", (*client.Client).PurgeTopic)
}
