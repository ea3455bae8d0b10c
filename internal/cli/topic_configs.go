package cli

import (
	"cmp"
	"context"
	"maps"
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

func warnOfConfigsWithoutEffect(e *env, configs map[string]*string) {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if configs[name] != nil && schema.SettingOf(name).Effect == "" {
			e.say("%s is stored for Kafka's clients, and has no effect here.", name)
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
	warnOfConfigsWithoutEffect(e, configs)
	ref, _ := c.FindTopic(ctx, name) // Only the warning needs it.
	if has, err := c.Admin().TopicReplicas(ctx, galgo.NamedID(ref.Stream), galgo.NamedID(ref.Topic)); err == nil && has.Replicas < int(factor) {
		e.say("Warning: the topic has %s, not %d, because there are too few nodes. Only a server for development accepts that.", human.Count(uint64(has.Replicas), "replica"), factor)
	}
	return nil
}
