package metadata

import (
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// AwaitsFirstLogin reports whether a client that proves this name by a certificate or an issuer's token gets a new user.
// Kafka has no users, so its administrators admit a principal only by giving it ACLs. Deleting a user removes its ACLs, and
// an inactive user keeps its name, so neither comes back this way. An upgraded cluster admits nobody until it enforces ACLs,
// because such a client may be acting as kafka.anonymous_user.
func (v *View) AwaitsFirstLogin(name string) bool { return v.s.awaitsFirstLogin(name) }

func (s *state) awaitsFirstLogin(name string) bool {
	return s.principals.ACLsEnforced() && s.isAdmittedByACLs(name)
}

// isAdmittedByACLs reports whether an ACL allows something to a name that could be that of a new user.
func (s *state) isAdmittedByACLs(name string) bool {
	if cow.Has(s.users.names, name) || !usernameFits(max(s.level, schema.Level5), name) {
		return false
	}
	return slices.ContainsFunc(s.principals.Principal(name).ListedACLs(), func(a policy.ACL) bool { return !a.Deny })
}
