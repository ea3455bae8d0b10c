package queues

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"galgo/internal/metadata/schema"
)

// Kafka's group configs that override the settings of all queues with the name of the group.
const (
	ConfigLease           = "share.record.lock.duration.ms"
	ConfigAttempts        = "share.delivery.count.limit"
	ConfigLeasedMax       = "share.partition.max.record.locks"
	ConfigIsolation       = "share.isolation.level"
	ConfigDeadLetterTopic = "errors.deadletterqueue.topic.name"
	ConfigDeadLetterCopy  = "errors.deadletterqueue.copy.record.enable"
)

// ConfigsDiffer reports whether two sets of group configs differ in one that concerns queues.
func ConfigsDiffer(a, b schema.TopicConfigs) bool {
	names := []string{ConfigLease, ConfigAttempts, ConfigLeasedMax, ConfigIsolation, ConfigDeadLetterTopic, ConfigDeadLetterCopy}
	return slices.ContainsFunc(names, func(name string) bool { return a.Get(name) != b.Get(name) })
}

// WithConfigs returns the settings under group configs. It does not allocate. A malformed number fails Check.
func (s Settings) WithConfigs(configs schema.TopicConfigs) Settings {
	for name, value := range configs.All {
		s.setConfig(name, value)
	}
	if copies := configs.Get(ConfigDeadLetterCopy); copies != "" {
		s.DeadLetterHeadersOnly = !strings.EqualFold(copies, "true")
	}
	return s
}

func (s *Settings) setConfig(name, value string) {
	switch {
	case value == "":
	case name == ConfigLease:
		s.Lease = time.Duration(numberOf(value)) * time.Millisecond
	case name == ConfigAttempts:
		s.Attempts = numberOf(value)
	case name == ConfigLeasedMax:
		s.LeasedMax = numberOf(value)
	case name == ConfigIsolation:
		s.Uncommitted = strings.EqualFold(value, "read_uncommitted")
	case name == ConfigDeadLetterTopic:
		s.DeadLetterTopic, s.DeadLetterHeadersOnly = value, true // as is Kafka's default
	}
}

func numberOf(value string) uint32 {
	n, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		n = -1
	}
	return uint32(n)
}

// CheckConfigs refuses a patch that would have no effect, because a group config overrides it.
func (p Patch) CheckConfigs(group string, configs schema.TopicConfigs) error {
	for name, value := range configs.All {
		s := Settings{}.With(p)
		s.setConfig(name, value)
		if differs(p.Lease, s.Lease) || differs(p.Attempts, s.Attempts) || differs(p.LeasedMax, s.LeasedMax) ||
			differs(p.Uncommitted, s.Uncommitted) || differs(p.DeadLetterTopic, s.DeadLetterTopic) {
			return invalid("Kafka's config %s=%s of group %q overrides this setting of the queue; change or delete that config, as with kafka-configs.sh", name, value, group)
		}
	}
	return nil
}

func differs[T comparable](given *T, effective T) bool { return given != nil && *given != effective }
