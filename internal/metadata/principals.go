package metadata

import (
	"cmp"
	"iter"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

func (m *Machine) alterPrincipal(c call, change policy.PrincipalChange) result {
	rule := RuleManageQuotas
	if _, enforces := change.Enforcement(); enforces || len(change.Add)+len(change.Remove) > 0 {
		rule = RuleManageUsers
	}
	a := m.s.authorizer()
	if !a.allows(c.user, rule, 0, 0) || change.ChangesQuotas() && !a.allows(c.user, RuleManageQuotas, 0, 0) {
		return rejected(galgo.CodeUnauthorized)
	}
	if change.Level() > max(m.s.level, schema.Level3) || change.CheckEnforcement(m.s.level) != nil {
		return rejected(galgo.CodeFeatureUnavailable)
	}
	var before *state
	if m.s.level.Has(schema.EnforcedACLs) && slices.ContainsFunc(change.Remove, policy.ACL.AllowsUseOfName) {
		before = new(m.s.copied())
	}
	code := m.s.principals.Apply(&change)
	if before != nil {
		m.s.releaseNames(before, losesName(before, &m.s))
	}
	if code == galgo.CodeOK && rule == RuleManageUsers {
		m.s.endLostMemberships(cmp.Or(change.Name, policy.Wildcard))
	}
	return result{code: code}
}

// Bindings yields the stored bindings, and then the permissions as the closest bindings. principal selects those of one
// principal, unless it is empty.
func (v *View) Bindings(principal string) iter.Seq[policy.Binding] {
	principals, users := v.Principals(), v.Users()
	if name := policy.StoredName(principal); principal != "" {
		principals = slices.Values([]*policy.Principal{v.Principal(name)})
		users = func(yield func(*User) bool) {
			if u, known := v.User(galgo.NamedID(name)); known {
				yield(u)
			}
		}
	}
	return func(yield func(policy.Binding) bool) {
		ends := func(name string, acls []policy.ACL, isPermission bool) bool {
			of := policy.PrincipalOf(name)
			return slices.ContainsFunc(acls, func(a policy.ACL) bool {
				return !yield(policy.Binding{Principal: of, ACL: a, IsPermission: isPermission})
			})
		}
		for p := range principals {
			if ends(p.Name, p.ListedACLs(), false) {
				return
			}
		}
		for u := range users {
			if u.ID != RootUser && ends(u.Name, v.permissionsAsACLs(u), true) { // Like one of Kafka's super users, root needs no ACL.
				return
			}
		}
	}
}

// Quota is QuotaOf for the id of a user.
func (v *View) Quota(user uint32, clientID string, kind policy.QuotaKind) policy.AppliedQuota {
	if !v.HasQuotas(kind) {
		return policy.AppliedQuota{}
	}
	name := policy.Wildcard
	if u, ok := cow.Get(v.s.users.records, user); ok {
		name = u.Name
	}
	return v.QuotaOf(name, clientID, kind)
}
