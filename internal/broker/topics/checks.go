package topics

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strconv"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// checkGuarantees rejects config values that promise more than this server provides for a topic
// with these options. Values that the topic already has are not checked, so that they do not block
// other changes.
func (r Rules) checkGuarantees(configs map[string]string, o *schema.TopicOptions) error {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		n, err := strconv.ParseInt(configs[name], 10, 64)
		if err != nil || configs[name] == o.Configs.Get(name) {
			continue
		}
		warn := func(reason string) {
			r.conn.Warn("a Kafka config asks for more than this cluster can give", slog.String("config", name+"="+configs[name]), slog.String("reason", reason))
		}
		switch majority := int64(r.replicas.Of(o)/2 + 1); {
		case name == schema.ConfigMessageBytes && n > r.node.RequestMax:
			warn("a batch above message_bus.max_message_size, or a sixteenth of the memory of a node, is still refused")
		case name == schema.ConfigInSync && n > majority && r.pretends(int(n)):
		case name == schema.ConfigInSync && n > majority && r.replicas.Nodes == 1 && schema.OwnConfigs(configs)[name] == "":
			warn("a single node has the only replica") // A default from an earlier release must not refuse every new topic.
		case name == schema.ConfigInSync && n > majority && r.replicas.Nodes == 1:
			return schema.InvalidConfig("%s=%d: a single node has the only replica; leave it out, %s", name, n, tooFewNodes)
		case name == schema.ConfigSegmentBytes && min(n, galgo.SegmentSizeMax)-int64(o.SegmentSize) >= galgo.SegmentSizeUnit:
			strict := r.view.Level().Has(schema.UniformRules) || schema.NewTopicConfigs(configs).FollowsDefaults()
			if strict && schema.OwnConfigs(configs)[name] != "" {
				return schema.InvalidConfig("%s=%d: the topic was created with a %s of %d bytes, which is fixed; ask for at most that, or copy the messages to a new topic",
					name, n, galgo.OptionSegmentSize, o.SegmentSize)
			}
			warn("segments never exceed the size that their topic was created with")
		case name == schema.ConfigInSync && n > majority:
			return schema.InvalidConfig("%s=%d: a batch is acknowledged when %d of the %d replicas have it, so want at most %d", name, n, majority, r.replicas.Of(o), majority)
		case (name == schema.ConfigFlushMessages || name == schema.ConfigFlushMs) && n < math.MaxInt64 && !r.syncs(o):
			return schema.InvalidConfig("%s=%d: the topic does not wait for syncs; create it with durability=persisted, or change partition.durability", name, n)
		}
	}
	return nil
}

// checkLevel refuses the configs that nodes of the previous release would ignore.
func checkLevel(configs map[string]string, level schema.Level) (err error) {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		err = cmp.Or(err, schema.CheckConfigLevel(name, level))
	}
	return err
}

// checkTier checks the configs of remote storage in the next options of a topic. For a new one t is nil.
func (e Editor) checkTier(t *metadata.Topic, to *schema.TopicOptions, partitions uint32) error {
	var was map[string]string
	if t != nil {
		was = configsOf(&t.Options, t.Partitions)
	}
	err := checkTierConfigs(was, configsOf(to, partitions))
	if err != nil {
		return err
	}
	return broker.CheckTier(e.Conn.QueryNode(e.Context, &broker.Session{Actor: e.Who.Actor}), t, to)
}

func checkTierConfigs(was, is map[string]string) error {
	wasOn, on := was[schema.ConfigRemoteStorage] == "true", is[schema.ConfigRemoteStorage] == "true"
	switch {
	case on && is[schema.ConfigCopyDisable] == "true":
		return schema.InvalidConfig("%s=true is not supported; %s=false ends the uploads, and deletes no record", schema.ConfigCopyDisable, schema.ConfigRemoteStorage)
	case (on || wasOn) && is[schema.ConfigDeleteOnDisable] == "true":
		return schema.InvalidConfig("%s=true is not supported: %s=false alone copies all records back to the disks, so first delete those that you do not need",
			schema.ConfigDeleteOnDisable, schema.ConfigRemoteStorage)
	case !on:
		return nil
	}
	for _, names := range [][2]string{{schema.ConfigLocalRetentionMs, schema.ConfigRetentionMs}, {schema.ConfigLocalRetentionBytes, schema.ConfigRetentionBytes}} {
		local, total := names[0], names[1]
		// Other protocols and the defaults may lower the retention freely, and that must not block other changes.
		if wasOn && was[local] == is[local] && was[total] == is[total] {
			continue
		}
		kept, _ := strconv.ParseInt(is[local], 10, 64)
		if most, err := strconv.ParseInt(is[total], 10, 64); err == nil && most >= 0 && (kept == -1 || kept > most) {
			return schema.InvalidConfig("%s=%d (%s) exceeds %s=%d; lower it, or give -2 to make them equal", local, kept, galgo.OptionLocalRetention, total, most)
		}
	}
	return nil
}

// CheckDefaults checks the configs that are to replace the defaults of the cluster: a topic must be able to have them.
func (r Rules) CheckDefaults(from schema.TopicConfigs, to map[string]string) error {
	o := schema.DefaultTopicOptions()
	o.Configs = from
	_, err := withConfigs(o, to, 1, 1)
	return cmp.Or(err, r.checkGuarantees(to, &o))
}

// CheckConfig returns a value in canonical form, or why no topic can have it.
func CheckConfig(name, value string) (string, error) {
	configs := map[string]string{}
	refusal, refused := errors.AsType[*galgo.Error](schema.TopicConfigSpecs.Set(configs, name, &value))
	if refused {
		return "", errors.New(refusal.Detail)
	}
	return configs[name], nil
}
