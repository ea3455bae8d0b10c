package metadata

import (
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// QueueSettings returns the effective settings of a queue: its own, under Kafka's configs of the group with its name.
func (v *View) QueueSettings(q *queues.Queue) queues.Settings { return v.s.queueSettings(q) }

func (s *state) queueSettings(q *queues.Queue) queues.Settings {
	if s.configs.Len() == 0 {
		return q.Own
	}
	return q.Own.WithConfigs(s.configs.Of(ConfigsOfGroup, q.Name))
}

// checkQueues holds a change of group configs to the rules for an update of each queue that it affects.
func (c *ConfigChange) checkQueues(s *state, who schema.Actor) error {
	if c.Scope != ConfigsOfGroup || !queues.ConfigsDiffer(c.From, c.Values) {
		return nil
	}
	a := s.authorizer()
	for q := range s.queues.Named(c.Name) {
		t := s.catalog.TopicOfQueue(q)
		if !a.AllowsQueue(who, policy.ACLAlterConfigs, t, q.Name) { // The text must not name a topic that the user may not see.
			return galgo.Errorf(galgo.CodeUnauthorized, "%q is a queue of another user; changing it needs the ACL AlterConfigs on the group, or the permission to read its topic", q.Name)
		}
		if c.changesExport() {
			if _, err := a.exportTarget(who, t, q.Own.WithConfigs(c.Values).DeadLetterTopic); err != nil {
				return err
			}
		}
	}
	return queues.Defaults(true).WithConfigs(c.Values).Check()
}

func (c *ConfigChange) changesExport() bool {
	differs := func(name string) bool { return c.From.Get(name) != c.Values.Get(name) }
	return c.Scope == ConfigsOfGroup && (differs(queues.ConfigDeadLetterTopic) || differs(queues.ConfigDeadLetterCopy))
}

// handOverExports precedes a change of the export in group configs. Its user becomes the exporter of the group's queues, and
// for future queues the owner of the configs.
func (s *state) handOverExports(group string, to schema.Actor) {
	s.configs.put(ConfigSet{Scope: ConfigsOfGroup, Name: group})
	for _, old := range slices.Collect(s.queues.Named(group)) {
		q := *old
		q.Exporter = to
		s.queues.Put(&q)
	}
}

// configuredExporter returns the user who has set a dead-letter topic in the configs of a group, or zero.
func (s *state) configuredExporter(group string) schema.Actor {
	set, ok := cow.Get(s.configs.sets, (&ConfigSet{Scope: ConfigsOfGroup, Name: group}).key())
	if ok && set.Values.Get(queues.ConfigDeadLetterTopic) != "" {
		for u := range s.users.Users() {
			if u.Born == set.owner {
				return u.Actor()
			}
		}
	}
	return schema.Actor{}
}
