package schema

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strings"

	"galgo"
)

// Setting is one setting of a topic, with the name and the values that it has in each protocol.
type Setting struct {
	Option   string // galgo's name, if it has one
	Config   string // Kafka's name, if it has one
	OfBroker string // the config of Kafka's brokers that holds its default
	// ConfigSpec has the values of Config, and Forms describes those of Option.
	ConfigSpec
	Forms string
	Unit  Unit
	// Effect says what galgo does with it, and is empty if that is nothing. Without a Config it is taken from the catalogue.
	Effect string
	// Basic says that its default matters, so that views list it even if nobody has set it.
	Basic bool
	// PartOf names the setting whose value includes this one.
	PartOf string
	// Foreign says that Kafka would reject Config.
	Foreign bool

	level   Level                          // the first that has Option; 0 for all
	applies func(TopicConfigs, Level) bool // nil if the effect depends on nothing else
	ignored bool                           // Option is only stored
	listed  galgo.TopicOption              // from the catalogue

	// An option is stored in one of three ways. A field of TopicOptions has set and get. If a value means "server default", set
	// returns isDefault and leaves the field unchanged.
	set func(o *TopicOptions, v galgo.Value) (isDefault bool, err error)
	get func(o *TopicOptions) galgo.Value
	// An option that tunes compaction has tune, which returns the value of Config.
	tune func(galgo.Value) (config string, err error)
	// Any other is stored in configs or notes, and has write and read.
	write func(*TopicOptions, galgo.Header) error
	read  func(*TopicOptions) (_ galgo.Value, isSet bool)
}

// Unit says what the number of a setting counts.
type Unit uint8

const (
	UnitAge  Unit = 1 + iota // ms in a config, µs in an option
	UnitSize                 // bytes
)

const (
	longest  = "9223372036854775807"
	ageForms = `a time of whole milliseconds with its unit, such as "7 days" or 12h, or never, or server_default`
)

var (
	switchedOff = ConfigSpec{Kind: ConfigBoolean, Default: "false", OneOf: "true false"}
	throttled   = ConfigSpec{Kind: ConfigList, Pattern: regexp.MustCompile(`^(\*|\d+:\d+)$`)}
)

func long(otherwise string, least int64) ConfigSpec {
	return ConfigSpec{Kind: ConfigLong, Default: otherwise, Least: least}
}

func ifDeleting(k TopicConfigs, _ Level) bool   { return !k.DeletesNothing() }
func ifCompacting(k TopicConfigs, _ Level) bool { return k.Compacted() }
func ifTiered(k TopicConfigs, _ Level) bool     { return k.Tiered() }

// TopicSettings has all settings of a topic, in the order in which views list them. Callers must not modify it.
var TopicSettings = completed(slices.Concat([]Setting{
	{Option: galgo.OptionMessageExpiry, set: setMessageExpiry, get: func(o *TopicOptions) galgo.Value { return galgo.Uint64Value(o.expiry) },
		Forms:  `a time with its unit, such as "7 days" or 12h, or never, or server_default`,
		Config: ConfigRetentionMs, OfBroker: "log.retention.ms", ConfigSpec: long("-1", -1), Unit: UnitAge, Basic: true, applies: ifDeleting,
		Effect: "the age at which segments are deleted"},
	{Option: galgo.OptionMaxTopicSize, set: setMaxTopicSize, get: func(o *TopicOptions) galgo.Value { return galgo.Uint64Value(o.topicSize) },
		Forms:  `bytes or a size such as "10 GiB", at least segment_size, or unlimited, or server_default`,
		Config: ConfigRetentionBytes, OfBroker: "log.retention.bytes", ConfigSpec: long("-1", math.MinInt64), Unit: UnitSize, applies: ifDeleting,
		Effect: "the least that each partition keeps"},
	{Config: ConfigKeepUnread, ConfigSpec: switchedOff, Foreign: true, Basic: true,
		Effect: "whether retention waits for what a group, a queue or a consumer with an offset has not read"},
	{Config: ConfigIdleGroupsHold, ConfigSpec: switchedOff, Foreign: true, applies: ifExplicit,
		Effect: "whether a group that no Kafka client has created holds its unread messages however long it is idle"},
	{Config: ConfigFollowDefaults, ConfigSpec: ConfigSpec{Kind: ConfigBoolean, Default: "true", OneOf: "true false"}, Foreign: true, applies: ifExplicit,
		Effect: "whether the topic takes the defaults that are set for all brokers, now and later"},
	{Option: galgo.OptionProtected, level: Protection.Level, write: setProtected, read: readProtected, Forms: "true or false"},
	{Option: galgo.OptionAutoCreateQueues, level: AutoQueues.Level, write: setAutoCreateQueues, read: readAutoCreateQueues, Forms: "true or false"},

	{Option: galgo.OptionCompaction, level: Compaction.Level, read: readCompaction, Forms: "true or false",
		Config: ConfigCleanupPolicy, OfBroker: "log.cleanup.policy", ConfigSpec: ConfigSpec{Kind: ConfigList, Default: "delete", OneOf: "compact delete"}, Basic: true,
		Effect: "compact keeps only the newest message of each key; without delete, age and size remove nothing"},
	{Option: galgo.OptionCompactionDirtyRatio, level: Compaction.Level, tune: parseRatio, Forms: "a number from 0 to 1 such as 0.5, or server_default",
		Config: ConfigDirtyRatio, OfBroker: "log.cleaner.min.cleanable.ratio", ConfigSpec: ConfigSpec{Kind: ConfigDouble, Default: "0.5"}, Basic: true, applies: ifCompacting,
		Effect: "the share of bytes that are not compacted at which compaction starts"},
	{Option: galgo.OptionCompactionMaxLag, level: Compaction.Level, tune: millisecondsFrom(1), Forms: ageForms + ", but not 0",
		Config: ConfigMaxCompactionLag, OfBroker: "log.cleaner.max.compaction.lag.ms", ConfigSpec: long(longest, 1), Unit: UnitAge, applies: ifCompacting,
		Effect: "how long a message may wait for compaction"},
	{Option: galgo.OptionCompactionMinLag, level: Compaction.Level, tune: millisecondsFrom(0), Forms: ageForms,
		Config: ConfigMinCompactionLag, OfBroker: "log.cleaner.min.compaction.lag.ms", ConfigSpec: long("0", 0), Unit: UnitAge, applies: ifCompacting,
		Effect: "how long a message stays before it may be compacted"},
	{Option: galgo.OptionSegmentAge, level: Compaction.Level, tune: millisecondsFrom(1), Forms: ageForms + ", but not 0",
		Config: ConfigSegmentMs, OfBroker: "log.roll.ms", ConfigSpec: long("604800000", 1), Unit: UnitAge,
		Effect: "the age at which a segment is sealed, if the topic has a retention or remote storage, or is compacted"},
	{Option: galgo.OptionTombstoneRetention, level: Compaction.Level, tune: millisecondsFrom(0), Forms: ageForms,
		Config: ConfigDeleteRetention, OfBroker: "log.cleaner.delete.retention.ms", ConfigSpec: long("86400000", 0), Unit: UnitAge, Basic: true, applies: ifCompacting,
		Effect: "how long a tombstone stays after the older messages of its key are gone"},

	{Option: galgo.OptionLocalRetention, level: ColdTier.Level, write: setLocalRetention, read: readLocalRetention, Forms: localRetentionForms},
	{Config: ConfigRemoteStorage, ConfigSpec: switchedOff, PartOf: galgo.OptionLocalRetention,
		Effect: "whether sealed segments are uploaded to store.url, so that their files can be evicted"},
	{Config: ConfigLocalRetentionMs, ConfigSpec: long("-2", -2), Unit: UnitAge, PartOf: galgo.OptionLocalRetention, applies: ifTiered,
		Effect: "with remote.storage.enable: the age at which the files of uploaded segments are evicted"},
	{Config: ConfigLocalRetentionBytes, ConfigSpec: long("-2", -2), Unit: UnitSize, PartOf: galgo.OptionLocalRetention, applies: ifTiered,
		Effect: "with remote.storage.enable: what each partition keeps on the disks, while they have room"},

	{Option: galgo.OptionKeyHash, level: Level3, set: setKeyHash, get: func(o *TopicOptions) galgo.Value { return galgo.StringValue(o.KeyHash.String()) },
		Forms: "kafka, librdkafka, iggy or custom", Basic: true},
	{Option: galgo.OptionPartitionResizePolicy, level: Level3, set: setResizePolicy, get: getResizePolicy, Forms: "mutable or fixed"},
	{Option: galgo.OptionReplicas, level: Level3, set: setReplicas, get: getReplicas, Forms: "1, 3, 5 or auto"},
	{Option: galgo.OptionReplicationFactor, level: Level3, set: setReplicationFactor, get: func(o *TopicOptions) galgo.Value { return galgo.Uint32Value(o.ReplicationFactor) },
		Forms: "a number from 1 to the number of nodes", PartOf: galgo.OptionReplicas},
	{Config: ConfigInSync, OfBroker: ConfigInSync, ConfigSpec: ConfigSpec{Kind: ConfigInt, Least: 1},
		Effect: "a majority of the replicas has each batch before it is acknowledged"},

	{Option: galgo.OptionDurability, read: readDurability, Forms: "persisted or replicated", Basic: true},
	{Option: galgo.OptionConsumerOffsetDurability, read: readDurability, Forms: "persisted or replicated", PartOf: galgo.OptionDurability},
	{Option: galgo.OptionEnforceFsync, set: func(o *TopicOptions, v galgo.Value) (bool, error) { return setBool(&o.EnforceFsync, v) },
		get: func(o *TopicOptions) galgo.Value { return galgo.BoolValue(o.EnforceFsync) }, Forms: "true or false", PartOf: galgo.OptionDurability},
	{Config: ConfigFlushMessages, ConfigSpec: long(longest, 1), Effect: "every batch is synced before it is acknowledged"},
	{Config: ConfigFlushMs, ConfigSpec: long(longest, 0), Unit: UnitAge, Effect: "every batch is synced before it is acknowledged"},

	{Config: ConfigCompression, OfBroker: ConfigCompression, ConfigSpec: ConfigSpec{Kind: ConfigString, Default: "producer", OneOf: "producer uncompressed gzip snappy lz4 zstd"},
		Basic: true, Effect: "how batches are compressed, on disk and for Kafka consumers"},
	{Option: galgo.OptionCompressionAlgorithm, set: setCompression, get: func(o *TopicOptions) galgo.Value { return galgo.StringValue(o.Compression.String()) },
		Forms: "none or gzip"},
	{Config: ConfigMessageBytes, OfBroker: "message.max.bytes", ConfigSpec: ConfigSpec{Kind: ConfigInt}, Unit: UnitSize, Basic: true,
		Effect: "the largest batch of a Kafka producer"},
	{Config: "max.decompressed.message.bytes", ConfigSpec: ConfigSpec{Kind: ConfigInt, Default: "2147483639"}, Unit: UnitSize,
		Effect: "the largest record in a compressed batch"},
	{Config: ConfigTimestampType, OfBroker: "log.message.timestamp.type", ConfigSpec: ConfigSpec{Kind: ConfigString, Default: "CreateTime", OneOf: "CreateTime LogAppendTime"},
		Basic: true, Effect: "which time consumers get for new records"},
	{Config: ConfigTimeAhead, OfBroker: "log.message.timestamp.after.max.ms", ConfigSpec: long(longest, 0), Unit: UnitAge, Basic: true,
		Effect: "how far the time of a record may be ahead of the server's"},
	{Config: "message.timestamp.before.max.ms", OfBroker: "log.message.timestamp.before.max.ms", ConfigSpec: long(longest, 0), Unit: UnitAge,
		Effect: "how far the time of a record may be behind the server's"},
	{Config: ConfigTimeDifference, ConfigSpec: long(longest, 0), Unit: UnitAge,
		Effect: "stands for message.timestamp.after.max.ms and message.timestamp.before.max.ms where they are not set"},

	{Config: ConfigSegmentBytes, OfBroker: "log.segment.bytes", ConfigSpec: ConfigSpec{Kind: ConfigInt, Least: 1}, Unit: UnitSize,
		Effect: "the largest size of a segment"},
	{Option: galgo.OptionSegmentSize, set: setSegmentSize, get: func(o *TopicOptions) galgo.Value { return galgo.Uint64Value(o.SegmentSize) },
		Forms: `a multiple of 512 bytes from 1 MiB to 1 GiB, such as "64 MiB"`, Unit: UnitSize},
	{Option: galgo.OptionPreallocateSegments, set: func(o *TopicOptions, v galgo.Value) (bool, error) { return setBool(&o.PreallocateSegments, v) },
		get:   func(o *TopicOptions) galgo.Value { return galgo.BoolValue(o.PreallocateSegments) },
		Forms: "true or false; with true, segment_size times the partitions is at most 64 GiB", applies: func(k TopicConfigs, _ Level) bool { return !k.Tiered() }},
}, validationSettings(), []Setting{
	// These are only stored, for the clients that set them.
	{Option: galgo.OptionMessagesRequiredToSave, set: setMessagesRequired, get: func(o *TopicOptions) galgo.Value { return galgo.Uint32Value(o.MessagesRequiredToSave) },
		Forms: "a number of 1..16777216", ignored: true},
	{Option: galgo.OptionSizeOfMessagesRequiredToSave, set: setSizeOfMessagesRequired, get: func(o *TopicOptions) galgo.Value { return galgo.Uint64Value(o.SizeOfMessagesRequiredToSave) },
		Forms: `bytes or a size such as "1 MiB", at most 1 GiB`, Unit: UnitSize, ignored: true},
	{Config: "compression.gzip.level", ConfigSpec: ConfigSpec{Kind: ConfigInt, Default: "-1", Least: -1, Most: 9}},
	{Config: "compression.lz4.level", ConfigSpec: ConfigSpec{Kind: ConfigInt, Default: "9", Least: 1, Most: 17}},
	{Config: "compression.zstd.level", ConfigSpec: ConfigSpec{Kind: ConfigInt, Default: "3", Least: -131072, Most: 22}},
	{Config: "errors.deadletterqueue.group.enable", ConfigSpec: switchedOff},
	{Config: "file.delete.delay.ms", ConfigSpec: long("60000", 0), Unit: UnitAge},
	{Config: "follower.replication.throttled.replicas", ConfigSpec: throttled},
	{Config: "index.interval.bytes", ConfigSpec: ConfigSpec{Kind: ConfigInt, Default: "4096"}, Unit: UnitSize},
	{Config: "leader.replication.throttled.replicas", ConfigSpec: throttled},
	{Config: "message.downconversion.enable", ConfigSpec: switchedOff},
	{Config: "message.format.version", ConfigSpec: ConfigSpec{Kind: ConfigString, Default: "3.0-IV1"}},
	{Config: "preallocate", ConfigSpec: switchedOff},
	{Config: "remote.copy.lag.bytes", ConfigSpec: long("-1", -1), Unit: UnitSize},
	{Config: "remote.copy.lag.ms", ConfigSpec: long("0", -1), Unit: UnitAge},
	{Config: ConfigCopyDisable, ConfigSpec: switchedOff},
	{Config: ConfigDeleteOnDisable, ConfigSpec: switchedOff},
	{Config: "segment.index.bytes", ConfigSpec: ConfigSpec{Kind: ConfigInt, Default: "10485760", Least: 4}, Unit: UnitSize},
	{Config: "segment.jitter.ms", ConfigSpec: long("0", 0), Unit: UnitAge},
	{Config: "unclean.leader.election.enable", ConfigSpec: switchedOff},
}))

// completed adds what the public catalogue says about each option.
func completed(all []Setting) []Setting {
	for _, o := range galgo.TopicOptionCatalogue() {
		s := &all[slices.IndexFunc(all, func(s Setting) bool { return s.Option == o.Key })]
		s.listed = o
		if !s.ignored {
			s.Effect = cmp.Or(s.Effect, o.Description)
		}
	}
	return all
}

// settingsWith returns some of TopicSettings, sorted by their options.
func settingsWith(has func(*Setting) bool) (some []*Setting) {
	for i := range TopicSettings {
		if has(&TopicSettings[i]) {
			some = append(some, &TopicSettings[i])
		}
	}
	slices.SortFunc(some, func(a, b *Setting) int { return strings.Compare(a.Option, b.Option) })
	return some
}

var noSetting Setting

// SettingOf returns the setting with that option or config. For an unknown name all its fields are zero.
func SettingOf(name string) *Setting {
	for i := range TopicSettings {
		s := &TopicSettings[i]
		if name != "" && (s.Option == name || s.Config == name) {
			return s
		}
	}
	return &noSetting
}

// optionNamed is SettingOf for a name that must be that of an option.
func optionNamed(key string) *Setting {
	if IsConfigName(key) {
		return &noSetting
	}
	return SettingOf(key)
}

// Listed returns the row of the option in the public catalogue.
func (s *Setting) Listed() galgo.TopicOption { return s.listed }

// HasEffect reports whether galgo honors the setting in a topic with these configs.
func (s *Setting) HasEffect(k TopicConfigs, level Level) bool {
	return s.Effect != "" && (s.applies == nil || s.applies(k, level))
}

// SpansConfigs reports whether the option stands for several configs or a note, so that Config alone does not tell its value.
func (s *Setting) SpansConfigs() bool { return s.write != nil }

// OptionIn returns the value that the option has in a topic, and whether a client has set it.
func (s *Setting) OptionIn(o *TopicOptions) (_ galgo.Value, isSet bool) {
	switch {
	case s.get != nil:
		return s.get(o), o.Explicit(s.Option)
	case s.read != nil:
		return s.read(o)
	case o.Configs.Get(s.Config) == "" || !s.tunes(o.Configs.Compacted(), o.Configs.Tiered()):
		return s.listed.Default, false
	case s.Unit == UnitAge:
		return galgo.Uint64Value(o.Configs.Scaled(s.Config, 1000)), true
	}
	return showRatio(o.Configs, s.Config), true
}
