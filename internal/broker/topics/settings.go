package topics

import (
	"cmp"
	"maps"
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
func (r Rules) Resolve(stored *metadata.Topic) Settings {
	t := new(*stored)
	t.Options = t.Options.Normalized(t.Partitions, r.node.KeepUnread) // So it looks the same before and after the raise.
	s := Settings{Values: make([]Value, len(schema.TopicSettings)), Defaults: r.Defaults(), rules: r, topic: t}
	if !t.Options.Configs.FollowsDefaults() {
		s.Defaults.Cluster = ""
	}
	configs := configsOf(&t.Options, t.Partitions)
	own := schema.OwnConfigs(configs)
	isShared := t.Options.Limits(t.Partitions, false).TopicBytes != galgo.Never
	for i := range s.Values {
		v := Value{Setting: &schema.TopicSettings[i]}
		v.ByOption = v.Config == "" || v.SpansConfigs() || isShared && v.Config == schema.ConfigRetentionBytes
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
		case v.Config == schema.ConfigFollowDefaults && !t.Options.Configs.FollowsDefaults() && v.HasEffect(t.Options.Configs, r.view.Level()):
			v.AsConfig, v.Origin = "false", OriginKept
		default:
			v.AsConfig, v.Origin = v.BuiltIn, OriginDefault
		}
		s.Values[i] = v
	}
	return s
}

// HasClusterDefaults reports whether there are defaults of all brokers, whether the topic follows them or not.
func (s Settings) HasClusterDefaults() bool { return s.rules.Defaults().Cluster != "" }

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
	l := t.Options.Limits(t.Partitions, node.KeepUnread)
	return l.Any() && l.KeepUnread
}

// configsOf returns the configs of a topic with their notes. A limit that was set as an option appears as the closest config.
func configsOf(o *schema.TopicOptions, partitions uint32) map[string]string {
	configs := maps.Collect(o.Configs.All)
	age, size := o.LimitsByOption(partitions)
	l := o.Limits(partitions, false)
	if age {
		configs[schema.ConfigRetentionMs] = schema.Unscaled(l.Age, 1000)
	}
	if size {
		configs[schema.ConfigRetentionBytes] = schema.Unscaled(l.TopicBytes, uint64(max(partitions, 1)))
	}
	return configs
}

// withConfigs is the inverse of configsOf, for a topic whose partitions go from one number to another. A limit that only
// appears as a config turns into one if its value changes.
func withConfigs(o schema.TopicOptions, configs map[string]string, from, to uint32) (schema.TopicOptions, error) {
	stored, was := maps.Clone(configs), configsOf(&o, from)
	stays := func(name string, byOption bool) bool {
		unchanged := byOption && configs[name] == was[name]
		if unchanged {
			delete(stored, name)
		}
		return unchanged
	}
	age, size := o.LimitsByOption(from)
	age, size = stays(schema.ConfigRetentionMs, age), stays(schema.ConfigRetentionBytes, size)
	return o.Reconfigured(schema.NewTopicConfigs(stored), o.Configs, to, age, size)
}
