package metadata

import (
	"cmp"
	"iter"
	"strconv"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// ConfigScope is the kind of thing, other than a topic, that Kafka's admin requests can give configs.
type ConfigScope uint8

const (
	// ConfigsOfNode has a node id in digits as its name, or none for all nodes. Only the latter has defaults for topics.
	ConfigsOfNode ConfigScope = 1
	// ConfigsOfGroup has the name of a consumer group, which need not exist.
	ConfigsOfGroup ConfigScope = 2
)

// ConfigSetsMax limits the groups that have configs. Nodes count too, but are never refused. A user can take half of
// what the others have left.
const ConfigSetsMax = 10_000

// The configs of a node that limit the bytes per second of moves. Apart from these and those in node_defaults.go, its configs
// are defaults of topics, under the names that they have there.
const (
	ConfigLeaderThrottle   = "leader.replication.throttled.rate"
	ConfigFollowerThrottle = "follower.replication.throttled.rate"
)

// ConfigSet is the configs of one group or node.
type ConfigSet struct {
	Scope  ConfigScope
	Name   string
	Values schema.TopicConfigs
	owner  uint64 // User.Born of who has created the set; 0 after a restore
}

const configSetSizeMin = 1 + 1 + 4

func (c *ConfigSet) size() int   { return configSetSizeMin + len(c.Name) + len(c.Values) + 8 }
func (c *ConfigSet) key() string { return string(rune(c.Scope)) + c.Name }

// ConfigTable holds the sets that are not empty.
type ConfigTable struct {
	sets  cow.Map[string, *ConfigSet]
	owned cow.Map[uint64, int] // the number of sets by owner
}

// Configs returns the configs of groups and nodes.
func (v *View) Configs() *ConfigTable { return &v.s.configs }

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

// Share returns how many sets a user has created, and how many it may have.
func (ct *ConfigTable) Share(who schema.Actor) (owned, limit int) {
	owned, _ = cow.Get(ct.owned, who.Born)
	return owned, max(ConfigSetsMax-(ct.Len()-owned)+1, 0) / 2
}

// TopicDefaults returns the defaults of the cluster for the configs of topics.
func (ct *ConfigTable) TopicDefaults() schema.TopicConfigs {
	return portableConfigs(ct.Of(ConfigsOfNode, ""))
}

// portableConfigs leaves out the configs that concern the nodes of one cluster, and neither its topics nor its groups.
func portableConfigs(all schema.TopicConfigs) schema.TopicConfigs {
	others := map[string]string{}
	for name, value := range all.All {
		if name != ConfigLeaderThrottle && name != ConfigFollowerThrottle && !IsNodeDefault(name) {
			others[name] = value
		}
	}
	return schema.NewTopicConfigs(others)
}

// Throttle returns the lowest throttle of any node, or galgo.Never. That of a removed node no longer counts.
func (v *View) Throttle() uint64 {
	rate, ofAll := galgo.Never, v.s.configs.Of(ConfigsOfNode, "")
	for n := range v.Nodes() {
		values := v.s.configs.Of(ConfigsOfNode, strconv.Itoa(int(n.ID))) + ofAll // The first line of a name counts.
		rate = min(rate, values.Scaled(ConfigLeaderThrottle, 1), values.Scaled(ConfigFollowerThrottle, 1))
	}
	return rate
}

// put keeps the owner of a set that exists.
func (ct *ConfigTable) put(c ConfigSet) {
	if old, ok := cow.Get(ct.sets, c.key()); ok {
		c.owner = old.owner
		cow.Delete(&ct.sets, c.key())
		ct.count(c.owner, -1)
	}
	if c.Values != "" {
		cow.Set(&ct.sets, c.key(), &c)
		ct.count(c.owner, 1)
	}
}

func (ct *ConfigTable) count(owner uint64, added int) {
	if n, _ := cow.Get(ct.owned, owner); n+added > 0 {
		cow.Set(&ct.owned, owner, n+added)
	} else {
		cow.Delete(&ct.owned, owner)
	}
}

// ConfigChange is the body of schema.OperationAlterConfigs. It fails with a retriable code if the configs have changed since
// the proposer read them.
//
//	size  field
//	   1  version  1
//	   n  set      from now on, as in the snapshot without the owner; its values may be empty
//	 4+n  from     the values as seen
type ConfigChange struct {
	ConfigSet
	From schema.TopicConfigs
}

func (c ConfigChange) Append(b []byte) []byte {
	return appendConfigValues(appendConfigSet(append(b, stored.BodyVersion), c.ConfigSet), c.From)
}

func decodeConfigChange(body []byte) (ConfigChange, error) {
	r := stored.NewReader("alter configs body", body)
	r.Version(stored.BodyVersion)
	c := ConfigChange{readConfigSet(r), readConfigValues(r)}
	return c, r.End()
}

// Check returns the *galgo.Error with which the state machine would refuse the change of a user, and the topics to which
// new defaults would not apply.
func (c *ConfigChange) Check(v *View, who schema.Actor) (exempt []*Topic, err error) {
	_, exempt, err = c.affectedTopics(&v.s, who)
	return exempt, err
}

// affectedTopics is Check, and also returns the topics whose options change, with the new ones.
func (c *ConfigChange) affectedTopics(s *state, who schema.Actor) (topics, exempt []*Topic, err error) {
	var from, to schema.TopicConfigs
	if c.Scope == ConfigsOfNode && c.Name == "" {
		from, to = portableConfigs(c.From), portableConfigs(c.Values)
	}
	switch owned, limit := s.configs.Share(who); {
	case !c.isAllowed(s, who.User, from != to):
		return nil, nil, galgo.Errorf(galgo.CodeUnauthorized, "the user needs the ACL AlterConfigs, or manage_servers and, for defaults of topics, manage_topics")
	case c.Scope == ConfigsOfGroup && c.From == "" && c.Values != "" && owned >= limit:
		return nil, nil, galgo.Errorf(galgo.CodeInvalidOptionValue,
			"the user has reached its limit of %d groups with configs, half of what others have left of %d; delete the configs of unused groups", limit, ConfigSetsMax)
	case from == to:
		return nil, nil, c.checkQueues(s, who)
	}
	cow.Each(s.catalog.topics, func(_ topicKey, old *Topic) bool {
		t := *old
		if t.Options, err = t.Options.FollowingDefaults(from, to, t.Partitions); err == nil {
			t.Options.Configs, err = t.Options.Configs.Succeeding(old.Options.Configs, s.timestamp)
		}
		switch {
		case err != nil, !old.Options.Configs.FollowsDefaults(), s.breaksProtection(old, &t.Options): // The topic keeps its values, or its owner could veto the defaults of all others.
			exempt, err = append(exempt, old), nil
		case t.Options == old.Options:
		case s.restore.has(old):
			err = galgo.Errorf(CodeRestoring, "topic %q is being restored; change the defaults afterwards", t.Name)
		default:
			topics = append(topics, &t)
		}
		return err == nil
	})
	return topics, exempt, err
}

// isAllowed asks more for a change of the defaults, because that can delete the messages of any topic.
func (c *ConfigChange) isAllowed(s *state, user uint32, defaults bool) bool {
	a, x := s.authorizer(), policy.ACLAlterConfigs.OnCluster()
	if c.Scope == ConfigsOfGroup {
		x = policy.ACLAlterConfigs.On(policy.ACLOnGroup, c.Name)
	}
	u, ok := cow.Get(s.users.records, user)
	return ok && a.Decide(u.Actor(), x, a.permitted(user, RuleManageServer, 0, 0) && (!defaults || a.AllowsEverywhere(u.Actor(), RuleManageTopic)))
}

func (s *state) alterConfigs(c call, change ConfigChange) (res result) {
	if s.configs.Of(change.Scope, change.Name) != change.From {
		return outdated()
	}
	u, ok := cow.Get(s.users.records, c.user)
	if !ok {
		return rejected(galgo.CodeUnauthorized)
	}
	topics, _, err := change.affectedTopics(s, u.Actor())
	if err = cmp.Or(s.level.Require(schema.Configs), err); err != nil {
		return rejected(codeOf(err))
	}
	change.owner = u.Born
	if change.changesExport() {
		s.handOverExports(change.Name, u.Actor())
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
//	 4+n    values  lines of name=value, 1 to 8192 bytes, and from level 7 those of keptDefaults
//	   8    owner   born of the user who has created the set; 0 after a restore
func (s *state) appendConfigs(b []byte) []byte {
	b = le.AppendUint32(b, uint32(s.configs.Len()))
	for c := range s.configs.All() {
		b = le.AppendUint64(appendConfigSet(b, *c), c.owner)
	}
	return b
}

func appendConfigSet(b []byte, c ConfigSet) []byte {
	return appendConfigValues(stored.AppendName(append(b, uint8(c.Scope)), c.Name), c.Values)
}

func appendConfigValues(b []byte, values schema.TopicConfigs) []byte {
	return append(le.AppendUint32(b, uint32(len(values))), values...)
}

func readConfigSet(r *stored.Reader) ConfigSet {
	c := ConfigSet{Scope: ConfigScope(r.Uint8()), Name: string(r.Bytes(uint64(r.Uint8()))), Values: readConfigValues(r)}
	if c.Scope != ConfigsOfNode && c.Scope != ConfigsOfGroup {
		r.Fail(stored.ErrCorrupt, "the configs of %q have the unknown scope %d", c.Name, c.Scope)
	}
	return c
}

func readConfigValues(r *stored.Reader) schema.TopicConfigs {
	return schema.TopicConfigs(r.Bytes(uint64(r.Count(schema.TopicConfigsMax+uint64(len(keptDefaults)), 1))))
}

func (s *state) decodeConfigs(r *stored.Reader) {
	before := ""
	for range r.Count(StateMax, configSetSizeMin) {
		c := readConfigSet(r)
		c.owner = r.Uint64()
		if c.key() <= before || c.Values == "" || !s.level.Has(schema.Configs) {
			r.Fail(stored.ErrCorrupt, "the configs of %q are empty, out of order, or below level %d", c.Name, schema.Level5)
			return
		}
		s.configs.put(c)
		before = c.key()
	}
}
