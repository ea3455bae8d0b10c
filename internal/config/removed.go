package config

import "strings"

// removedKeys are keys of earlier releases of Apache Iggy's server, with what to use instead. That
// server refuses them, too. A name that ends in a dot is a section.
var removedKeys = []struct{ name, successor string }{
	{"system.topic.max_size", "give the topic option max_topic_size when creating a topic"},
	{"system.topic.message_expiry", "give the topic option message_expiry when creating a topic"},
	{"system.partition.enforce_fsync", "set partition.durability, or the topic option enforce_fsync"},
	{"system.partition.messages_required_to_save", "give the topic option messages_required_to_save when creating a topic"},
	{"system.partition.size_of_messages_required_to_save", "give the topic option size_of_messages_required_to_save when creating a topic"},
	{"system.segment.size", "give the topic option segment_size when creating a topic"},
	{"system.segment.preallocate", "give the topic option preallocate_segments when creating a topic"},
	{"partition.consumer_offset_enforce_fsync", "offsets are as durable as the messages of their topic"},
	{"system.message_deduplication.", "it has no successor"},
	{"extra.", "it has no successor"},
}

// removedKey returns what to use instead of a removed key.
func removedKey(name string) (successor string, ok bool) {
	for _, m := range removedKeys {
		if name == m.name || strings.HasSuffix(m.name, ".") && strings.HasPrefix(name, m.name) {
			return m.successor, true
		}
	}
	return "", false
}

// removedEnv returns the removed key that a variable sets, and what to use instead. suffix is the
// variable's name without its prefix.
func removedEnv(suffix string) (name, successor string, ok bool) {
	for _, m := range removedKeys {
		s := envSuffix(m.name)
		if suffix == s || strings.HasSuffix(s, "_") && strings.HasPrefix(suffix, s) {
			return strings.TrimSuffix(m.name, "."), m.successor, true
		}
	}
	return "", "", false
}
