package metadata

import (
	"cmp"
	"iter"
	"strconv"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// ConfigScope is the kind of thing, other than a topic, that Kafka's admin requests can give configs.
type ConfigScope uint8

const (
	// ConfigsOfNode has a node id in digits as its name, or none for all nodes. Only the latter has defaults for topics.
	ConfigsOfNode ConfigScope = 1
	// ConfigsOfGroup has the name of a consumer group, which need not exist.
	ConfigsOfGroup ConfigScope = 2
)

// ConfigSetsMax limits the groups that have configs. Nodes count too, but are never refused.
const ConfigSetsMax = 10_000

// The configs of a node that limit the bytes per second of moves. Its other configs are defaults, under the names that they have in a topic.
const (
	ConfigLeaderThrottle   = "leader.replication.throttled.rate"
	ConfigFollowerThrottle = "follower.replication.throttled.rate"
)

// ConfigSet is the configs of one group or node.
type ConfigSet struct {
	Scope  ConfigScope
	Name   string
	Values schema.TopicConfigs
}

const configSetSizeMin = 1 + 1 + 4

func (c *ConfigSet) size() int   { return configSetSizeMin + len(c.Name) + len(c.Values) }
func (c *ConfigSet) key() string { return string(rune(c.Scope)) + c.Name }

// ConfigTable holds the sets that are not empty.
type ConfigTable struct{ sets cow.Map[string, *ConfigSet] }

// ConfigsIn returns the configs of groups and nodes.
func ConfigsIn(v *View) *ConfigTable { return &v.s.configs }

// Of returns the configs of a group or node.
func (ct *ConfigTable) Of(scope ConfigScope, name string) schema.TopicConfigs {
	if c, ok := cow.Get(ct.sets, (&ConfigSet{Scope: scope, Name: name}).key()); ok {
		return c.Values
	}
	return ""
}

// All yields the sets by scope and name.
func (ct *ConfigTable) All() iter.Seq[*ConfigSet] { return cow.From(ct.sets, "") }

// Len returns the number of sets.
func (ct *ConfigTable) Len() int { return cow.Len(ct.sets) }

// TopicDefaults returns the defaults of the cluster for the configs of topics.
func (ct *ConfigTable) TopicDefaults() schema.TopicConfigs {
	return withoutThrottles(ct.Of(ConfigsOfNode, ""))
}

func withoutThrottles(all schema.TopicConfigs) schema.TopicConfigs {
	others := map[string]string{}
	for name, value := range all.All {
		if name != ConfigLeaderThrottle && name != ConfigFollowerThrottle {
			others[name] = value
		}
	}
	return schema.NewTopicConfigs(others)
}

// ThrottleIn returns the lowest throttle of any node, or galgo.Never. That of a removed node no longer counts.
func ThrottleIn(v *View) uint64 {
	rate, ofAll := galgo.Never, v.s.configs.Of(ConfigsOfNode, "")
	for n := range v.Nodes() {
		values := v.s.configs.Of(ConfigsOfNode, strconv.Itoa(int(n.ID))) + ofAll // The first line of a name counts.
		rate = min(rate, values.Scaled(ConfigLeaderThrottle, 1), values.Scaled(ConfigFollowerThrottle, 1))
	}
	return rate
}

func (ct *ConfigTable) put(c ConfigSet) {
	if c.Values == "" {
		cow.Delete(&ct.sets, c.key())
	} else {
		cow.Set(&ct.sets, c.key(), &c)
	}
}

// ConfigChange is the body of schema.OperationAlterConfigs. It fails with a retriable code if the configs have changed since
// the proposer read them.
//
//	size  field
//	   1  version  1
//	   n  set      from now on, as in the snapshot; its values may be empty
//	 4+n  from     the values as seen
type ConfigChange struct {
	ConfigSet
	From schema.TopicConfigs
}

func (c ConfigChange) Append(b []byte) []byte {
	return appendConfigValues(appendConfigSet(append(b, internalVersion), c.ConfigSet), c.From)
}

func decodeConfigChange(body []byte) (ConfigChange, error) {
	r := reader{part: "alter configs body", b: body}
	r.version(internalVersion)
	c := ConfigChange{readConfigSet(&r), readConfigValues(&r)}
	return c, r.end()
}

// CheckConfigsLevel returns a *galgo.Error if a cluster at a level cannot store a ConfigSet.
func CheckConfigsLevel(level schema.Level) error {
	if level < schema.Level5 {
		return galgo.Errorf(galgo.CodeFeatureUnavailable, "configs of groups and brokers need a cluster at level %d; run galgo cluster upgrade --level %[1]d", schema.Level5)
	}
	return nil
}

// Check returns the *galgo.Error with which the state machine would refuse the change of a user.
func (c *ConfigChange) Check(v *View, user uint32) error {
	_, err := c.affectedTopics(&v.s, user)
	return err
}

// affectedTopics checks the change, and returns the topics whose options it changes, with the new ones.
func (c *ConfigChange) affectedTopics(s *state, user uint32) (topics []*Topic, err error) {
	var from, to schema.TopicConfigs
	if c.Scope == ConfigsOfNode && c.Name == "" {
		from, to = withoutThrottles(c.From), withoutThrottles(c.Values)
	}
	switch {
	case !c.isAllowed(s, user, from != to):
		return nil, galgo.Errorf(galgo.CodeUnauthorized, "the user needs the ACL AlterConfigs, or manage_servers and, for defaults of topics, manage_topics")
	case c.Scope == ConfigsOfGroup && c.From == "" && c.Values != "" && s.configs.Len() >= ConfigSetsMax:
		return nil, galgo.Errorf(galgo.CodeInvalidOptionValue, "the limit of %d groups with configs is reached; delete the configs of unused groups", ConfigSetsMax)
	case from == to:
		return nil, nil
	}
	cow.Each(s.catalog.topics, func(_ topicKey, old *Topic) bool {
		t := *old
		if t.Options, err = t.Options.FollowingDefaults(from, to, t.Partitions); err == nil {
			t.Options.Configs, err = t.Options.Configs.Succeeding(old.Options.Configs, s.timestamp)
		}
		switch {
		case err != nil: // The topic keeps its values, or its owner could veto the defaults of all others.
			err = nil
		case t.Options == old.Options:
		case s.restore.has(old):
			err = galgo.Errorf(CodeRestoring, "topic %q is being restored; change the defaults afterwards", t.Name)
		default:
			topics = append(topics, &t)
		}
		return err == nil
	})
	return topics, err
}

// isAllowed asks more for a change of the defaults, because that can delete the messages of any topic.
func (c *ConfigChange) isAllowed(s *state, user uint32, defaults bool) bool {
	a, x := authorizerOf(s), ACLAlterConfigs.OnCluster()
	if c.Scope == ConfigsOfGroup {
		x = ACLAlterConfigs.On(ACLOnGroup, c.Name)
	}
	u, ok := cow.Get(s.users.records, user)
	return ok && a.Decide(u.Actor(), x, a.permitted(user, RuleManageServer, 0, 0) && (!defaults || a.AllowsEverywhere(u.Actor(), RuleManageTopic)))
}

func alterConfigs(s *state, c call, change ConfigChange) (res result) {
	if s.configs.Of(change.Scope, change.Name) != change.From {
		return outdated()
	}
	topics, err := change.affectedTopics(s, c.user)
	if err = cmp.Or(CheckConfigsLevel(s.level), err); err != nil {
		return rejected(codeOf(err))
	}
	s.configs.put(change.ConfigSet)
	for _, t := range topics {
		s.catalog.putTopic(t)
		res.changes = append(res.changes, Change{Kind: TopicUpdated, Stream: t.Stream, Topic: t.ID})
	}
	return res
}

// appendConfigs appends
//
//	size  field
//	   4  sets      count; each, ascending by scope and name:
//	   1    scope   1: a node; 2: a consumer group
//	 1+n    name    empty for all nodes
//	 4+n    values  lines of name=value, 1 to 8192 bytes
func appendConfigs(s *state, b []byte) []byte {
	b = le.AppendUint32(b, uint32(s.configs.Len()))
	for c := range s.configs.All() {
		b = appendConfigSet(b, *c)
	}
	return b
}

func appendConfigSet(b []byte, c ConfigSet) []byte {
	return appendConfigValues(appendName(append(b, uint8(c.Scope)), c.Name), c.Values)
}

func appendConfigValues(b []byte, values schema.TopicConfigs) []byte {
	return append(le.AppendUint32(b, uint32(len(values))), values...)
}

func readConfigSet(r *reader) ConfigSet {
	c := ConfigSet{ConfigScope(r.u8()), string(r.bytes(uint64(r.u8()))), readConfigValues(r)}
	if c.Scope != ConfigsOfNode && c.Scope != ConfigsOfGroup {
		r.fail(ErrCorrupt, "the configs of %q have the unknown scope %d", c.Name, c.Scope)
	}
	return c
}

func readConfigValues(r *reader) schema.TopicConfigs {
	return schema.TopicConfigs(r.bytes(uint64(r.count(schema.TopicConfigsMax, 1))))
}

func decodeConfigs(s *state, r *reader) {
	before := ""
	for range r.count(StateMax, configSetSizeMin) {
		c := readConfigSet(r)
		if c.key() <= before || c.Values == "" || s.level < schema.Level5 {
			r.fail(ErrCorrupt, "the configs of %q are empty, out of order, or below level %d", c.Name, schema.Level5)
			return
		}
		s.configs.put(c)
		before = c.key()
	}
}
