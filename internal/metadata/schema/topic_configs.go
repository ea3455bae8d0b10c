package schema

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"galgo"
)

// TopicConfigs holds the Kafka topic configs that clients have set, as lines of name=value, sorted
// by name.
type TopicConfigs string

// ConfigCompression names the codec with which a topic stores its batches.
const ConfigCompression = "compression.type"

// TopicConfigsMax limits the size of TopicConfigs in bytes.
const TopicConfigsMax = 8 << 10

// NewTopicConfigs encodes configs. Names must not contain "=", and neither names nor values may
// contain line breaks.
func NewTopicConfigs(values map[string]string) TopicConfigs {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(values)) {
		b.WriteString(name + "=" + values[name] + "\n")
	}
	return TopicConfigs(b.String())
}

// All yields names and values.
func (k TopicConfigs) All(yield func(name, value string) bool) {
	for line := range strings.Lines(string(k)) {
		if name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "="); !yield(name, value) {
			return
		}
	}
}

// Get returns a value; "" if it is not set.
func (k TopicConfigs) Get(name string) string {
	value, _ := k.Lookup(name)
	return value
}

// Lookup returns a value, and whether it is set.
func (k TopicConfigs) Lookup(name string) (string, bool) {
	for n, value := range k.All {
		if n == name {
			return value, true
		}
	}
	return "", false
}

// KeepsAll reports whether the cleanup policy forbids deletion by age and by size. Applications
// keep their only copy of a table in such a compacted topic.
func (k TopicConfigs) KeepsAll() bool { return k.Get("cleanup.policy") == "compact" }

// checkRetention rejects retention limits on a compacted topic, whichever protocol sets them.
func (o *TopicOptions) checkRetention() error {
	if o.Configs.KeepsAll() && (o.MessageExpiry != galgo.Never || o.MaxTopicSize != galgo.Never) {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "a topic with Kafka's cleanup.policy=compact cannot have %s or %s", galgo.OptionMessageExpiry, galgo.OptionMaxTopicSize)
	}
	return o.Configs.checkTier()
}

// configSetter returns nil unless an option is stored only as configs, and is not about compaction.
func configSetter(key string) func(*TopicOptions, galgo.Header) error {
	if key == galgo.OptionLocalRetention {
		return setLocalRetention
	}
	if key == galgo.OptionProtected {
		return setProtected
	}
	if part := partOfOption(key); part != nil {
		return part.set
	}
	return nil
}

// IsConfigOption reports whether an option is stored only as configs.
func IsConfigOption(key string) bool { return IsCompactionOption(key) || configSetter(key) != nil }

// configEffects says what galgo does with the configs that it acts on.
var configEffects = map[string]string{
	"cleanup.policy":                      "compact keeps only the newest message of each key; without delete, age and size remove nothing",
	ConfigDirtyRatio:                      "the share of bytes that are not compacted at which compaction starts",
	ConfigMinCompactionLag:                "how long a message stays before it may be compacted",
	ConfigMaxCompactionLag:                "how long a message may wait for compaction",
	ConfigDeleteRetention:                 "how long a tombstone stays after the older messages of its key are gone",
	ConfigCompression:                     "how batches are compressed, on disk and for Kafka consumers",
	"flush.messages":                      "every batch is synced before it is acknowledged",
	"flush.ms":                            "every batch is synced before it is acknowledged",
	ConfigKeepUnread:                      "whether retention keeps what a consumer or group with an offset has not read",
	"max.decompressed.message.bytes":      "the largest record in a compressed batch",
	"max.message.bytes":                   "the largest batch of a Kafka producer",
	"message.timestamp.after.max.ms":      "how far the time of a record may be ahead of the server's",
	"message.timestamp.before.max.ms":     "how far the time of a record may be behind the server's",
	"message.timestamp.difference.max.ms": "stands for message.timestamp.after.max.ms and message.timestamp.before.max.ms where they are not set",
	ConfigTimestampType:                   "which time consumers get for new records",
	"min.insync.replicas":                 "a majority of the replicas has each batch before it is acknowledged",
	ConfigRemoteStorage:                   "whether sealed segments are uploaded to store.url, so that their files can be evicted",
	ConfigLocalRetentionBytes:             "with remote.storage.enable: what each partition keeps on the disks, while they have room",
	ConfigLocalRetentionMs:                "with remote.storage.enable: the age at which the files of uploaded segments are evicted",
	ConfigRetentionBytes:                  "the least that each partition keeps",
	ConfigRetentionMs:                     "the age at which segments are deleted",
	ConfigSegmentBytes:                    "the largest size of a segment",
	ConfigSegmentMs:                       "the age at which a segment is sealed, if the topic has a retention or remote storage, or is compacted",
}

// IsConfigName tells the name of a config from that of an option, whether or not it exists.
func IsConfigName(name string) bool { return strings.Contains(name, ".") || name == "preallocate" }

// ConfigsWithEffect returns the configs that galgo acts on, in order, without the several spellings for schema validation.
func ConfigsWithEffect() []string { return slices.Sorted(maps.Keys(configEffects)) }

// ConfigEffect describes what galgo does with a config. It is empty for a config that is only
// stored.
func ConfigEffect(name string) string { return cmp.Or(configEffects[name], validationEffect(name)) }

// HasEffect reports whether galgo honors the topic's value of a config at a feature level.
func (k TopicConfigs) HasEffect(name string, level Level) bool {
	switch name {
	case ConfigCleanupPolicy:
		return !k.Compacted() || level.Has(Compaction)
	case ConfigDirtyRatio, ConfigMinCompactionLag, ConfigMaxCompactionLag, ConfigDeleteRetention:
		return k.Compacted() && level.Has(Compaction)
	case ConfigLocalRetentionBytes, ConfigLocalRetentionMs:
		return k.Tiered()
	case ConfigRetentionBytes, ConfigRetentionMs:
		return !k.DeletesNothing()
	}
	return ConfigEffect(name) != "" && (level.Has(SchemaValidation) || !IsValidationConfig(name))
}
