package metadata

import (
	"fmt"
	"net/netip"
	"slices"

	"galgo/internal/api/topicname"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// May reports whether a user may take an action, by the checks of the requests that need it.
func (a authorizer) May(who schema.Actor, x policy.Action) bool {
	switch op := x.Operation; {
	case x.Resource == policy.ACLOnTopic:
		return a.mayOnTopic(who, x)
	case x.Resource == policy.ACLOnCluster:
		return a.Decide(who, x, a.hasOnCluster(who, op))
	case x.Resource == policy.ACLOnGroup && op == policy.ACLDelete:
		parts := a.s.groups.Subscriptions(x.Name)
		controls := func(g *ConsumerGroup) bool { return a.controlsGroup(who.User, g) }
		return a.AllowsCoordinatedGroup(who, op, x.Name) && (a.grants(who.User, x) || len(parts) == 0 || slices.ContainsFunc(parts, controls))
	case x.Resource == policy.ACLOnGroup && (op == policy.ACLRead || op == policy.ACLDescribe):
		return a.AllowsCoordinatedGroup(who, op, x.Name) && (a.grants(who.User, x) || a.mayUseAny(who, a.s.groups.Subscriptions(x.Name)))
	case x.Resource == policy.ACLOnGroup && op == policy.ACLDescribeConfigs:
		return a.Decide(who, x, a.seesServer(who))
	case x.Resource == policy.ACLOnGroup && op == policy.ACLAlterConfigs:
		return a.Decide(who, x, a.permitted(who.User, RuleManageServer, 0, 0))
	case x.Resource == policy.ACLOnTransactionalID && op == policy.ACLWrite:
		return a.MayUseTransactionalID(who, x.Name, true)
	case x.Resource == policy.ACLOnTransactionalID && op == policy.ACLDescribe:
		return a.MayDescribeTransactionalID(who, x.Name)
	case x.Resource == policy.ACLOnSubject:
		return a.MayUseSubject(who, op, subjects.ParseName(x.Name))
	}
	return a.Grants(who, x)
}

// hasOnCluster is galgo's own rule for an operation on the cluster.
func (a authorizer) hasOnCluster(who schema.Actor, op policy.ACLOperation) bool {
	switch op {
	case policy.ACLDescribe, policy.ACLDescribeConfigs:
		return a.seesServer(who)
	case policy.ACLAlter, policy.ACLAlterConfigs:
		return a.permitted(who.User, RuleManageUsers, 0, 0)
	case policy.ACLCreate:
		return a.permitted(who.User, RuleCreateStream, 0, 0)
	}
	return op == policy.ACLIdempotentWrite
}

func (a authorizer) mayOnTopic(who schema.Actor, x policy.Action) bool {
	stream, topic, _ := topicname.Split(x.Name)
	passes := func(rule Rule) bool { return a.allowsByName(who, rule, x.Name) }
	switch x.Operation {
	case policy.ACLCreate:
		return a.MayCreateTopic(who, stream, topic)
	case policy.ACLDescribe:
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
	Bindings []policy.Binding
}

// Explain is May with its reason. host may be zero.
func (v *View) Explain(u *User, host netip.Addr, x policy.Action) (e Explanation) {
	a := v.From(RequestOrigin{Host: host, Tolerated: func(*User, policy.Action) { e.Tolerated = true }}).authorizer
	e.Allowed = u.ID == RootUser || a.May(u.Actor(), x)
	e.Tolerated = e.Tolerated && e.Allowed
	if x.Operation == policy.ACLCreate && x.Resource == policy.ACLOnTopic && a.grants(u.ID, policy.ACLCreate.OnCluster()) {
		x = policy.ACLCreate.OnCluster()
	}
	if x.Operation == policy.ACLDelete && x.Resource == policy.ACLOnTopic && u.Active && a.mayDeleteAnyTopic(u.ID) {
		e.Allowed, x = true, policy.ACLDelete.OnCluster()
	}
	for i, name := range [...]string{u.Name, policy.Wildcard} {
		a.s.eachApplying(a.acls(u.ID)[i], x.Resource, x.Name, func(acl policy.ACL) {
			if acl.Operations()&(1<<x.Operation) != 0 {
				e.Bindings = append(e.Bindings, policy.Binding{Principal: policy.PrincipalOf(name), ACL: acl})
			}
		})
	}
	e.Reason = e.reason(a, u, x)
	if !host.IsValid() && !e.Allowed && slices.ContainsFunc(e.Bindings, func(b policy.Binding) bool { return b.Host != "" }) {
		e.Reason += "; the result depends on the host, so name one"
	}
	return e
}

func (e *Explanation) reason(a authorizer, u *User, x policy.Action) string {
	deciding := slices.IndexFunc(e.Bindings, func(b policy.Binding) bool { return b.Deny != e.Allowed && a.applies(b.ACL) })
	isName := x.Resource == policy.ACLOnGroup || x.Resource == policy.ACLOnTransactionalID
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
	case e.Allowed && x.Resource == policy.ACLOnSubject:
		return "the user's rights on topics allow it, or its right to write the subject"
	case e.Allowed:
		return "the user's permissions allow it"
	case a.IsConfined(u.Actor()):
		return fmt.Sprint("the user has no permissions, and lacks the ACL ", x.ACL())
	case isName && a.s.principals.IsReserved(x.Resource, x.Name):
		return fmt.Sprint("ACLs give the name to others, and the user lacks the ACL ", x.ACL())
	case isName && a.AllowsSomewhere(u.Actor(), RulePoll):
		return fmt.Sprint("the name belongs to another user, and this one lacks the ACL ", x.ACL())
	}
	return fmt.Sprint("no permission of the user allows it, and it lacks the ACL ", x.ACL())
}
