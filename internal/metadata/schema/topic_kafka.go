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
