package topics

import (
	"cmp"
	"maps"
	"math"
	"strconv"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Origin says where the value of a setting comes from.
type Origin string

const (
	OriginTopic   Origin = "topic"   // a client has set it
	OriginCluster Origin = "cluster" // a default that a Kafka client has set for all brokers
	OriginNode    Origin = "node"    // a setting of a node
	OriginKept    Origin = "kept"    // the server has stored it when it created or upgraded the topic
	OriginDefault Origin = "default"
)

// Value is a setting in one topic.
type Value struct {
	*schema.Setting
	// AsConfig is the value that Kafka's clients see, and BuiltIn the one that they would see with OriginDefault.
	AsConfig, BuiltIn string
	Origin            Origin // of AsConfig
	// ByOption says that the value of the option rules, and not AsConfig.
	ByOption bool
}

// Settings has a topic's value of each row of schema.TopicSettings.
type Settings struct {
	Values []Value
	// Defaults are those that apply to the topic.
	Defaults schema.Defaults
	rules    Rules
	topic    *metadata.Topic
}

// Resolve reads the stored options and configs of a topic.
func (r Rules) Resolve(t *metadata.Topic) Settings {
	s := Settings{Values: make([]Value, len(schema.TopicSettings)), Defaults: r.Defaults(), rules: r, topic: t}
	if !t.Options.Configs.FollowsDefaults() {
		s.Defaults.Cluster = ""
	}
	configs := configsOf(&t.Options, t.Partitions)
	own := schema.OwnConfigs(configs)
	age, size := t.Options.LimitsByOption(t.Partitions)
	for i := range s.Values {
		v := Value{Setting: &schema.TopicSettings[i]}
		v.ByOption = v.Config == "" || v.SpansConfigs() || age && v.Config == schema.ConfigRetentionMs || size && v.Config == schema.ConfigRetentionBytes
		v.BuiltIn = r.builtIn(t, v.Setting)
		value, stored := configs[v.Config]
		_, isOwn := own[v.Config]
		switch {
		case isOwn:
			v.AsConfig, v.Origin = value, OriginTopic
		case stored && value == s.Defaults.Cluster.Get(v.Config):
			v.AsConfig, v.Origin = value, OriginCluster
		case stored && t.Options.Configs.IsKept(v.Config):
			v.AsConfig, v.Origin = value, OriginKept
		case stored:
			v.AsConfig, v.Origin = value, OriginNode
		case v.Config == schema.ConfigKeepUnread && KeepsUnread(r.node, t):
			v.AsConfig, v.Origin = "true", OriginNode
		case v.Config == schema.ConfigFollowDefaults && !t.Options.Configs.FollowsDefaults() && v.HasEffect(t.Options.Configs, r.view.Level()):
			v.AsConfig, v.Origin = "false", OriginKept
		default:
			v.AsConfig, v.Origin = v.BuiltIn, OriginDefault
		}
		s.Values[i] = v
	}
	return s
}

// ResolveNew is Resolve for a topic that would be created now.
func (r Rules) ResolveNew(o schema.TopicOptions, partitions uint32) Settings {
	return r.Resolve(&metadata.Topic{Options: o, Partitions: partitions})
}

// builtIn returns the value of a config that a topic neither sets nor inherits.
func (r Rules) builtIn(t *metadata.Topic, s *schema.Setting) string {
	switch o := &t.Options; s.Config {
	case schema.ConfigMessageBytes:
		return strconv.FormatInt(r.node.RequestMax, 10)
	case schema.ConfigTimeAhead:
		return cmp.Or(o.Configs.Get(schema.ConfigTimeDifference), strconv.FormatUint(t.DefaultTimeAhead(), 10))
	case schema.ConfigInSync: // Monitors compare it with the replicas that Metadata shows.
		hidden := max(r.replicas.Of(o)-r.ShownFactor(o), 0)
		return strconv.Itoa(max(r.replicas.Of(o)/2+1-hidden, 1))
	case schema.ConfigSegmentBytes:
		if o.Configs.Get(s.Config) == "" {
			return strconv.FormatUint(o.SegmentSize, 10)
		}
		return strconv.Itoa(galgo.SegmentSizeDefault)
	}
	return s.Default
}

// KeepsUnread reports whether a topic has a limit of retention that spares unread messages.
func KeepsUnread(node *broker.TopicOptions, t *metadata.Topic) bool {
	age, size := sparingLimits(node, t)
	return age || size
}

func sparingLimits(node *broker.TopicOptions, t *metadata.Topic) (age, size bool) {
	o := &t.Options
	age, size = o.LimitsByOption(t.Partitions)
	spares := func(limit uint64, byOption bool) bool {
		return limit != galgo.Never && o.Configs.KeepsUnread(node.KeepUnread && byOption)
	}
	return spares(o.MessageExpiry, age), spares(o.MaxTopicSize, size)
}

// configsOf returns the configs of a topic with their notes. A limit that was set as an option appears as the closest config.
func configsOf(o *schema.TopicOptions, partitions uint32) map[string]string {
	configs := maps.Collect(o.Configs.All)
	age, size := o.LimitsByOption(partitions)
	if age {
		configs[schema.ConfigRetentionMs] = unscaled(o.MessageExpiry, 1000)
	}
	if size {
		configs[schema.ConfigRetentionBytes] = unscaled(o.MaxTopicSize, uint64(max(partitions, 1)))
	}
	return configs
}

// unscaled divides a limit and rounds up, so that writing the result back deletes no additional
// messages.
func unscaled(limit, by uint64) string {
	if limit > math.MaxInt64 {
		return "-1"
	}
	return strconv.FormatUint((limit+by-1)/by, 10)
}

// withConfigs is the inverse of configsOf, for a topic whose partitions go from one number to another. A limit that was set as an
// option has another meaning than the config, so it turns into one only if its value changes.
func withConfigs(o schema.TopicOptions, configs map[string]string, from, to uint32) (schema.TopicOptions, error) {
	stored, was, old := maps.Clone(configs), configsOf(&o, from), o.Configs
	stays := func(name string, byOption bool) bool {
		unchanged := byOption && configs[name] == was[name]
		if unchanged {
			delete(stored, name)
		}
		return unchanged
	}
	age, size := o.LimitsByOption(from)
	age, size = stays(schema.ConfigRetentionMs, age), stays(schema.ConfigRetentionBytes, size)
	o.Configs = schema.NewTopicConfigs(stored)
	return o.Reconfigured(old, to, age, size)
}
