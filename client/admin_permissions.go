package client

import (
	"context"
	"crypto/rand"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
)

// GrantPermissions adds permissions on the server or on existing streams and topics to those of a user.
//
// It is atomic, so concurrent grants and revocations all take effect.
func (a Admin) GrantPermissions(ctx context.Context, user galgo.Identifier, p galgo.Permissions) error {
	return a.alterPermissions(ctx, describe("grant permissions to user", user), user, permission.Change{Grant: &p})
}

// RevokePermissions is the inverse of [Admin.GrantPermissions]. Wider permissions and ACLs stay: see [Admin.CheckAccess].
func (a Admin) RevokePermissions(ctx context.Context, user galgo.Identifier, p galgo.Permissions) error {
	return a.alterPermissions(ctx, describe("revoke permissions of user", user), user, permission.Change{Revoke: &p})
}

func (a Admin) alterPermissions(ctx context.Context, call string, user galgo.Identifier, c permission.Change) error {
	if err := checkTarget(call, user); err != nil {
		return err
	}
	request := adminapi.GrantsChange{User: user.Name, UserID: user.ID, Key: rand.Text(), Grant: permission.Grants(c.Grant), Revoke: permission.Grants(c.Revoke)}
	return tell(ctx, a.c, call, adminapi.AlterPermissions, request)
}
