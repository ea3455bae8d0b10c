package schema

import (
	"maps"
	"slices"
	"strings"

	"galgo"
)

// TopicConfigs holds the Kafka topic configs that clients have set, as lines of name=value, sorted
// by name.
type TopicConfigs string

// Kafka's configs about batches and their acknowledgement.
const (
	ConfigCompression    = "compression.type"
	ConfigFlushMessages  = "flush.messages"
	ConfigFlushMs        = "flush.ms"
	ConfigInSync         = "min.insync.replicas"
	ConfigMessageBytes   = "max.message.bytes"
	ConfigTimeAhead      = "message.timestamp.after.max.ms"
	ConfigTimeDifference = "message.timestamp.difference.max.ms"
)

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
	if o.Configs.KeepsAll() && (o.expiry != galgo.Never || o.topicSize != galgo.Never) {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "a topic with Kafka's cleanup.policy=compact cannot have %s or %s", galgo.OptionMessageExpiry, galgo.OptionMaxTopicSize)
	}
	return o.Configs.checkTier()
}

// IsConfigOption reports whether an option is stored only as configs.
func IsConfigOption(key string) bool { return IsCompactionOption(key) || optionNamed(key).write != nil }

// IsConfigName tells the name of a config from that of an option, whether or not it exists.
func IsConfigName(name string) bool { return strings.Contains(name, ".") || name == "preallocate" }
