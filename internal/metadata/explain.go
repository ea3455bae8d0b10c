package metadata

import (
	"fmt"
	"net/netip"
	"slices"

	"galgo"
	"galgo/internal/api/topicname"
)

// Operations returns those that requests need on a kind of resource.
func (r ACLResource) Operations() []ACLOperation {
	switch r {
	case ACLOnTopic:
		return []ACLOperation{ACLRead, ACLWrite, ACLCreate, ACLDelete, ACLAlter, ACLDescribe, ACLDescribeConfigs, ACLAlterConfigs}
	case ACLOnGroup:
		return []ACLOperation{ACLRead, ACLDelete, ACLDescribe, ACLDescribeConfigs, ACLAlterConfigs}
	case ACLOnCluster:
		return []ACLOperation{ACLCreate, ACLAlter, ACLDescribe, ACLClusterAction, ACLDescribeConfigs, ACLAlterConfigs, ACLIdempotentWrite}
	case ACLOnTransactionalID:
		return []ACLOperation{ACLWrite, ACLDescribe}
	}
	return nil
}

// May reports whether a user may take an action, by the checks of the requests that need it.
func (a authorizer) May(who Actor, x Action) bool {
	switch op := x.Operation; {
	case x.Resource == ACLOnTopic:
		return a.mayOnTopic(who, x)
	case x.Resource == ACLOnCluster:
		return a.Decide(who, x, a.hasOnCluster(who, op))
	case x.Resource == ACLOnGroup && (op == ACLRead || op == ACLDescribe || op == ACLDelete):
		return a.AllowsCoordinatedGroup(who, op, x.Name) && (a.grants(who.User, x) || a.mayUseAny(who, a.s.groups.Subscriptions(x.Name)))
	case x.Resource == ACLOnGroup && op == ACLDescribeConfigs:
		return a.Decide(who, x, a.seesServer(who))
	case x.Resource == ACLOnGroup && op == ACLAlterConfigs:
		return a.Decide(who, x, a.permitted(who.User, RuleManageServer, 0, 0))
	case x.Resource == ACLOnTransactionalID && op == ACLWrite:
		return a.MayUseTransactionalID(who, x.Name, true)
	case x.Resource == ACLOnTransactionalID && op == ACLDescribe:
		return a.MayDescribeTransactionalID(who, x.Name)
	}
	return a.Grants(who, x)
}

// hasOnCluster is galgo's own rule for an operation on the cluster.
func (a authorizer) hasOnCluster(who Actor, op ACLOperation) bool {
	switch op {
	case ACLDescribe, ACLDescribeConfigs:
		return a.seesServer(who)
	case ACLAlter, ACLAlterConfigs:
		return a.permitted(who.User, RuleManageUsers, 0, 0)
	case ACLCreate:
		return a.permitted(who.User, RuleCreateStream, 0, 0)
	}
	return op == ACLIdempotentWrite
}

func (a authorizer) mayOnTopic(who Actor, x Action) bool {
	stream, topic, _ := topicname.Split(x.Name)
	t, code := a.s.catalog.topic(galgo.NamedID(stream), galgo.NamedID(topic))
	if id, ok := topicname.IDIn(x.Name); ok {
		streamID, topicID := topicname.Numbers(id)
		t, code = a.s.catalog.topic(galgo.NumericID(streamID), galgo.NumericID(topicID))
	}
	passes := func(rule Rule) bool {
		if code == galgo.CodeOK {
			return a.Allows(who, rule, t.Stream, t.ID)
		}
		return a.WouldAllow(who, rule, stream, topic)
	}
	switch x.Operation {
	case ACLCreate:
		return a.MayCreateTopic(who, stream, topic)
	case ACLDescribe:
		return a.Decide(who, x, slices.ContainsFunc(AccessRules[:], passes))
	}
	return slices.ContainsFunc(AccessRules[:], func(rule Rule) bool { return ruleACLs[rule].operations == 1<<x.Operation && passes(rule) })
}

// Explanation says whether a user may take an action, and why.
type Explanation struct {
	Allowed bool
	// Tolerated means that the action is refused once ACLs are enforced.
	Tolerated bool
	Reason    string
	// Bindings are the user's ACLs that allow or deny the action, also those for other hosts.
	Bindings []Binding
}

// Explain is May with its reason. host may be zero.
func Explain(v *View, u *User, host netip.Addr, x Action) (e Explanation) {
	a := v.From(RequestOrigin{Host: host, Tolerated: func(*User, Action) { e.Tolerated = true }}).authorizer
	e.Allowed = u.ID == RootUser || a.May(u.Actor(), x)
	e.Tolerated = e.Tolerated && e.Allowed
	if x.Operation == ACLCreate && x.Resource == ACLOnTopic && a.grants(u.ID, ACLCreate.OnCluster()) {
		x = ACLCreate.OnCluster()
	}
	if x.Operation == ACLDelete && x.Resource == ACLOnTopic && u.Active && a.mayDeleteAnyTopic(u.ID) {
		e.Allowed, x = true, ACLDelete.OnCluster()
	}
	for i, name := range [...]string{u.Name, Wildcard} {
		a.acls(u.ID)[i].eachApplying(a.s, x.Resource, x.Name, func(acl ACL) {
			if acl.operations()&(1<<x.Operation) != 0 {
				e.Bindings = append(e.Bindings, Binding{Principal: PrincipalOf(name), ACL: acl})
			}
		})
	}
	e.Reason = e.reason(a, u, x)
	if !host.IsValid() && !e.Allowed && slices.ContainsFunc(e.Bindings, func(b Binding) bool { return b.Host != "" }) {
		e.Reason += "; the result depends on the host, so name one"
	}
	return e
}

func (e *Explanation) reason(a authorizer, u *User, x Action) string {
	deciding := slices.IndexFunc(e.Bindings, func(b Binding) bool { return b.Deny != e.Allowed && b.appliesTo(a.origin, &a.s.principals.index) })
	isName := x.Resource == ACLOnGroup || x.Resource == ACLOnTransactionalID
	switch {
	case u.ID == RootUser:
		return "the root user may do everything"
	case !u.Active:
		return "the user is inactive"
	case deciding >= 0:
		return fmt.Sprint("the ACL ", e.Bindings[deciding], " applies")
	case e.Tolerated:
		return fmt.Sprint("ACLs are not enforced; once they are, the user needs the ACL ", x.ACL())
	case e.Allowed && isName:
		return "the user's permissions allow it, for all names or because this one is free or its own"
	case e.Allowed:
		return "the user's permissions allow it"
	case a.IsConfined(u.Actor()):
		return fmt.Sprint("the user has no permissions, and lacks the ACL ", x.ACL())
	case isName && a.s.principals.isReserved(x.Resource, x.Name):
		return fmt.Sprint("ACLs give the name to others, and the user lacks the ACL ", x.ACL())
	case isName && a.AllowsSomewhere(u.Actor(), RulePoll):
		return fmt.Sprint("the name belongs to another user, and this one lacks the ACL ", x.ACL())
	}
	return fmt.Sprint("no permission of the user allows it, and it lacks the ACL ", x.ACL())
}
