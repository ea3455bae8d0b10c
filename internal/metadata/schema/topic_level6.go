package schema

import (
	"cmp"
	"maps"
	"math"
	"strconv"

	"galgo"
)

// Below Level7 a topic stores each limit twice, as a field and as a config. Where the two differ, a client has set the field
// under Iggy's name, which overrides the config and spares unread messages. Old logs are replayed by these rules, so they
// cannot change.

func (o *TopicOptions) level6Limits(partitions uint32, optionsKeep bool) Limits {
	l := Limits{Age: cmp.Or(o.expiry, galgo.Never), TopicBytes: galgo.Never, PartitionBytes: galgo.Never}
	ageByOption, sizeByOption := o.LimitsByOption(partitions)
	if sizeByOption {
		l.TopicBytes = cmp.Or(o.topicSize, galgo.Never)
	} else if o.topicSize != galgo.Never {
		l.PartitionBytes = o.Configs.Scaled(ConfigRetentionBytes, 1)
	}
	l.KeepUnread = o.Configs.keepsUnread(optionsKeep && (ageByOption && l.Age != galgo.Never || l.TopicBytes != galgo.Never))
	return l
}

// KeepingAsBefore stores ConfigKeepUnread if old has kept unread messages only because of the name of a limit, and these options
// would not. Views show the switch as on, so a change that does not name it must not turn it.
func (o TopicOptions) KeepingAsBefore(old *TopicOptions, partitions, added uint32, optionsKeep bool) TopicOptions {
	if old.Configs.Get(ConfigKeepUnread) != "" || !old.Limits(partitions, optionsKeep).KeepUnread || o.Limits(partitions+added, optionsKeep).KeepUnread {
		return o
	}
	kept := o
	if o.Configs.Get(ConfigKeepUnread) == "" {
		kept.Configs = o.Configs.withKept(ConfigKeepUnread)
	}
	if kept.Configs.CheckSize() != nil { // The previous release has no room for more.
		return o
	}
	return kept
}

// configuredRetention returns the expiry and the size that the topic's Kafka configs
// imply. If an option has a different value, a client of another protocol has set it since, and it
// overrides the config.
func (o *TopicOptions) configuredRetention(partitions uint32) (expiry, size uint64) {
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
	if o.normalized {
		return false, o.topicSize != galgo.Never
	}
	expiry, most := o.configuredRetention(partitions)
	return expiry != o.expiry, most != o.topicSize
}

// keepsUnread returns the value of ConfigKeepUnread.
func (k TopicConfigs) keepsUnread(byDefault bool) bool {
	if asked := k.Get(ConfigKeepUnread); asked != "" {
		return asked == "true"
	}
	return byDefault
}

// Resized returns the options of a topic whose partition count changes. retention.bytes applies to
// each partition, so the topic size that it implies changes too.
func (o TopicOptions) Resized(from, to uint32) TopicOptions {
	if o.normalized {
		return o
	}
	_, before := o.configuredRetention(from)
	_, after := o.configuredRetention(to)
	if o.topicSize == before && before != after {
		o.topicSize = after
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
	if level.Has(OneRetention) {
		return o.withoutOverridden(old)
	}
	configs := maps.Collect(o.Configs.All)
	keeps := level >= Level5 && !old.Configs.DeletesNothing()
	configured, _ := old.configuredRetention(1)
	ageByConfig := keeps && configs[ConfigRetentionMs] != "" && old.expiry == configured
	switch ms := (max(o.expiry, 1)-1)/1000 + 1; {
	case o.expiry == old.expiry:
	case !ageByConfig:
		delete(configs, ConfigRetentionMs)
	case ms > math.MaxInt64/1000:
		configs[ConfigRetentionMs] = "-1"
	default:
		configs[ConfigRetentionMs], o.expiry = strconv.FormatUint(ms, 10), ms*1000
	}
	if o.topicSize != old.topicSize {
		// retention.bytes cannot express a maximum for the whole topic. keep.unread covers the age too, so it is no way out if
		// consumers hold that back.
		sizeByConfig := keeps && old.Configs.Scaled(ConfigRetentionBytes, 1) != galgo.Never
		if sizeByConfig && o.topicSize != galgo.Never && configs[ConfigKeepUnread] == "" && (ageByConfig || o.expiry == galgo.Never) {
			configs[ConfigKeepUnread] = "false"
		}
		delete(configs, ConfigRetentionBytes)
	}
	o.Configs = NewTopicConfigs(configs)
	return o
}
