package client

import (
	"context"

	"galgo/internal/api/adminapi"
)

// GrantRole gives a user a role, and keeps its other rights. It needs manage_users. [Admin.Principal] lists a user's roles.
func (a Admin) GrantRole(ctx context.Context, user string, g RoleGrant) (RoleResult, error) {
	return ask[RoleResult](ctx, a.c, "grant a role", adminapi.GrantRole, adminapi.RoleChange{User: user, RoleGrant: adminapi.RoleGrant(g)})
}

// RevokeRole takes a role from a user, and keeps what its other roles need. A role that it lacks is no error. It needs manage_users.
func (a Admin) RevokeRole(ctx context.Context, user string, g RoleGrant) (RoleResult, error) {
	return ask[RoleResult](ctx, a.c, "revoke a role", adminapi.RevokeRole, adminapi.RoleChange{User: user, RoleGrant: adminapi.RoleGrant(g)})
}
