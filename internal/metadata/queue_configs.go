package metadata

import (
	"cmp"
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

// DeadLetterAge returns the time after which the dead letters of a queue are discarded, or 0 if they stay.
func (v *View) DeadLetterAge(q *queues.Queue) (ms uint64) {
	switch s := v.QueueSettings(q); {
	case s.DeadLetterTopic != "":
		return 0
	case s.DeadLetterAge != queues.TopicAge:
		return uint64(max(s.DeadLetterAge.Milliseconds(), 0))
	}
	t := v.TopicOfQueue(q)
	if t == nil { // The queue is of an earlier view.
		return 0
	}
	l := t.Options.Limits(t.Partitions, true)
	if l.Age > uint64(queues.AgeMax.Microseconds()) || l.KeepUnread {
		return 0
	}
	return (l.Age + 999) / 1000
}

// checkQueues holds a change of group configs to the rules for an update of each queue that it affects.
func (c *ConfigChange) checkQueues(s *state, who schema.Actor) error {
	if c.Scope != ConfigsOfGroup || !queues.ConfigsDiffer(c.From, c.Values) {
		return nil
	}
	// Without a topic in the configs each queue returns to its own, and a walk for each would take too long. ExportTarget finds those cycles.
	a, changesExport, configured := s.authorizer(), c.changesExport(), c.Values.Get(queues.ConfigDeadLetterTopic)
	route := s.routeFrom(s.topicNamed(configured))
	for q := range s.queues.Named(c.Name) {
		t := s.catalog.TopicOfQueue(q)
		if !a.AllowsQueue(who, policy.ACLAlterConfigs, t, q.Name) { // The text must not name a topic that the user may not see.
			return galgo.Errorf(galgo.CodeUnauthorized, "%q is a queue of another user; changing it needs the ACL AlterConfigs on the group, or the permission to read its topic", q.Name)
		}
		if changesExport {
			_, err := a.exportTarget(who, t, cmp.Or(configured, q.Own.DeadLetterTopic))
			if err = cmp.Or(err, route.checkSource(t, configured), q.Own.WithConfigs(c.Values).CheckCombination(q.Name)); err != nil {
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

// configuredTarget returns the dead-letter topic in the configs of a group, if any, and User.Born of who has set it.
func (s *state) configuredTarget(group string) (name string, owner uint64) {
	if set, ok := cow.Get(s.configs.sets, (&ConfigSet{Scope: ConfigsOfGroup, Name: group}).key()); ok {
		return set.Values.Get(queues.ConfigDeadLetterTopic), set.owner
	}
	return "", 0
}

// inheritedExporter returns the exporter that a new queue gets from the configs of its group, or zero. Anybody may take a
// name that is not reserved, so the name alone must not lend a user the rights of another, nor close a cycle.
func (s *state) inheritedExporter(creator schema.Actor, source *Topic, group string) schema.Actor {
	name, owner := s.configuredTarget(group)
	if name == "" || creator == (schema.Actor{}) {
		return schema.Actor{}
	}
	a := s.authorizer().atAnyHost()
	entitled := a.allowsByName(creator, RuleSend, name) || a.Grants(creator, policy.ACLRead.On(policy.ACLOnGroup, group))
	if entitled && !s.routeFrom(s.topicNamed(name))[source.key()] {
		for u := range s.users.Users() {
			if u.Born == owner {
				return u.Actor()
			}
		}
	}
	return schema.Actor{}
}
