package schema

import (
	"maps"
	"math"
	"slices"
	"strconv"

	"galgo"
)

// The Kafka configs that control retention. ConfigKeepUnread is galgo's own.
const (
	ConfigRetentionMs    = "retention.ms"
	ConfigRetentionBytes = "retention.bytes"
	ConfigSegmentBytes   = "segment.bytes"
	ConfigSegmentMs      = "segment.ms"
	ConfigKeepUnread     = "keep.unread"
)

// Scaled returns the numeric value of a config times a factor. It returns galgo.Never if the value
// is absent, negative or too large.
func (k TopicConfigs) Scaled(name string, by uint64) uint64 {
	text := k.Get(name)
	if text == "" {
		return galgo.Never
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 || uint64(n) > math.MaxInt64/by {
		return galgo.Never
	}
	return uint64(n) * by
}

// DeletesNothing reports whether the cleanup policy turns retention.ms and retention.bytes off: it is compact
// alone, or empty.
func (k TopicConfigs) DeletesNothing() bool {
	for name, value := range k.All {
		if name == "cleanup.policy" {
			return value == "compact" || value == ""
		}
	}
	return false
}

// ConfiguredRetention returns the MessageExpiry and MaxTopicSize that the topic's Kafka configs
// imply. If an option has a different value, a client of another protocol has set it since, and it
// overrides the config.
func (o *TopicOptions) ConfiguredRetention(partitions uint32) (expiry, size uint64) {
	if o.Configs.DeletesNothing() {
		return galgo.Never, galgo.Never
	}
	least := o.SegmentSize
	if o.Configs.FollowsDefaults() { // The size of its segments is only an upper bound.
		least = galgo.SegmentSizeMin
	}
	return max(o.Configs.Scaled(ConfigRetentionMs, 1000), 1), max(o.Configs.Scaled(ConfigRetentionBytes, uint64(max(partitions, 1))), least)
}

// LimitsByOption reports which limits of retention a client has set as options, so that they override the configs.
func (o *TopicOptions) LimitsByOption(partitions uint32) (age, size bool) {
	expiry, most := o.ConfiguredRetention(partitions)
	return expiry != o.MessageExpiry, most != o.MaxTopicSize
}

// KeepsUnread returns the value of ConfigKeepUnread.
func (k TopicConfigs) KeepsUnread(byDefault bool) bool {
	if asked := k.Get(ConfigKeepUnread); asked != "" {
		return asked == "true"
	}
	return byDefault
}

// Resized returns the options of a topic whose partition count changes. retention.bytes applies to
// each partition, so the topic size that it implies changes too.
func (o TopicOptions) Resized(from, to uint32) TopicOptions {
	_, before := o.ConfiguredRetention(from)
	_, after := o.ConfiguredRetention(to)
	if o.MaxTopicSize == before && before != after {
		o.MaxTopicSize = after
		i, _ := optionIndex(galgo.OptionMaxTopicSize)
		o.send(i, galgo.Uint64Value(after))
	}
	return o
}

// overriding takes the options after an update of old, and removes the Kafka configs that the update has
// overridden. Otherwise they would take effect again if the values happened to agree later.
//
// From Level5 on, a limit that has deleted unread messages goes on doing so.
func (o TopicOptions) overriding(old *TopicOptions, level Level) TopicOptions {
	configs := maps.Collect(o.Configs.All)
	keeps := level >= Level5 && !old.Configs.DeletesNothing()
	configured, _ := old.ConfiguredRetention(1)
	ageByConfig := keeps && configs[ConfigRetentionMs] != "" && old.MessageExpiry == configured
	switch ms := (max(o.MessageExpiry, 1)-1)/1000 + 1; {
	case o.MessageExpiry == old.MessageExpiry:
	case !ageByConfig:
		delete(configs, ConfigRetentionMs)
	case ms > math.MaxInt64/1000:
		configs[ConfigRetentionMs] = "-1"
	default:
		configs[ConfigRetentionMs], o.MessageExpiry = strconv.FormatUint(ms, 10), ms*1000
	}
	if o.MaxTopicSize != old.MaxTopicSize {
		// retention.bytes cannot express a maximum for the whole topic. keep.unread covers the age too, so it is no way out if
		// consumers hold that back.
		sizeByConfig := keeps && old.Configs.Scaled(ConfigRetentionBytes, 1) != galgo.Never
		if sizeByConfig && o.MaxTopicSize != galgo.Never && configs[ConfigKeepUnread] == "" && (ageByConfig || o.MessageExpiry == galgo.Never) {
			configs[ConfigKeepUnread] = "false"
		}
		delete(configs, ConfigRetentionBytes)
	}
	o.Configs = NewTopicConfigs(configs)
	return o
}

// WithFittingSegments adds a segment size to the options of a new topic if they have none, and
// their max_topic_size would be rejected for being below the default segment size.
func WithFittingSegments(options []galgo.Header) []galgo.Header {
	o := DefaultTopicOptions()
	for _, h := range options {
		switch h.Key.String() {
		case galgo.OptionSegmentSize:
			return options
		case galgo.OptionMaxTopicSize:
			if _, err := setMaxTopicSize(&o, h.Value); err != nil {
				return options
			}
		}
	}
	if o.MaxTopicSize < galgo.SegmentSizeMin || o.MaxTopicSize >= o.SegmentSize {
		return options
	}
	size := galgo.Uint64Value(o.MaxTopicSize - o.MaxTopicSize%galgo.SegmentSizeUnit)
	return append(slices.Clip(options), galgo.Header{Key: galgo.StringValue(galgo.OptionSegmentSize), Value: size})
}
