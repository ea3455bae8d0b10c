package schema

import (
	"cmp"
	"maps"
	"strconv"

	"galgo"
)

// noteProtected is set in a topic with galgo.OptionProtected. It is a note and no config, so that a Kafka client which
// replaces all configs of a topic does not lift the protection without knowing.
const noteProtected = notePrefix + "protected"

// Protected reports whether the topic has galgo.OptionProtected.
func (k TopicConfigs) Protected() bool { return k.Get(noteProtected) != "" }

// noteProtectedAtSource is set, from Level7 on, in a copy whose mirror has last seen its source protected.
const noteProtectedAtSource = notePrefix + "mirror.protected"

// IsProtectedAtSource returns the argument of the last FollowingProtection.
func (k TopicConfigs) IsProtectedAtSource() bool { return k.Get(noteProtectedAtSource) != "" }

// FollowingProtection returns the configs of a copy. Only a change at the source is taken over, so that one made here stays.
func (k TopicConfigs) FollowingProtection(atSource bool) TopicConfigs {
	switch {
	case atSource == k.IsProtectedAtSource():
		return k
	case atSource:
		return k.with(noteProtected, "true").with(noteProtectedAtSource, "true")
	}
	configs := maps.Collect(k.All)
	delete(configs, noteProtected)
	delete(configs, noteProtectedAtSource)
	return NewTopicConfigs(configs)
}

// KeepsLessThan reports whether retention or compaction may delete messages that they spare under earlier options, as far as
// a level knows.
func (o *TopicOptions) KeepsLessThan(old *TopicOptions, partitions uint32, level Level) bool {
	if !level.Has(WholeProtection) {
		return o.keepsLessAtLevel6(old, partitions)
	}
	l, was := o.Limits(partitions, true), old.Limits(partitions, true)
	most, least := l.PartitionSize(partitions)
	oldMost, oldLeast := was.PartitionSize(partitions)
	return l.Age < was.Age || most < oldMost || least < oldLeast || most != galgo.Never && o.Configs.isLower(ConfigSegmentBytes, old.Configs) ||
		l.Any() && was.KeepUnread && !l.KeepUnread || old.Configs.IdleGroupsHold() && !o.Configs.IdleGroupsHold() ||
		o.Configs.CompactsMoreThan(old.Configs)
}

// keepsLessAtLevel6 is the rule of Level6, which cannot change.
func (o *TopicOptions) keepsLessAtLevel6(old *TopicOptions, partitions uint32) bool {
	isLower := func(limit, was uint64) bool { return limit-1 < was-1 && limit != galgo.Never } // 0 means no limit too.
	age, size := o.careForUnread(partitions)
	oldAge, oldSize := old.careForUnread(partitions)
	return isLower(o.expiry, old.expiry) || isLower(o.topicSize, old.topicSize) ||
		o.Configs.Compacted() && !old.Configs.Compacted() || age < oldAge || size < oldSize ||
		old.Configs.IdleGroupsHold() && !o.Configs.IdleGroupsHold()
}

// CompactsMoreThan reports whether compaction may remove messages that it spares under earlier configs, or remove them sooner.
func (k TopicConfigs) CompactsMoreThan(old TopicConfigs) bool {
	is, compacts := k.CompactionRules()
	was, compacted := old.CompactionRules()
	return compacts && (!compacted || is.MinLag < was.MinLag || is.TombstoneRetention < was.TombstoneRetention || is.MaxLag < was.MaxLag ||
		is.DirtyRatio < was.DirtyRatio || k.isLower(ConfigSegmentMs, old) || k.isLower(ConfigSegmentBytes, old))
}

// isLower compares a numeric config, or its default, with an earlier one.
func (k TopicConfigs) isLower(name string, old TopicConfigs) bool {
	otherwise := NewTopicConfigs(map[string]string{name: cmp.Or(SettingOf(name).Default, strconv.Itoa(galgo.SegmentSizeDefault))})
	return (k+otherwise).Scaled(name, 1) < (old+otherwise).Scaled(name, 1) // The first line of a name counts.
}

// careForUnread ranks how surely each limit spares unread messages. The middle rank depends on a setting of the nodes, which the
// metadata does not know.
func (o *TopicOptions) careForUnread(partitions uint32) (age, size int) {
	rank := func(limit uint64, byOption bool) int {
		switch {
		case limit == 0 || limit == galgo.Never || o.Configs.keepsUnread(false):
			return 2
		case o.Configs.keepsUnread(byOption):
			return 1
		}
		return 0
	}
	ageByOption, sizeByOption := o.LimitsByOption(partitions)
	return rank(o.expiry, ageByOption), rank(o.topicSize, sizeByOption)
}

// DividesSize reports whether the partitions share a limit of the size, so that each keeps less if there are more.
func (o *TopicOptions) DividesSize(partitions uint32) bool {
	_, byOption := o.LimitsByOption(partitions)
	return byOption && o.topicSize != 0 && o.topicSize != galgo.Never
}

func readProtected(o *TopicOptions) (galgo.Value, bool) {
	return galgo.BoolValue(o.Configs.Protected()), o.Configs.Protected()
}

func setProtected(o *TopicOptions, e galgo.Header) error {
	return setSwitch(o, e, noteProtected, false)
}

// setSwitch stores an option that is true or false as a note, which is there unless the option has its default.
func setSwitch(o *TopicOptions, e galgo.Header, note string, byDefault bool) error {
	on := byDefault
	_, err := setBool(&on, e.Value)
	if err != nil {
		return invalidValue(e, err)
	}
	configs := maps.Collect(o.Configs.All)
	delete(configs, note)
	if on != byDefault {
		configs[note] = "true"
	}
	o.Configs = NewTopicConfigs(configs)
	return o.Configs.CheckSize()
}
