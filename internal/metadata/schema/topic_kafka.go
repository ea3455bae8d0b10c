package schema

import (
	"maps"
	"slices"
	"strings"

	"galgo"
)

// KafkaConfigs is what Kafka's clients have set for a topic, as they read it back: lines of name=value, by name.
type KafkaConfigs string

// KafkaConfigsMax bounds them in bytes.
const KafkaConfigsMax = 8 << 10

// NewKafkaConfigs takes names without "=", and names and values without line breaks.
func NewKafkaConfigs(values map[string]string) KafkaConfigs {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(values)) {
		b.WriteString(name + "=" + values[name] + "\n")
	}
	return KafkaConfigs(b.String())
}

// All yields names and values.
func (k KafkaConfigs) All(yield func(name, value string) bool) {
	for line := range strings.Lines(string(k)) {
		if name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "="); !yield(name, value) {
			return
		}
	}
}

// Get returns a value; "" if it is not set.
func (k KafkaConfigs) Get(name string) string {
	for n, value := range k.All {
		if n == name {
			return value
		}
	}
	return ""
}

// KeepsAll reports whether the cleanup policy forbids deleting by age and by size. Programs keep their only copy of a table
// in such a topic.
func (k KafkaConfigs) KeepsAll() bool { return k.Get("cleanup.policy") == "compact" }

// checkRetention holds for the changes of every protocol.
func (o *TopicOptions) checkRetention() error {
	if o.Kafka.KeepsAll() && (o.MessageExpiry != galgo.Never || o.MaxTopicSize != galgo.Never) {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "a topic with Kafka's cleanup.policy=compact has no %s and no %s", galgo.OptionMessageExpiry, galgo.OptionMaxTopicSize)
	}
	return nil
}

// kafkaEffects says what galgo does with the configs that it acts on.
var kafkaEffects = map[string]string{
	"cleanup.policy":                      "without delete the topic keeps every message, whatever retention says; nothing is compacted",
	"compression.type":                    "how fetched batches are compressed; they are stored without compression",
	"flush.messages":                      "every batch is synced before it is acknowledged",
	"flush.ms":                            "every batch is synced before it is acknowledged",
	KafkaKeepUnread:                       "whether retention keeps what a consumer or group with an offset has not read",
	"max.decompressed.message.bytes":      "the largest record in a compressed batch",
	"max.message.bytes":                   "the largest batch of a Kafka producer",
	"message.timestamp.after.max.ms":      "how far the time of a record may be ahead of the server's",
	"message.timestamp.before.max.ms":     "how far the time of a record may be behind the server's",
	"message.timestamp.difference.max.ms": "stands for message.timestamp.after.max.ms and message.timestamp.before.max.ms where they are not set",
	"message.timestamp.type":              "which time consumers get",
	"min.insync.replicas":                 "a majority of the nodes has each batch before it is acknowledged",
	KafkaRetentionBytes:                   "the least that each partition keeps",
	KafkaRetentionMs:                      "the age at which segments are deleted",
	KafkaSegmentBytes:                     "the largest size of a segment",
	KafkaSegmentMs:                        "the age at which a segment is sealed, if the topic has a retention",
}

// KafkaEffect says what galgo does with a config. It is empty for one that is only kept for clients.
func KafkaEffect(name string) string { return kafkaEffects[name] }

// HasEffect reports whether galgo does what a config of the topic asks for.
func (k KafkaConfigs) HasEffect(name string) bool {
	switch name {
	case "cleanup.policy":
		return !strings.Contains(k.Get(name), "compact")
	case KafkaRetentionBytes, KafkaRetentionMs:
		return !k.DeletesNothing()
	}
	return KafkaEffect(name) != ""
}
