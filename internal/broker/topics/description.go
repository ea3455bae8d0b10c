package topics

import (
	"math"
	"slices"
	"strconv"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/units"
	"galgo/internal/metadata/schema"
)

// Description has the settings of a topic as the commands and /v1 report them.
type Description struct {
	// Settings has those that are set, and then the defaults that do something.
	Settings []adminapi.TopicSetting `json:"settings,omitempty"`
	// Unused has the others that a change would give an effect.
	Unused  []adminapi.TopicSetting `json:"unused_settings,omitempty"`
	Configs []StoredConfig          `json:"kafka_configs,omitempty"`
}

// StoredConfig is a config that a topic has, as Kafka's clients would write it.
type StoredConfig struct {
	Name      string `json:"name"`
	Value     string `json:"value"`
	HasEffect bool   `json:"has_effect"`
}

// Describe lists each setting that has an effect once, by Kafka's name if it has one.
func (s Settings) Describe() (d Description) {
	configs, level := s.topic.Options.Configs, s.rules.view.Level()
	for name, value := range configs.WithoutNotes().All {
		d.Configs = append(d.Configs, StoredConfig{name, value, schema.SettingOf(name).HasEffect(configs, level)})
	}
	var defaults []adminapi.TopicSetting
	isSet := map[string]bool{}
	for _, v := range s.Values {
		shown := s.describe(v)
		switch origin := Origin(shown.Origin); {
		case isSet[v.PartOf], !shown.HasEffect:
		case v.Option == galgo.OptionCompressionAlgorithm, v.Option == galgo.OptionSegmentSize: // Their configs show them.
		case origin != OriginDefault:
			isSet[shown.Name] = true
			defaults = slices.DeleteFunc(defaults, func(whole adminapi.TopicSetting) bool { return whole.Name == v.PartOf })
			if origin == OriginTopic {
				d.Settings = append(d.Settings, shown)
			} else {
				defaults = append(defaults, shown)
			}
		case v.PartOf != "":
		case v.Basic:
			defaults = append(defaults, shown)
		case shown.Changeable:
			d.Unused = append(d.Unused, shown)
		}
	}
	d.Settings = append(d.Settings, defaults...)
	return d
}

func (s Settings) describe(v Value) adminapi.TopicSetting {
	o := &s.topic.Options
	d := adminapi.TopicSetting{
		Name: v.Config, Alias: v.Option, Value: readable(v.Setting, v.AsConfig), Default: readable(v.Setting, v.BuiltIn), Origin: string(v.Origin),
		HasEffect: v.HasEffect(o.Configs, s.rules.view.Level()), Changeable: true, Note: s.note(v), Description: v.Effect,
	}
	if _, mirrored := s.rules.view.MirrorOf(s.topic); mirrored && v.AsConfig == v.BuiltIn { // A mirror stores the defaults of its source too.
		d.Origin = string(OriginDefault)
	}
	if v.Config == schema.ConfigSegmentBytes && o.SegmentSize <= o.Configs.Scaled(v.Config, 1) && o.Explicit(galgo.OptionSegmentSize) {
		d.Value, d.Default, d.Origin = units.Limit(o.SegmentSize), units.Limit(galgo.SegmentSizeDefault), string(OriginTopic)
	}
	if v.ByOption {
		value, isSet := v.OptionIn(o)
		if v.Config == schema.ConfigRetentionBytes {
			d.Description = v.Listed().Description
		}
		d.Name, d.Alias, d.Origin, d.Changeable = v.Option, v.Config, string(OriginDefault), v.Listed().Updatable
		d.Value, d.Default = readableOption(v.Setting, value), readableOption(v.Setting, v.Listed().Default)
		if isSet {
			d.Origin = string(OriginTopic)
		}
	}
	if v.Config == schema.ConfigRetentionBytes { // One is of the whole topic, and the other of each partition.
		d.Alias = ""
	}
	return d
}

// note says what a value leaves open.
func (s Settings) note(v Value) string {
	o := &s.topic.Options
	l, fate := o.Limits(s.topic.Partitions, false), "deletes unread messages too"
	if l.KeepUnread {
		fate = "keeps unread messages"
	}
	switch {
	case v.Config == schema.ConfigRetentionMs && l.Age != galgo.Never:
		return fate
	case v.Config == schema.ConfigRetentionBytes && l.TopicBytes != galgo.Never:
		return "of the whole topic; " + fate
	case v.Config == schema.ConfigRetentionBytes && l.PartitionBytes != galgo.Never:
		return "of each partition; " + fate
	case v.Option != galgo.OptionDurability && v.PartOf != galgo.OptionDurability:
		return ""
	case s.rules.syncs(o):
		return "a send is synced to disk before it is acknowledged"
	}
	return "a send is acknowledged before it is synced to disk"
}

// readable is the inverse of schema.PlainConfig.
func readable(s *schema.Setting, config string) string {
	n, err := strconv.ParseInt(config, 10, 64)
	switch {
	case err != nil:
		return config
	case n == math.MaxInt64 || n == -1 && s.Unit != 0:
		return "unlimited"
	case n > 0 && s.Unit == schema.UnitSize:
		return units.Limit(uint64(n))
	case n > 0 && s.Unit == schema.UnitAge && n <= galgo.DurationTextMax*1000:
		return units.Duration(uint64(n) * 1000)
	}
	return config
}

func readableOption(s *schema.Setting, value galgo.Value) string {
	n, err := value.Uint64()
	switch {
	case err != nil || s.Unit == 0:
		return value.String()
	case s.Unit == schema.UnitSize || n == galgo.Never:
		return units.Limit(n)
	}
	return units.Duration(n)
}
