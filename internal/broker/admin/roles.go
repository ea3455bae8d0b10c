package admin

import (
	"fmt"
	"net/netip"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/role"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

func (c Caller) grantRole(r adminapi.RoleChange) (adminapi.RoleResult, error) {
	return c.changeRole(r, false)
}

func (c Caller) revokeRole(r adminapi.RoleChange) (adminapi.RoleResult, error) {
	return c.changeRole(r, true)
}

// changeRole adds or removes the ACLs of a role in one op. Repeating it does no harm.
func (c Caller) changeRole(r adminapi.RoleChange, revoke bool) (none adminapi.RoleResult, _ error) {
	err := c.beginRights(schema.OperationAlterPrincipal, auditedText("target_user", r.User))
	if err != nil {
		return none, err
	}
	// An ACL may precede its user. But a role for a mistyped name would wait for whoever gets that name.
	u, exists := c.View().User(galgo.NamedID(r.User))
	switch {
	case !exists:
		return none, galgo.Errorf(galgo.CodeResourceNotFound, "there is no user %.255q; create it with galgo user create", r.User)
	case u.ID == metadata.RootUser:
		return none, galgo.Errorf(galgo.CodeCannotModifyRootUser, "the root user may do everything, and has no roles")
	}
	g, change, err := c.planRoleChange(u, r.RoleGrant, revoke)
	if err != nil {
		return none, galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
	}
	changes := len(change.Add)+len(change.Remove) > 0
	if changes {
		code := c.changeRights("", schema.OperationAlterPrincipal, change)
		if code != galgo.CodeOK {
			return none, failedACLChange(code, false)
		}
	}
	err = c.Refresh()
	if err != nil {
		return none, broker.ErrorOf(galgo.CodeTransientNotCommitted)
	}
	has := c.View().Principal(u.Name).ListedACLs()
	if !c.Reserve(len(has) * aclRowSize) {
		return none, broker.ErrorOf(galgo.CodeTransientNotCommitted)
	}
	held, _ := role.Held(has)
	return adminapi.RoleResult{Changed: changes, Roles: append([]adminapi.RoleGrant{}, held...), Notes: c.roleNotes(u, g, held, revoke)}, nil
}

func (c Caller) planRoleChange(u *metadata.User, named adminapi.RoleGrant, revoke bool) (g role.Grant, change policy.PrincipalChange, err error) {
	g, err = role.Parse(named)
	if err != nil {
		return g, change, err
	}
	all := g.ACLs()
	if len(all) > policy.ACLsPerChangeMax {
		return g, change, fmt.Errorf("the role has %d ACLs on these names, want at most %d in a request; use a prefix", len(all), policy.ACLsPerChangeMax)
	}
	for _, acl := range all {
		err = acl.Check()
		if err != nil {
			return g, change, err
		}
	}
	change.Name = u.Name
	has := c.View().Principal(u.Name).ListedACLs()
	if revoke {
		change.Remove = g.Removed(has)
	} else {
		change.Add, err = g.Added(has)
	}
	return g, change, err
}

// notesMax keeps the result of a change with many names short.
const notesMax = 10

// roleNotes says where a user's access differs from what the change suggests, because of denials, permissions or other ACLs.
func (c Caller) roleNotes(u *metadata.User, g role.Grant, held []adminapi.RoleGrant, revoked bool) (notes []string) {
	for text, x := range g.MainActions() {
		e := c.View().Explain(u, netip.Addr{}, x)
		switch {
		case len(notes) == notesMax:
			return notes
		case revoked && e.Allowed && (x.Resource == policy.ACLOnTopic || len(e.Bindings) > 0):
			notes = append(notes, fmt.Sprintf("%v on the %v %s is still allowed: %s.", x.Operation, x.Resource, text, e.Reason))
		case !revoked && !e.Allowed:
			notes = append(notes, fmt.Sprintf("%v on the %v %s is not allowed: %s.", x.Operation, x.Resource, text, e.Reason))
		}
	}
	hasRole := !revoked || slices.ContainsFunc(held, func(row adminapi.RoleGrant) bool { return row.Role == g.Role.Name })
	if hasRole && g.Role.Takes(policy.ACLOnGroup) && c.View().IsConfined(u.Actor()) && !slices.ContainsFunc(c.View().Principal(u.Name).ACLs, usesGroup) {
		notes = append(notes, "The user can use no consumer group, because none is named.")
	}
	if !revoked && !c.View().IsConfined(u.Actor()) {
		cause := "it has Iggy's permissions too, which galgo user permissions --none removes"
		if !c.View().ACLsEnforced() {
			cause = "ACLs are not enforced until galgo cluster upgrade"
		}
		notes = append(notes, "The user may do more than its roles allow, because "+cause+".")
	}
	return notes
}

func usesGroup(acl policy.ACL) bool {
	return acl.Resource == policy.ACLOnGroup && acl.AllowsUseOfName()
}
