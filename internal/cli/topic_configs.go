package cli

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
	"galgo/internal/metadata/schema"
)

// isConfig tells an assignment with Kafka's name of a config from one with an option. The server knows which names exist.
func isConfig(assignment string) bool {
	name, _, ok := strings.Cut(assignment, "=")
	return ok && schema.IsConfigName(strings.TrimSpace(name))
}

// configs returns the configs of --set, and nil for each of deleted.
func (s *topicSettings) configs(deleted []string) (map[string]*string, error) {
	all := map[string]*string{}
	for _, name := range deleted {
		all[strings.TrimSpace(name)] = nil
	}
	if s.keepUnread != "" {
		all[schema.ConfigKeepUnread] = &s.keepUnread
	}
	for _, assignment := range s.set {
		name, value, _ := strings.Cut(assignment, "=")
		name = strings.TrimSpace(name)
		if _, twice := all[name]; twice {
			return nil, usagef("--set %s: the config is given twice", name)
		}
		if isConfig(assignment) {
			all[name] = &value
		}
	}
	return all, nil
}

// warnOfConfigsWithoutEffect names what no view will show.
func warnOfConfigsWithoutEffect(e *env, stored client.TopicRetention, configs map[string]*string) {
	for _, config := range stored.KafkaConfigs {
		switch {
		case configs[config.Name] == nil, config.HasEffect:
		case schema.SettingOf(config.Name).Effect == "":
			e.say("%s is stored for Kafka's clients, and has no effect here.", config.Name)
		default:
			e.say("%s is stored, and has no effect with the other settings of the topic, such as its cleanup.policy.", config.Name)
		}
	}
}

// declare creates the topic with a full name as a Kafka client would.
func (f *topicCreation) declare(ctx context.Context, e *env, c *client.Client, name string, spec client.TopicSpec) error {
	configs, err := f.configs(nil)
	if err != nil {
		return err
	}
	factor, err := strconv.ParseInt(cmp.Or(f.factor, "-1"), 10, 16)
	switch {
	case err != nil || factor == 0:
		return usagef("--replication-factor %q: want a number of replicas, or -1 for the default", f.factor)
	case spec.Partitions == 0:
		return usagef("a topic with Kafka's configs or a replication factor needs at least 1 partition")
	}
	t := client.KafkaTopicSpec{Name: name, Partitions: spec.Partitions, ReplicationFactor: int16(factor), Configs: map[string]string{}, Options: spec.Options}
	if f.factor != "" {
		t.Options = slices.DeleteFunc(slices.Clone(t.Options), func(o galgo.Header) bool { return o.Key.String() == galgo.OptionReplicationFactor })
	}
	for name, value := range configs {
		t.Configs[name] = *value
	}
	if err := c.Admin().CreateKafkaTopic(ctx, t); err != nil {
		return err
	}
	ref, _ := c.FindTopic(ctx, name) // Only the warnings need it.
	if len(configs) > 0 {
		stored, _ := c.TopicRetention(ctx, galgo.NamedID(ref.Stream), galgo.NamedID(ref.Topic))
		warnOfConfigsWithoutEffect(e, stored, configs)
	}
	if has, err := c.Admin().TopicReplicas(ctx, galgo.NamedID(ref.Stream), galgo.NamedID(ref.Topic)); err == nil && has.Replicas < int(factor) {
		e.say("Warning: the topic has %s, not %d, because there are too few nodes. Only a server for development accepts that.", human.Count(uint64(has.Replicas), "replica"), factor)
	}
	return nil
}
