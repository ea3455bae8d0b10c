package metadata

import (
	"math/bits"
	"net/netip"
	"slices"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// authorizer decides what a user may do. Root may do everything. For others, the first of these decides:
//
//  1. An ACL denies the action.
//  2. An ACL allows it.
//  3. galgo's own rules allow it: a permission, or what needs none, such as the first use of a name. They do not apply to
//     a user without permissions while ACLs are enforced.
type authorizer struct {
	s      *state
	origin *RequestOrigin
}

// RequestOrigin is where requests come from.
type RequestOrigin struct {
	// Host is the client's address, without a zone and not mapped to IPv6. It is zero if that is unknown.
	Host netip.Addr
	// Tolerated, if set, is called for an action that is allowed only because ACLs are not enforced.
	Tolerated func(*User, policy.Action)

	hostChecked bool // the node of the client decides about ACLs for a host
	outsideLog  bool // the decision is not part of an op, whose effect depends on the level
}

func (s *state) authorizer() authorizer { return authorizer{s, &s.origin} }

var anyHostInLog, anyHost = RequestOrigin{hostChecked: true}, RequestOrigin{hostChecked: true, outsideLog: true}

// atAnyHost is for questions about a user whose host is not known here. It reports nothing as tolerated.
func (a authorizer) atAnyHost() authorizer {
	if a.origin.outsideLog {
		return authorizer{a.s, &anyHost}
	}
	return authorizer{a.s, &anyHostInLog}
}

// Unreported decides like the view, but reports nothing as tolerated.
func (v *View) Unreported() authorizer {
	a := v.authorizer
	if a.origin.Tolerated != nil {
		a.origin = new(*a.origin)
		a.origin.Tolerated = nil
	}
	return a
}

// keepsOldRules reports whether the decision is part of an op from below Level5, which must replay with its old effect.
func (a authorizer) keepsOldRules() bool {
	return !a.s.level.Has(schema.EnforcedACLs) && !a.origin.outsideLog
}

// acls returns the ACLs of a user, and those of all users.
func (a authorizer) acls(user uint32) (lists [2]policy.ACLList) {
	if a.s.principals.CountACLs() == 0 || user == RootUser {
		return lists
	}
	if u, ok := cow.Get(a.s.users.records, user); ok {
		return [2]policy.ACLList{a.s.principals.Principal(u.Name).ACLs, a.s.principals.Principal(policy.Wildcard).ACLs}
	}
	return lists
}

// applies reports whether an ACL counts for a request. An unknown host gets the fewest rights.
func (a authorizer) applies(acl policy.ACL) bool {
	switch {
	case acl.Host == "":
		return true
	case a.origin.hostChecked:
		return !acl.Deny
	case !a.origin.Host.IsValid():
		return acl.Deny
	}
	return a.s.principals.NetworkOf(acl).Contains(a.origin.Host)
}

// match returns what the ACLs of a user say about a resource. No operation is in both sets.
func (a authorizer) match(user uint32, resource policy.ACLResource, name string) (allowed, denied policy.ACLOperations) {
	if a.s.principals.CountACLs() == 0 {
		return 0, 0
	}
	for _, list := range a.acls(user) {
		a.s.eachApplying(list, resource, name, func(acl policy.ACL) {
			switch {
			case !a.applies(acl):
			case acl.Deny:
				denied |= acl.Operations()
			default:
				allowed |= acl.Operations()
			}
		})
	}
	return allowed &^ denied, denied
}

func (a authorizer) grants(user uint32, x policy.Action) bool {
	allowed, _ := a.match(user, x.Resource, x.Name)
	return allowed&(1<<x.Operation) != 0
}

func (a authorizer) denies(user uint32, x policy.Action) bool {
	_, denied := a.match(user, x.Resource, x.Name)
	return denied&(1<<x.Operation) != 0
}

func (a authorizer) hasPermissions(user uint32) bool {
	u, ok := cow.Get(a.s.users.records, user)
	return user == RootUser || ok && !permitsNothing(u.Permissions)
}

// tolerates decides an action that only an ACL, which the user lacks, allows once ACLs are enforced.
func (a authorizer) tolerates(user uint32, x policy.Action) bool {
	u, ok := cow.Get(a.s.users.records, user)
	if !ok || a.s.principals.ACLsEnforced() {
		return false
	}
	if a.origin.Tolerated != nil {
		a.origin.Tolerated(u, x)
	}
	return true
}

// decide takes the three steps. ownRules reports whether galgo's own rules allow the action.
func (a authorizer) decide(user uint32, x policy.Action, ownRules func() bool) bool {
	if allowed, denied := a.match(user, x.Resource, x.Name); (allowed|denied)&(1<<x.Operation) != 0 {
		return allowed&(1<<x.Operation) != 0
	}
	return ownRules() && (a.hasPermissions(user) || a.tolerates(user, x))
}

// Decide reports whether a user may take an action. ownRules is the verdict without an ACL on it.
func (a authorizer) Decide(who schema.Actor, x policy.Action, ownRules bool) bool {
	return a.s.users.exists(who) && a.decide(who.User, x, func() bool { return ownRules })
}

// Forbids reports whether ACLs refuse an action, whatever galgo's own rules say. Unlike Decide it reports nothing as tolerated,
// so it suits a request that may still fail.
func (a authorizer) Forbids(who schema.Actor, x policy.Action) bool {
	return !a.s.users.exists(who) || a.Denies(who, x) || a.IsConfined(who) && !a.Grants(who, x)
}

// Grants reports whether an ACL allows an action, and none denies it.
func (a authorizer) Grants(who schema.Actor, x policy.Action) bool {
	return a.s.users.exists(who) && a.grants(who.User, x)
}

// Denies reports whether an ACL denies an action.
func (a authorizer) Denies(who schema.Actor, x policy.Action) bool { return a.denies(who.User, x) }

// IsConfined reports whether a user may do nothing but what its ACLs allow.
func (a authorizer) IsConfined(who schema.Actor) bool {
	return !a.hasPermissions(who.User) && a.s.principals.ACLsEnforced()
}

const (
	describing = 1<<policy.ACLDescribe | 1<<policy.ACLDescribeConfigs
	managing   = describing | 1<<policy.ACLAll | 1<<policy.ACLRead | 1<<policy.ACLWrite | 1<<policy.ACLDelete | 1<<policy.ACLAlter | 1<<policy.ACLAlterConfigs
)

// ruleACLs says how ACLs bear on each rule. They have no effect on the other rules.
var ruleACLs = [ruleEnd]struct {
	resource   policy.ACLResource
	operations policy.ACLOperations // all of them pass the rule, and the denial of one fails it
	tolerated  policy.ACLOperations // one of them passes it while ACLs are not enforced
	onlyDeny   bool                 // the rule allows more than the operations
}{
	RuleServerInfo:      {policy.ACLOnCluster, describing, describing, false},
	RuleDescribeCluster: {policy.ACLOnCluster, 1 << policy.ACLDescribe, describing, false},
	RuleDiagnostics:     {policy.ACLOnCluster, 1 << policy.ACLAlter, 0, false},
	RuleReadUsers:       {policy.ACLOnCluster, 1 << policy.ACLDescribe, 0, false},
	RuleManageUsers:     {policy.ACLOnCluster, 1 << policy.ACLAlter, 0, false},
	RuleManageServer:    {policy.ACLOnCluster, 1 << policy.ACLAlter, 0, false},
	RuleReadQuotas:      {policy.ACLOnCluster, 1 << policy.ACLDescribeConfigs, 0, false},
	RuleManageQuotas:    {policy.ACLOnCluster, 1 << policy.ACLAlterConfigs, 0, false},
	RuleCreateStream:    {policy.ACLOnCluster, 1 << policy.ACLCreate, 0, true},

	RuleGetTopic:        {policy.ACLOnTopic, 1 << policy.ACLDescribe, 0, true},
	RuleManageTopic:     {policy.ACLOnTopic, managing, 0, false},
	RulePoll:            {policy.ACLOnTopic, 1 << policy.ACLRead, 0, false},
	RuleSend:            {policy.ACLOnTopic, 1 << policy.ACLWrite, 0, false},
	RuleDescribeTopic:   {policy.ACLOnTopic, 1 << policy.ACLDescribe, 0, false},
	RuleDescribeConfigs: {policy.ACLOnTopic, 1 << policy.ACLDescribeConfigs, 0, false},
	RuleConfigureTopic:  {policy.ACLOnTopic, 1 << policy.ACLAlterConfigs, 0, false},
	RuleAddPartitions:   {policy.ACLOnTopic, 1 << policy.ACLAlter, 0, false},
	RuleDeleteTopic:     {policy.ACLOnTopic, 1 << policy.ACLDelete, 0, false},
}

// permitted reports whether the permissions of a user pass a rule, whatever its ACLs say.
func (a authorizer) permitted(user uint32, rule Rule, stream, topic uint32) bool {
	if user == RootUser {
		return true
	}
	u, ok := cow.Get(a.s.users.records, user)
	return ok && permits(u.Permissions, rule.broadened(), stream, topic)
}

// allows reports whether the user passes the rule. Root passes every rule, a user that does not exist passes none.
func (a authorizer) allows(user uint32, rule Rule, stream, topic uint32) bool {
	permitted := a.permitted(user, rule, stream, topic)
	if permitted && !a.s.principals.HasDenials() {
		return true
	}
	if lists := a.acls(user); len(lists[0])+len(lists[1]) == 0 {
		return permitted
	}
	permitted = permitted || a.passesOnStream(user, rule, stream)
	switch ruleACLs[rule].resource {
	case policy.ACLOnCluster:
		return a.passes(user, rule, policy.ACLCluster, permitted)
	case policy.ACLOnTopic:
		if t, exists := cow.Get(a.s.catalog.topics, keyOfTopic(stream, topic)); exists && topic != anyTopic {
			return a.passes(user, rule, a.nameOf(t), permitted)
		}
	}
	return permitted
}

// passes is allows for the name of a resource.
func (a authorizer) passes(user uint32, rule Rule, name string, permitted bool) bool {
	row := &ruleACLs[rule]
	allowed, denied := a.match(user, row.resource, name)
	switch lacking := row.operations &^ allowed; {
	case denied&row.operations != 0:
		return false
	case rule == RuleDiagnostics && denied&describing != 0: // A snapshot has all that these operations show.
		return false
	case permitted || row.onlyDeny || row.operations == 0:
		return permitted
	default:
		return lacking == 0 || allowed&row.tolerated != 0 && a.tolerates(user, policy.ACLOperation(bits.TrailingZeros16(uint16(lacking))).On(row.resource, name))
	}
}

func (a authorizer) nameOf(t *Topic) string {
	owner, _ := cow.Get(a.s.catalog.streams, t.Stream)
	return topicname.Of(owner.Name, t.Name, topicname.NewID(t.CreatedAt, t.Stream, t.ID))
}

// hasTopicACL reports whether an ACL of the user allows one of the operations on some topic, and is wanted.
func (a authorizer) hasTopicACL(user uint32, operations policy.ACLOperations, wanted func(policy.ACL) bool) bool {
	return a.hasACL(user, policy.ACLOnTopic, operations, wanted)
}

func (a authorizer) hasACL(user uint32, resource policy.ACLResource, operations policy.ACLOperations, wanted func(policy.ACL) bool) bool {
	matches := func(acl policy.ACL) bool {
		if acl.Resource != resource || acl.Deny || acl.Operations()&operations == 0 || !wanted(acl) {
			return false
		}
		if acl.Prefixed { // Only a denial of the whole prefix matches this name.
			acl.Name += anyName
		}
		allowed, _ := a.match(user, resource, acl.Name)
		return allowed&operations != 0
	}
	lists := a.acls(user)
	return slices.ContainsFunc(lists[0], matches) || slices.ContainsFunc(lists[1], matches)
}

// Allows reports whether the user exists, is active and passes the rule. stream and topic are
// ignored unless the rule applies to a stream or topic. Root passes every rule.
func (a authorizer) Allows(who schema.Actor, rule Rule, stream, topic uint32) bool {
	return a.s.users.exists(who) && a.allows(who.User, rule, stream, topic)
}

// AllowsForwarded is Allows for a request that another node has checked with the address of its client.
func (a authorizer) AllowsForwarded(who schema.Actor, rule Rule, stream, topic uint32) bool {
	if a = a.atAnyHost(); rule == RuleDescribeTopic {
		rule = a.OffsetsRule(who, stream, topic)
	}
	return a.Allows(who, rule, stream, topic)
}

// WouldAllow reports whether the user would pass a rule on a topic that is created with these names.
func (a authorizer) WouldAllow(who schema.Actor, rule Rule, stream, topic string) bool {
	owner, exists := a.s.catalog.Stream(galgo.NamedID(stream))
	permitted := exists && a.permitted(who.User, rule, owner.ID, anyTopic) || a.AllowsEverywhere(who, rule)
	return a.s.users.exists(who) && a.passes(who.User, rule, topicname.Join(stream, topic), permitted)
}

// AllowsEverywhere reports whether the user's permissions pass a rule on every topic, also on future ones. It ignores ACLs.
func (a authorizer) AllowsEverywhere(who schema.Actor, rule Rule) bool {
	u, ok := cow.Get(a.s.users.records, who.User)
	return ok && (u.ID == RootUser || u.Born == who.Born) && u.passesEverywhere(rule)
}

func (u *User) passesEverywhere(rule Rule) bool {
	return u.Active && (u.ID == RootUser || u.Permissions != nil && permitsGlobally(&u.Permissions.Global, rule.broadened()))
}

// AllowsSomewhere reports whether the user passes RulePoll or RuleSend on any topic, which need not exist.
func (a authorizer) AllowsSomewhere(who schema.Actor, rule Rule) bool {
	permitted := a.s.permittedSomewhere(who.User, rule, func(stream, topic uint32) bool { return a.allows(who.User, rule, stream, topic) })
	return a.s.users.exists(who) && (a.passes(who.User, rule, policy.Wildcard, permitted) || a.hasTopicACL(who.User, ruleACLs[rule].operations, func(policy.ACL) bool { return true }))
}

// permittedSomewhere reports whether the permissions of a user pass RulePoll or RuleSend globally, in a stream, or in a topic that counts.
func (s *state) permittedSomewhere(user uint32, rule Rule, counts func(stream, topic uint32) bool) bool {
	u, ok := cow.Get(s.users.records, user)
	inStream := func(in galgo.StreamPermissions) bool {
		return permitsInStream(&in, rule) ||
			slices.ContainsFunc(in.Topics, func(t galgo.TopicPermissions) bool { return permitsInTopic(t, rule) && counts(in.StreamID, t.TopicID) })
	}
	return user == RootUser || ok && u.Permissions != nil && (permitsGlobally(&u.Permissions.Global, rule) || slices.ContainsFunc(u.Permissions.Streams, inStream))
}

// MayReadAudit reports whether a user may read the audit log, which names every user and topic. Kafka gives Read on the
// cluster no meaning of its own, so that ACL admits a user who may see all of those anyway, and is denied nothing.
func (a authorizer) MayReadAudit(who schema.Actor) bool {
	lists := a.acls(who.User)
	hides := func(acl policy.ACL) bool { return acl.Deny && a.applies(acl) }
	return a.Allows(who, RuleManageServer, 0, 0) ||
		a.Grants(who, policy.ACLRead.OnCluster()) && a.Allows(who, RuleServerInfo, 0, 0) &&
			a.Grants(who, policy.ACLDescribe.On(policy.ACLOnTopic, anyName)) && a.Grants(who, policy.ACLDescribe.On(policy.ACLOnGroup, anyName)) &&
			!slices.ContainsFunc(lists[0], hides) && !slices.ContainsFunc(lists[1], hides)
}

// OffsetsRule returns the rule under which a user may query the start and end offsets of a topic's
// partitions. Permission to poll, send to or describe the topic is enough.
func (a authorizer) OffsetsRule(who schema.Actor, stream, topic uint32) Rule {
	for _, rule := range [...]Rule{RuleSend, RuleDescribeTopic} {
		if a.Allows(who, rule, stream, topic) {
			return rule
		}
	}
	return RulePoll
}
