package cli

import (
	"context"
	"errors"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/topicname"
	"galgo/internal/cli/escape"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
)

// topicSettings has the flags with the options of a topic.
type topicSettings struct {
	retention, local, maxSize, keyHash, replicas, factor string
	compact                                              bool
	set                                                  []string
}

func (s *topicSettings) register(fs *flagSet) {
	fs.StringVar(&s.retention, "retention", "", `age at which messages are deleted once consumers have read them, as 7d, "12 hours" or never`)
	fs.StringVarP(&s.maxSize, "max-topic-size", "m", "", `size above which old segments are deleted, as "10 GiB" or unlimited`)
	fs.StringVar(&s.local, "local-retention", "", "what each partition keeps on the disks, with the rest in store.url: as 7d, 10GB, unlimited or off")
	fs.BoolVar(&s.compact, "compact", false, "keep only the last message of each key")
	fs.StringVar(&s.keyHash, "key-hash", "", "kafka (the default), librdkafka or iggy: whose partition for a key galgo chooses; custom if producers have a partitioner of their own")
	fs.StringArrayVar(&s.set, "set", nil, "KEY=VALUE, an option that galgo options topic lists, or a config of Kafka such as retention.ms=7d (repeat)")
	fs.StringVar(&s.replicas, "replicas", "", "nodes that have each partition: 1, 3, 5 or auto")
	fs.StringVar(&s.factor, "replication-factor", "", "")
	_ = fs.MarkHidden("replication-factor") // It cannot fail, because the flag exists.
}

// options returns the options that flags and arguments give. words is [COMPRESSION] [EXPIRY...].
func (s *topicSettings) options(words []string) ([]galgo.Header, error) {
	var all []galgo.Header
	add := func(key, value string) {
		if value != "" {
			all = append(all, galgo.Header{Key: galgo.StringValue(key), Value: optionValue(key, value)})
		}
	}
	if len(words) > 0 && !beginsExpiry(words[0]) {
		add(galgo.OptionCompressionAlgorithm, words[0])
		words = words[1:]
	}
	if len(words) > 0 && s.retention != "" {
		return nil, usagef("EXPIRY and --retention exclude each other")
	}
	add(galgo.OptionMessageExpiry, orElse(s.retention, strings.Join(words, " ")))
	add(galgo.OptionMaxTopicSize, s.maxSize)
	add(galgo.OptionLocalRetention, s.local)
	add(galgo.OptionKeyHash, s.keyHash)
	add(galgo.OptionReplicas, s.replicas)
	add(galgo.OptionReplicationFactor, s.factor)
	if s.compact {
		add(galgo.OptionCompaction, "true")
	}
	for _, assignment := range s.set {
		if isConfig(assignment) {
			continue
		}
		o, err := parseOption(assignment)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(all, func(other galgo.Header) bool { return other.Key.String() == o.Key.String() }) {
			return nil, usagef("--set %s: the option is given twice", o.Key)
		}
		all = append(all, o)
	}
	return all, nil
}

// beginsExpiry tells an expiry from a compression. none is both, and has always been the compression.
func beginsExpiry(word string) bool {
	_, err := schema.ParseExpiry(word)
	return word != "" && !strings.EqualFold(word, "none") && (err == nil || word == "never" || '0' <= word[0] && word[0] <= '9')
}

type topicCreation struct {
	topicSettings
	partitions  string
	ifNotExists bool
	byFullName  bool // and not as STREAM TOPIC
	fs          *flagSet
}

func topicCreateCommand() *command {
	var f topicCreation
	return &command{
		use: "create NAME [PARTITIONS] [COMPRESSION] [EXPIRY...]", short: "Create a topic",
		long: `Create a topic. NAME is STREAM.TOPIC, such as shop.orders; a missing stream is
created too. A name without a dot is in the stream kafka. A topic has one
partition unless you give more, and the server's default retention.

Keys go to the partitions that Kafka's Java client chooses. --set retention.ms=7d
deletes all messages at that age; --retention keeps those that are unread.
With a config of Kafka, or with -r REPLICAS, the topic gets the defaults that it
would get from a Kafka client.

NAME may also be two arguments, STREAM TOPIC. The stream must then exist.
COMPRESSION is none or gzip, and EXPIRY is the same as --retention.`,
		example:  "  galgo topic create shop.orders\n  galgo topic create shop.clicks --partitions 6 --set retention.ms=7d\n  galgo topic create shop.customers --compact --set compaction_max_lag=1h\n  galgo topic create shop audit 1 7 days",
		args:     atLeast(1),
		connects: true,
		flags: func(fs *flagSet) {
			f.fs = fs
			f.register(fs)
			fs.StringVar(&f.partitions, "partitions", "", "number of partitions (default 1)")
			fs.BoolVar(&f.ifNotExists, "if-not-exists", false, "succeed, and change nothing, if the topic exists")
		},
		run: f.run,
	}
}

func (f *topicCreation) run(ctx context.Context, e *env, args []string) (err error) {
	f.byFullName = e.namedByFlag || f.hasFullName(args)
	if f.byFullName {
		stream, topic, ok := topicname.Split(args[0])
		if !ok {
			return usagef("NAME %q: want STREAM.TOPIC", args[0])
		}
		args = append([]string{stream, topic}, args[1:]...)
	}
	spec, err := f.spec(&e.globals, args[1], args[2:])
	if err != nil {
		return err
	}
	create := func(ctx context.Context, c *client.Client, stream galgo.Identifier) error {
		if !f.byFullName && f.isDeclared() { // A declaration would create a missing stream.
			if _, err := c.Stream(ctx, stream); isMissing(err) {
				return err
			}
		}
		return f.create(ctx, e, c, stream, spec)
	}
	if !f.byFullName {
		err = e.inStream(ctx, args[0], create)
		if code, _ := galgo.CodeOf(err); code == galgo.CodeStreamIDNotFound {
			return withHint(err, "galgo topic create "+args[0]+"."+args[1]+" creates the stream too.")
		}
		return err
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		stream := galgo.NamedID(args[0])
		if err := create(ctx, c, stream); !isMissing(err) {
			return err
		}
		if err := checkOptions(spec.Options, checkForNewTopic(spec)); err != nil { // A refused topic must leave no stream behind.
			return explainOptions(err, spec.Options, checkForNewTopic(spec))
		}
		_, err := c.CreateStream(ctx, args[0])
		if err != nil && exitOf(err) != ExitExists {
			return err
		}
		return create(ctx, c, stream)
	})
}

// hasFullName tells the two forms apart. The released one, STREAM TOPIC PARTITIONS, has a number in third place.
func (f *topicCreation) hasFullName(args []string) bool {
	return len(args) == 1 || isID(args[1]) && (len(args) == 2 || !isID(args[2])) || strings.Contains(args[0], ".") && (len(args) == 2 || !isID(args[2]))
}

// spec describes the topic. words is [PARTITIONS] [COMPRESSION] [EXPIRY...].
func (f *topicCreation) spec(g *globals, name string, words []string) (spec client.TopicSpec, err error) {
	partitions := f.partitions
	if partitions == "" && len(words) > 0 && (isID(words[0]) || !beginsExpiry(words[0])) {
		partitions, words = words[0], words[1:]
	}
	if partitions == "" {
		if err := g.refuseNumberAsPassword("--partitions"); err != nil {
			return spec, err
		}
	}
	count, err := parseUint32("PARTITIONS", orElse(partitions, "1"))
	if err != nil {
		return spec, err
	}
	options, err := f.options(words)
	return client.TopicSpec{Name: name, Partitions: count, Options: schema.WithFittingSegments(options)}, err
}

func checkForNewTopic(spec client.TopicSpec) func(codec.Options) error {
	return func(block codec.Options) error {
		_, err := schema.ParseTopicOptions(block, spec.Partitions)
		return err
	}
}

// isDeclared reports whether the command line describes the topic in Kafka's terms. --replication-factor alone does not,
// because scripts rely on the topic that it has always made.
func (f *topicCreation) isDeclared() bool {
	return f.fs.Changed("r") || f.factor == "-1" || slices.ContainsFunc(f.set, isConfig)
}

// store returns the details of the new topic, unless it was declared.
func (f *topicCreation) store(ctx context.Context, e *env, c *client.Client, stream galgo.Identifier, spec client.TopicSpec) (d client.TopicDetails, refusal error) {
	if !f.isDeclared() {
		d, refusal = c.Admin().CreateTopicIn(ctx, stream, spec)
		refusal = explainTier(ctx, c, explainOptions(refusal, spec.Options, checkForNewTopic(spec)))
		if code, _ := galgo.CodeOf(refusal); code != galgo.CodeInvalidReplicationFactor || f.factor == "" {
			return d, refusal
		}
	}
	if stream.Kind == galgo.IdentifierNumeric {
		s, err := c.Stream(ctx, stream)
		if err != nil {
			return d, err
		}
		stream = galgo.NamedID(s.Name)
	}
	err := f.declare(ctx, e, c, topicname.Join(stream.Name, spec.Name), spec)
	if code, _ := galgo.CodeOf(err); refusal != nil && exitOf(err) == ExitError && code != galgo.CodeInvalidReplicationFactor {
		return d, refusal
	}
	return d, err
}

func (f *topicCreation) create(ctx context.Context, e *env, c *client.Client, stream galgo.Identifier, spec client.TopicSpec) error {
	d, err := f.store(ctx, e, c, stream, spec)
	created := err == nil
	if !created {
		if !f.ifNotExists || exitOf(err) != ExitExists {
			return err
		}
		e.say("The topic exists already, and is not changed.")
	}
	if d.Name == "" {
		if d, err = c.Topic(ctx, stream, galgo.NamedID(spec.Name)); created && isDenied(err) {
			e.say("The topic is created. The user may not see it.")
			return nil
		} else if err != nil {
			return err
		}
	}
	name, err := fullNameOf(ctx, c, stream, d.Topic)
	if created && err == nil {
		e.say("Topic %s is created.", escape.Text(name))
		f.noteKeptMessages(e, d.Topic)
	}
	t := namedTopic{Topic: d.Topic, fullName: name}
	return errors.Join(err, e.print(topicOf(t), topicTable(e.humanized(), t)))
}

// noteKeptMessages says that an age limit of galgo is not the one that users of Kafka know.
func (f *topicCreation) noteKeptMessages(e *env, t client.Topic) {
	configs, _ := f.configs(nil)
	if f.retention != "" && t.MessageExpiry != galgo.Never && configs[schema.ConfigKeepUnread] == nil {
		e.say("%s", keepsUnreadNote(f.retention))
	}
}

func keepsUnreadNote(age string) string {
	return "By default, --retention keeps what a consumer with a stored offset has not read. To delete that too, use " +
		shellWords("--set", schema.ConfigRetentionMs+"="+age) + " instead."
}
