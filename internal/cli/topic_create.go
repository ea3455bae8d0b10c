package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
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
	keepUnread, compact                                  string // "true", "false", or empty without the flag
	set                                                  []string
}

func (s *topicSettings) register(fs *flagSet) {
	fs.StringVar(&s.retention, "retention", "", `age at which messages are deleted, as 7d, "12 hours" or never`)
	fs.StringVarP(&s.maxSize, "max-topic-size", "m", "", `size above which old segments are deleted, as "10 GiB" or unlimited`)
	switchVar(fs, &s.keepUnread, "keep-unread", "let the limits of age and size wait until every group and queue has read a message")
	fs.StringVar(&s.local, "local-retention", "", "what each partition keeps on the disks, with the rest in store.url: as 7d, 10GB, unlimited or off")
	switchVar(fs, &s.compact, "compact", "keep only the last message of each key")
	fs.StringVar(&s.keyHash, "key-hash", "", "kafka (the default), librdkafka or iggy: whose partition for a key galgo chooses; custom if producers have a partitioner of their own")
	fs.StringArrayVar(&s.set, "set", nil, "KEY=VALUE, an option that galgo options topic lists, or a config of Kafka such as retention.ms=7d (repeat)")
	fs.StringVar(&s.replicas, "replicas", "", "nodes that have each partition: 1, 3, 5 or auto")
	fs.StringVar(&s.factor, "replication-factor", "", "")
	_ = fs.MarkHidden("replication-factor") // It cannot fail, because the flag exists.
}

// switchVar defines a flag whose =false is a change too.
func switchVar(fs *flagSet, to *string, name, usage string) {
	fs.BoolFunc(name, usage, func(text string) error {
		on, err := strconv.ParseBool(text)
		*to = strconv.FormatBool(on)
		return err
	})
}

// options returns the options that flags and arguments give. words is [COMPRESSION] [EXPIRY...].
func (s *topicSettings) options(words []string) ([]galgo.Header, error) {
	var all []galgo.Header
	var unreadable error
	add := func(key, value string) {
		if value != "" {
			o, err := optionOf(key, value)
			all, unreadable = append(all, o), cmp.Or(unreadable, err)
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
	add(galgo.OptionCompaction, s.compact)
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
	return all, unreadable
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

Keys go to the partitions that Kafka's Java client chooses. --retention and -m
delete messages whether or not they have been read, unless you add --keep-unread.
With a config of Kafka, or with -r REPLICAS, the topic gets the defaults that it
would get from a Kafka client.

NAME may also be two arguments, STREAM TOPIC. The stream must then exist.
COMPRESSION is none or gzip, and EXPIRY is the same as --retention.`,
		example:  "  galgo topic create shop.orders\n  galgo topic create shop.clicks --partitions 6 --retention 7d\n  galgo topic create shop.jobs --retention 1d --keep-unread\n  galgo topic create shop.customers --compact --set max.compaction.lag.ms=1h",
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
	spec, err := f.spec(args[1], args[2:])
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
		fitted := withFittingSegments(spec).Options
		if err := checkOptions(fitted, checkForNewTopic(spec)); err != nil { // A refused topic must leave no stream behind.
			return explainOptions(err, fitted, checkForNewTopic(spec))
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
func (f *topicCreation) spec(name string, words []string) (spec client.TopicSpec, err error) {
	partitions := f.partitions
	if partitions == "" && len(words) > 0 && (isID(words[0]) || !beginsExpiry(words[0])) {
		partitions, words = words[0], words[1:]
	}
	count, err := parseUint32("PARTITIONS", orElse(partitions, "1"))
	if err != nil {
		return spec, err
	}
	options, err := f.options(words)
	return client.TopicSpec{Name: name, Partitions: count, Options: options}, err
}

// withFittingSegments is for a request in Iggy's protocol. A declaration takes any limit of size.
func withFittingSegments(spec client.TopicSpec) client.TopicSpec {
	spec.Options = schema.WithFittingSegments(spec.Options)
	return spec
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

func (f *topicCreation) store(ctx context.Context, e *env, c *client.Client, stream galgo.Identifier, spec client.TopicSpec) (refusal error) {
	if !f.isDeclared() {
		plain := withFittingSegments(spec)
		if f.keepUnread == "true" {
			plain.Options = append(slices.Clip(plain.Options), client.TopicOption(galgo.OptionKeepUnread, galgo.BoolValue(true)))
		}
		_, refusal = c.Admin().CreateTopicIn(ctx, stream, plain)
		refusal = explainTier(ctx, c, explainOptions(refusal, withFittingSegments(spec).Options, checkForNewTopic(spec)))
		// Only a declaration takes a factor above the number of nodes, or keep.unread until the cluster is upgraded.
		code, _ := galgo.CodeOf(refusal)
		if (code != galgo.CodeInvalidReplicationFactor || f.factor == "") && (code != galgo.CodeUnsupportedOptionKey || f.keepUnread != "true") {
			return refusal
		}
	}
	if stream.Kind == galgo.IdentifierNumeric {
		s, err := c.Stream(ctx, stream)
		if err != nil {
			return err
		}
		stream = galgo.NamedID(s.Name)
	}
	err := f.declare(ctx, e, c, topicname.Join(stream.Name, spec.Name), spec)
	if code, _ := galgo.CodeOf(err); refusal != nil && exitOf(err) == ExitError && code != galgo.CodeInvalidReplicationFactor {
		return refusal
	}
	return err
}

func (f *topicCreation) create(ctx context.Context, e *env, c *client.Client, stream galgo.Identifier, spec client.TopicSpec) error {
	err := f.store(ctx, e, c, stream, spec)
	created := err == nil
	if !created {
		if !f.ifNotExists || exitOf(err) != ExitExists {
			return err
		}
		e.say("The topic exists already, and is not changed.")
	}
	d, err := c.Topic(ctx, stream, galgo.NamedID(spec.Name))
	if created && isDenied(err) {
		e.say("The topic is created. The user may not see it.")
		return nil
	}
	if err != nil {
		return err
	}
	name, err := fullNameOf(ctx, c, stream, d.Topic)
	if created && err == nil {
		e.say("Topic %s is created.", escape.Text(name))
		noteUnread(e, d.Topic)
	}
	t := namedTopic{Topic: d.Topic, fullName: name}
	return errors.Join(err, e.print(topicOf(t), topicTable(e.humanized(), t)))
}

// noteUnread says what the limits of a topic do with unread messages, which depends on what users know from elsewhere.
func noteUnread(e *env, t client.Topic) {
	switch {
	case t.DeletesUnread:
		e.say("Its retention deletes messages whether or not they have been read. To keep the unread ones, use --keep-unread.")
	case hasLimit(t):
		e.say("Its retention keeps what a group or a queue has not read.")
	}
}

func hasLimit(t client.Topic) bool { return t.MessageExpiry != galgo.Never || t.MaxSize != galgo.Never }
