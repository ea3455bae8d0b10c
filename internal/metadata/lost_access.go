package metadata

import (
	"fmt"
	"iter"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// The raise to Level7 enforces ACLs. This file derives from the stored users, ACLs and owners what that takes from whom: each
// case stands for a place where the authorizer tolerates an action. It must name every user for whom a request could be
// refused afterwards that is allowed now.

// lostNamesMax limits the groups, transactional ids and topics that are named for one user and one cause.
const lostNamesMax = 5

// LostAccess is what one user may do only while ACLs are not enforced.
type LostAccess struct {
	User   string
	Access []string // in words, each to follow "loses"
}

// RaiseMayCostAccess reports whether anybody could lose access by the raise to Level7. It holds at every level.
func (v *View) RaiseMayCostAccess() bool {
	for range v.LostAccess() {
		return true
	}
	return false
}

// LostAccess yields the users who lose something by the raise, by id, and then the names that become users.
func (v *View) LostAccess() iter.Seq[LostAccess] {
	return func(yield func(LostAccess) bool) {
		if v.s.level.Has(schema.UniformRules) {
			return
		}
		f := newLossFinder(&v.s)
		for u := range v.Users() {
			lost := f.withLastPermissions(u)
			if !v.ACLsEnforced() {
				lost = append(lost, f.lossesOf(u)...)
			}
			if len(lost) > 0 && !yield(LostAccess{u.Name, lost}) {
				return
			}
		}
		const anonymous = "the rights of kafka.anonymous_user, if a client with this name in its certificate has them now: it becomes a user with only its ACLs"
		for p := range v.Principals() {
			if !v.ACLsEnforced() && p.Name != policy.Wildcard && v.s.isAdmittedByACLs(p.Name) && !yield(LostAccess{p.Name, []string{anonymous}}) {
				return
			}
		}
	}
}

// lossFinder does not know the hosts of clients. So it takes a right for present if the user has it from any host, and
// for safe only if it has it from all.
type lossFinder struct {
	s                 *state
	anyHost, allHosts authorizer
	owned             map[schema.Actor][]policy.Action // the uses of groups and transactional ids, by owner
	reservations      []string                         // a name for each ACL that gives groups to a user
}

func newLossFinder(s *state) *lossFinder {
	f := &lossFinder{s: s, anyHost: authorizer{s, &anyHost}, allHosts: authorizer{s, &RequestOrigin{outsideLog: true}}, owned: map[schema.Actor][]policy.Action{}}
	for owner, use := range s.ownedNames() {
		f.owned[owner] = append(f.owned[owner], use)
	}
	for p := range s.principals.Principals() {
		for _, acl := range p.ACLs {
			if acl.Resource == policy.ACLOnGroup && acl.AllowsUseOfName() && !acl.IsForAllNames() {
				f.reservations = append(f.reservations, widestName(acl))
			}
		}
	}
	return f
}

// anyName is no valid name, so only an ACL for all names matches it, and after a prefix only one for that whole prefix.
const anyName = "\xff"

// widestName returns a name that another ACL matches only if it matches all names of this one.
func widestName(acl policy.ACL) string {
	switch {
	case acl.IsForAllNames():
		return anyName
	case acl.Prefixed:
		return acl.Name + anyName
	}
	return acl.Name
}

// fromAllHosts returns what the ACLs of a user allow and deny wherever its client is.
func (f *lossFinder) fromAllHosts(u *User, resource policy.ACLResource, name string) (allowed, denied policy.ACLOperations) {
	for _, list := range f.anyHost.acls(u.ID) {
		f.s.eachApplying(list, resource, name, func(acl policy.ACL) {
			switch {
			case acl.Host != "":
			case acl.Deny:
				denied |= acl.Operations()
			default:
				allowed |= acl.Operations()
			}
		})
	}
	return allowed, denied
}

// isOpen reports whether ACLs leave an action to galgo's own rules.
func (f *lossFinder) isOpen(u *User, x policy.Action) bool {
	allowed, denied := f.fromAllHosts(u, x.Resource, x.Name)
	return (allowed|denied)&(1<<x.Operation) == 0
}

func (f *lossFinder) lossesOf(u *User) []string {
	switch {
	case u.ID == RootUser || !u.Active:
		return nil
	case f.anyHost.hasPermissions(u.ID):
		return slices.Concat(f.singleConsumers(u), f.serverReads(u))
	}
	return slices.Concat(f.ownedNames(u), f.serverReads(u), f.freeNames(u), f.withTopicACLs(u))
}

// withLastPermissions returns what a user with ACLs loses if the raise removes all its permissions, because they are on
// streams and topics that do not exist.
func (f *lossFinder) withLastPermissions(u *User) []string {
	lists := f.anyHost.acls(u.ID)
	if !u.Active || len(lists[0])+len(lists[1]) == 0 || permitsNothing(u.Permissions) {
		return nil
	}
	if !permitsNothing(&galgo.Permissions{Global: u.Permissions.Global, Streams: f.s.catalog.withoutDangling(u.Permissions)}) {
		return nil
	}
	return []string{"the groups and transactional ids on which it has no ACL, because all its permissions are on streams and topics that do not exist"}
}

// ownedNames returns the groups and transactional ids that a user without permissions has only as their first user.
func (f *lossFinder) ownedNames(u *User) (lost []string) {
	for _, use := range f.owned[u.Actor()] {
		text := fmt.Sprintf("%v, which it has used", use.ACL())
		if len(lost) < lostNamesMax && !slices.Contains(lost, text) && f.isOpen(u, use) && f.anyHost.May(u.Actor(), use) {
			lost = append(lost, text)
		}
	}
	return lost
}

// freeNames returns what a user without permissions may do with groups and transactional ids on which it has no ACL.
func (f *lossFinder) freeNames(u *User) (lost []string) {
	who := u.Actor()
	polls, sends, sees := f.anyHost.AllowsSomewhere(who, RulePoll), f.anyHost.AllowsSomewhere(who, RuleSend), f.anyHost.seesServer(who)
	add := func(has bool, resource policy.ACLResource, ops ...policy.ACLOperation) {
		ops = slices.DeleteFunc(ops, func(op policy.ACLOperation) bool { return !has || !f.isOpen(u, op.On(resource, anyName)) })
		if len(ops) > 0 {
			lost = append(lost, fmt.Sprintf("%s on each %v where no ACL allows it that", listOperations(ops), resource))
		}
	}
	add(polls, policy.ACLOnGroup, policy.ACLRead, policy.ACLDescribe, policy.ACLDelete, policy.ACLAlterConfigs)
	add(sees, policy.ACLOnGroup, policy.ACLDescribeConfigs)
	add(polls || sends, policy.ACLOnTransactionalID, policy.ACLWrite, policy.ACLDescribe)
	add(sees && !polls && !sends, policy.ACLOnTransactionalID, policy.ACLDescribe)
	return lost
}

func listOperations(ops []policy.ACLOperation) string {
	text := ops[0].String()
	for i, op := range ops[1:] {
		if i == len(ops)-2 {
			return text + " and " + op.String()
		}
		text += ", " + op.String()
	}
	return text
}

// withTopicACLs returns what ACLs on topics let a user without permissions do beyond their operations.
func (f *lossFinder) withTopicACLs(u *User) (lost []string) {
	add := func(has bool, x policy.Action, purpose string) {
		if has && f.isOpen(u, x) {
			lost = append(lost, fmt.Sprintf("%v, to %s", x.ACL(), purpose))
		}
	}
	hasACL := func(operations policy.ACLOperations) bool {
		return f.anyHost.hasTopicACL(u.ID, operations, func(policy.ACL) bool { return true })
	}
	add(hasACL(managing), policy.ACLDescribe.OnCluster(), "list reassignments")
	add(hasACL(1<<policy.ACLAll), policy.ACLAlter.OnCluster(), "reassign partitions and elect leaders")
	add(hasACL(1<<policy.ACLRead), policy.ACLRead.On(policy.ACLOnTopic, OffsetsTopic), "read the offsets of groups from it")
	isUndescribed := func(acl policy.ACL) bool {
		return f.isOpen(u, policy.ACLDescribe.On(policy.ACLOnTopic, widestName(acl)))
	}
	if f.anyHost.hasTopicACL(u.ID, 1<<policy.ACLDescribeConfigs, isUndescribed) {
		lost = append(lost, "Describe on the topics where it has ACLs only for configs")
	}
	return lost
}

// serverReads returns what a user has only because either Describe or DescribeConfigs on the cluster stands for read_servers.
func (f *lossFinder) serverReads(u *User) (lost []string) {
	present, _ := f.anyHost.match(u.ID, policy.ACLOnCluster, policy.ACLCluster)
	safe, denied := f.fromAllHosts(u, policy.ACLOnCluster, policy.ACLCluster)
	if present&describing == 0 {
		return nil
	}
	lacks := func(rule Rule) bool {
		needed := ruleACLs[rule].operations
		return !f.anyHost.permitted(u.ID, rule, 0, 0) && denied&needed == 0 && needed&^safe != 0
	}
	if lacks(RuleServerInfo) || lacks(RuleDescribeCluster) {
		lost = append(lost, "the reads of the server's state, which need both Describe and DescribeConfigs on the cluster")
	}
	return lost
}

// singleConsumers returns the topics in which a user with permissions could be using the single consumer of another.
// Only a user who manages the topic, or has an ACL on the name, may go on with that.
func (f *lossFinder) singleConsumers(u *User) (lost []string) {
	isOpen := func(name string) bool { return f.isOpen(u, policy.ACLRead.On(policy.ACLOnGroup, name)) }
	if u.passesEverywhere(RuleManageTopic) && !f.s.principals.HasDenials() || !isOpen(anyName) {
		return nil
	}
	reserved := slices.ContainsFunc(f.reservations, isOpen)
	for t := range f.topicsInReach(u) {
		if !f.anyHost.allows(u.ID, RulePoll, t.Stream, t.ID) || f.allHosts.allows(u.ID, RuleManageTopic, t.Stream, t.ID) {
			continue
		}
		// The offsets that an old topic had before Level5, or got from a restore, have no recorded owner.
		if reserved || t.hasOldRules || f.hasOtherOwner(u, t) {
			lost = append(lost, fmt.Sprintf("the single consumers that it shares with other users in topic %q, unless it gets the role consumer with their names as groups", f.anyHost.nameOf(t)))
		}
		if len(lost) == lostNamesMax {
			break
		}
	}
	return lost
}

// topicsInReach yields at least the topics that a user with permissions may poll.
func (f *lossFinder) topicsInReach(u *User) iter.Seq[*Topic] {
	lists := f.anyHost.acls(u.ID)
	if u.passesEverywhere(RulePoll) || len(lists[0])+len(lists[1]) > 0 {
		return cow.From(f.s.catalog.topics, 0)
	}
	return func(yield func(*Topic) bool) {
		for _, in := range u.Permissions.Streams {
			stream, exists := f.s.catalog.Stream(galgo.NumericID(in.StreamID))
			if !exists {
				continue
			}
			for t := range f.s.catalog.Topics(stream) {
				if !yield(t) {
					return
				}
			}
		}
	}
}

func (f *lossFinder) hasOtherOwner(u *User, t *Topic) (found bool) {
	from, to := t.key().groups()
	cow.Between(f.s.consumers.owners, from, to, func(_ groupKey, owner uint32) bool {
		found = owner != u.ID && f.anyHost.allows(owner, RulePoll, t.Stream, t.ID)
		return !found
	})
	return found
}
