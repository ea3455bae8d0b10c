package metadata

import (
	"maps"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// The operations on a consumer group are ACLRead to join, commit and seek, ACLDescribe and ACLDelete. galgo's own rules are in
// group_owner.go, and for seeking and deleting in group_control.go.

// AllowsGroup reports whether a user may take an operation on the group of a name in one topic, which need not exist.
func (a authorizer) AllowsGroup(who schema.Actor, op policy.ACLOperation, t *Topic, name string) bool {
	return a.s.users.exists(who) && a.allowsGroup(who.User, op, t, name)
}

// MayDescribeGroup reports whether a user may see a group, its members and its offsets.
func (a authorizer) MayDescribeGroup(who schema.Actor, g *ConsumerGroup) bool {
	return a.AllowsGroup(who, policy.ACLDescribe, a.s.catalog.TopicOfGroup(g), g.Name)
}

func (a authorizer) allowsGroup(user uint32, op policy.ACLOperation, t *Topic, name string) bool {
	ownRules := func() bool {
		if g, ok := a.s.groups.ConsumerGroup(t, galgo.NamedID(name)); ok {
			return a.mayOnGroup(user, op, g)
		}
		return a.mayNameGroup(user, t.Stream, t.ID, name)
	}
	if a.keepsOldRules() {
		return ownRules()
	}
	onTopic := op == policy.ACLDelete || a.allows(user, RulePoll, t.Stream, t.ID) || op == policy.ACLDescribe && a.allows(user, RuleDescribeTopic, t.Stream, t.ID)
	return onTopic && a.decide(user, op.On(policy.ACLOnGroup, name), ownRules)
}

// groupFor finds the consumer group of a request, and checks an operation on it. A user who may not take it does not learn
// whether the group exists.
func (a authorizer) groupFor(user uint32, op policy.ACLOperation, req schema.GroupRequest) (*Topic, *ConsumerGroup, galgo.Code) {
	t, code := a.s.catalog.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK {
		return nil, nil, code
	}
	switch g, ok := a.s.groups.ConsumerGroup(t, req.Group); {
	case ok && a.allowsGroup(user, op, t, g.Name):
		return t, g, galgo.CodeOK
	case !ok && a.allowsGroup(user, op, t, req.Group.Name):
		return nil, nil, galgo.CodeConsumerGroupIDNotFound
	}
	return nil, nil, galgo.CodeUnauthorized
}

// ReportTolerated reports what a request to join or delete groups needs only because ACLs are not enforced. The state machine
// decides about the request, and reports nothing.
func (a authorizer) ReportTolerated(r *Request) {
	for _, p := range schema.PartsOf(r.Operation, r.Body) {
		op := policy.ACLRead
		if p.Operation == schema.OperationDeleteConsumerGroup {
			op = policy.ACLDelete
		} else if p.Operation != schema.OperationJoinConsumerGroup {
			continue
		}
		req, err := schema.DecodeGroupRequest(p.Body)
		if err == nil {
			a.groupFor(r.User, op, req)
		}
	}
}

// LostGroups returns the groups of which a client is a member, and which its user may no longer read.
func (a authorizer) LostGroups(user uint32, client galgo.ClientID) []*ConsumerGroup {
	return slices.DeleteFunc(slices.Collect(a.s.groups.Memberships(client)), func(g *ConsumerGroup) bool {
		return a.allowsGroup(user, policy.ACLRead, a.s.catalog.TopicOfGroup(g), g.Name)
	})
}

// endLostMemberships follows a change of the rights of a user, or of all for Wildcard. A member that may not read would hold
// its partitions. After a denial for its host, the member's node ends its session instead.
func (s *state) endLostMemberships(name string) {
	user, exists := cow.Get(s.users.names, name)
	if !s.level.Has(schema.EnforcedACLs) || !exists && name != policy.Wildcard {
		return
	}
	gone := map[groupKey][]galgo.ClientID{}
	cow.Each(s.clients.records, func(_ uint32, c *Client) bool {
		if name == policy.Wildcard || c.User == user {
			for _, g := range s.authorizer().atAnyHost().LostGroups(c.User, c.ID) {
				gone[g.key()] = append(gone[g.key()], c.ID)
			}
		}
		return true
	})
	for _, key := range slices.Sorted(maps.Keys(gone)) {
		g, _ := cow.Get(s.groups.records, key)
		s.groups.leave(g, s.catalog.TopicOfGroup(g).Partitions, gone[key]...)
	}
}

// AllowsCoordinatedGroup reports whether a user may take an operation on a group as a whole, through its coordinator.
func (a authorizer) AllowsCoordinatedGroup(who schema.Actor, op policy.ACLOperation, name string) bool {
	return a.mayUseAllGroups(who) || a.s.users.exists(who) && a.decide(who.User, op.On(policy.ACLOnGroup, name), func() bool {
		return a.mayCallCoordinator(who, name) && (op != policy.ACLDescribe || a.mayUseAny(who, a.s.groups.Subscriptions(name)))
	})
}

// AllowsCoordinatedGroupIn is AllowsCoordinatedGroup for the part of the group in a topic, which a client creates by using it.
// The caller checks the right on the topic.
func (a authorizer) AllowsCoordinatedGroupIn(who schema.Actor, op policy.ACLOperation, t *Topic, name string) bool {
	return op != policy.ACLDelete && a.mayUseAllGroups(who) || a.s.users.exists(who) && a.decide(who.User, op.On(policy.ACLOnGroup, name), func() bool {
		g, exists := a.s.groups.ConsumerGroup(t, galgo.NamedID(name))
		switch {
		case !exists:
			return !a.isGroupReservedForOthers(who, name)
		case op == policy.ACLDelete:
			return a.controlsGroup(who.User, g)
		}
		return a.mayUseThroughCoordinator(who, g)
	})
}

// MayStoreOffset reports whether a user who may poll a topic may write the offset of a consumer in it. g is nil for a single
// consumer, whose name or number counts as that of a group, as it would in Kafka.
func (a authorizer) MayStoreOffset(who schema.Actor, t *Topic, c galgo.Consumer, g *ConsumerGroup) bool {
	owner, owned := a.s.ownerOfConsumer(t, c)
	ofOther := owned && owner != who.User
	if a.s.principals.CountACLs() == 0 && !ofOther {
		return true
	}
	x := policy.ACLRead.On(policy.ACLOnGroup, consumerName(c, g))
	if g != nil { // Only members write the offsets of a group.
		return a.decide(who.User, x, func() bool { return a.mayUseGroup(who.User, g) })
	}
	if c.ID.Kind == galgo.IdentifierNumeric && c.ID.ID <= SharedConsumerMax { // One user's ACL must not take these from all others.
		return a.decide(who.User, x, func() bool { return true })
	}
	overrides := func(x policy.Action) bool {
		return a.allows(who.User, RuleManageTopic, t.Stream, t.ID) || a.tolerates(who.User, x)
	}
	for name := range a.s.namesOfKey(c) {
		same := policy.ACLRead.On(policy.ACLOnGroup, name)
		if a.denies(who.User, same) || a.s.principals.IsReserved(policy.ACLOnGroup, name) && !a.grants(who.User, same) && !overrides(same) {
			return false
		}
	}
	return a.decide(who.User, x, func() bool { return !ofOther && !a.s.principals.IsReserved(policy.ACLOnGroup, x.Name) || overrides(x) })
}

// namesOfKey returns the groups of literal ACLs whose names have the offset of a consumer, because partitions store only a hash.
func (s *state) namesOfKey(c galgo.Consumer) (names map[string]int) {
	if key, _ := c.OffsetKey(); c.Kind != galgo.ConsumerGroup {
		names = s.principals.GroupsWithKey(key)
	}
	return names
}

// MayReadOffset reports whether a user may read the stored offset of a consumer. g is as for MayStoreOffset.
func (a authorizer) MayReadOffset(who schema.Actor, t *Topic, c galgo.Consumer, g *ConsumerGroup) bool {
	for name := range a.s.namesOfKey(c) {
		if a.denies(who.User, policy.ACLDescribe.On(policy.ACLOnGroup, name)) {
			return false
		}
	}
	polls := a.Allows(who, RulePoll, t.Stream, t.ID)
	return (polls || a.Allows(who, RuleDescribeTopic, t.Stream, t.ID)) && a.Decide(who, policy.ACLDescribe.On(policy.ACLOnGroup, consumerName(c, g)), polls)
}

func consumerName(c galgo.Consumer, g *ConsumerGroup) string {
	if g != nil {
		return g.Name
	}
	return c.ID.String()
}
