package metadata

import (
	"fmt"
	"net/netip"
	"slices"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// ExplainPermission says whether a user may do what a permission allows, by permissions or by ACLs. path has the names of
// its stream and topic, as far as it has them; they need not exist. The bindings are those that allow or deny a part of it.
func (v *View) ExplainPermission(u *User, host netip.Addr, word string, path []string) (e Explanation, _ error) {
	a := v.From(RequestOrigin{Host: host, Tolerated: func(*User, policy.Action) { e.Tolerated = true }}).authorizer
	t := v.permissionTargetOf(path)
	var asked galgo.Permissions
	if err := permission.Set(&asked, t.ids[:len(path)], []string{word}, true); err != nil {
		return e, err
	}
	e.Allowed = u.Active
	hasEscaped := len(path) == 1 && v.HasEscapedTopics(path[0])
	operations := map[policy.ACLResource]policy.ACLOperations{}
	for rule := range ruleEnd {
		if !permits(&asked, rule.broadened(), t.ids[0], t.ids[1]) {
			continue
		}
		row, name := &ruleACLs[rule], t.topicName
		if operations[row.resource] |= row.operations; rule == RuleCreateTopic {
			operations[policy.ACLOnTopic] |= 1 << policy.ACLCreate
		}
		if row.resource == policy.ACLOnCluster {
			name = policy.ACLCluster
		}
		if rule < ruleCount { // Who manages users by an ACL must not get a no because quotas need another one.
			e.Allowed = e.Allowed && a.passes(u.ID, rule, name, a.permitted(u.ID, rule, t.ids[0], t.ids[1]))
			if hasEscaped && row.resource == policy.ACLOnTopic {
				e.Allowed = e.Allowed && a.passes(u.ID, rule, topicname.EscapedPrefix(path[0]), a.permitted(u.ID, rule, t.ids[0], t.ids[1]))
			}
		}
	}
	for i, name := range [...]string{u.Name, policy.Wildcard} {
		for _, acl := range a.acls(u.ID)[i] {
			if t.isConcernedBy(acl, operations[acl.Resource]) {
				e.Bindings = append(e.Bindings, policy.Binding{Principal: policy.PrincipalOf(name), ACL: acl})
				e.Allowed = e.Allowed && !(acl.Deny && a.applies(acl))
			}
		}
	}
	e.Tolerated = e.Tolerated && e.Allowed
	e.Reason = e.permissionReason(a, u, t.covering(u, &asked))
	return e, nil
}

// DenialOf returns an ACL that denies a user some of what a permission allows, at the host of the view. path is as for ExplainPermission.
func (v *View) DenialOf(who schema.Actor, needed permission.Name, path []string) (policy.Binding, bool) {
	u, exists := v.User(galgo.NumericID(who.User))
	scopes := needed.Scopes()
	if depth := int(scopes[len(scopes)-1]); exists && v.s.principals.HasDenials() && len(path) >= depth {
		e, _ := v.ExplainPermission(u, v.s.origin.Host, string(needed), path[:depth]) // The permission has that scope.
		for _, b := range e.Bindings {
			if b.Deny && v.applies(b.ACL) {
				return b, true
			}
		}
	}
	return policy.Binding{}, false
}

func (e *Explanation) permissionReason(a authorizer, u *User, covering string) string {
	deciding := slices.IndexFunc(e.Bindings, func(b policy.Binding) bool { return b.Deny != e.Allowed && a.applies(b.ACL) })
	switch {
	case u.ID == RootUser || !u.Active:
		return e.reason(a, u, policy.Action{})
	case e.Allowed && covering != "":
		return "the user has the permission " + covering
	case e.Tolerated:
		return "ACLs are not enforced; once they are, those of the user allow only a part of it"
	case !e.Allowed && !a.origin.Host.IsValid() && slices.ContainsFunc(e.Bindings, func(b policy.Binding) bool { return b.Host != "" }):
		return "the result depends on the host, so name one"
	case deciding >= 0:
		return fmt.Sprint("the ACL ", e.Bindings[deciding], " applies")
	case e.Allowed:
		return "the user's permissions and ACLs allow it together"
	case slices.ContainsFunc(e.Bindings, func(b policy.Binding) bool { return a.applies(b.ACL) }):
		return "no permission of the user includes it, and its ACLs allow only a part of it"
	}
	return "no permission of the user includes it, and no ACL allows it"
}

// permissionTarget is the server, a stream or a topic.
type permissionTarget struct {
	path      []string
	ids       [2]uint32 // anyTopic where path has no name, or one that does not exist
	topicName string    // what an ACL for all topics of the target matches
}

func (v *View) permissionTargetOf(path []string) permissionTarget {
	t := permissionTarget{path, [2]uint32{anyTopic, anyTopic}, policy.Wildcard}
	if len(path) > 0 {
		t.topicName = path[0] + "."
		if escaped := topicname.EscapedPrefix(path[0]); topicname.Join(path[0], "x") == escaped+"x" {
			t.topicName = escaped
		}
		if s, ok := v.Stream(galgo.NamedID(path[0])); ok {
			t.ids[0] = s.ID
		}
	}
	if len(path) > 1 {
		t.topicName = topicname.Join(path[0], path[1])
		if topic, ok := v.s.catalog.topicIn(t.ids[0], galgo.NamedID(path[1])); ok {
			t.ids[1], t.topicName = topic.ID, v.nameOf(topic)
		}
	}
	return t
}

// isConcernedBy reports whether an ACL allows or denies one of some operations anywhere in the target.
func (t permissionTarget) isConcernedBy(acl policy.ACL, operations policy.ACLOperations) bool {
	if acl.Resource == policy.ACLOnTopic && acl.Operation != policy.ACLDescribe { // Nearly every ACL implies it.
		operations &^= 1 << policy.ACLDescribe
	}
	switch {
	case acl.Operations()&operations == 0:
		return false
	case len(t.path) == 1 && acl.Resource == policy.ACLOnTopic && acl.Prefixed && !topicname.IsLegal(acl.Name+"x"):
		return false
	case len(t.path) == 1:
		return acl.IsForAllNames() || acl.ReachesInto(t.path[0]) || acl.Matches(topicname.EscapedPrefix(t.path[0]))
	}
	return len(t.path) == 0 || acl.Matches(t.topicName) || acl.DeniesUnescaped(t.path[0], t.path[1])
}

// covering names a permission of the user that includes the asked one, or is empty.
func (t permissionTarget) covering(u *User, asked *galgo.Permissions) string {
	for n := range len(t.path) + 1 {
		for _, name := range permission.Held(u.Permissions, t.ids[:n]) {
			var held galgo.Permissions
			if permission.Set(&held, t.ids[:n], []string{name}, true) == nil && Covers(&held, asked) {
				return fmt.Sprint(name, " on the ", permission.Scope(n))
			}
		}
	}
	return ""
}
