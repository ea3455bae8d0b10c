package client

import (
	"context"
	"crypto/rand"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
)

// GrantPermissions adds permissions on the server or on existing streams and topics to those of a user.
//
// It is atomic, so concurrent grants and revocations all take effect. While a server has an earlier
// release, all permissions are rewritten, and checked after 0.2 to 2 s. A writer that is slower still can undo the change.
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
	err := tell(ctx, a.c, call, adminapi.AlterPermissions, request)
	if !refused(err, galgo.CodeInvalidCommand) {
		return err
	}
	err = permission.Rewriter{
		Read: func() (*galgo.Permissions, error) {
			u, err := a.c.User(ctx, user)
			return u.Permissions, err
		},
		Write: func(p *galgo.Permissions) error { return a.c.UpdatePermissions(ctx, user, p) },
		CreatedAt: func(on permission.Target) (uint64, error) {
			switch permission.Scope(len(on)) {
			case permission.OnStream:
				s, err := a.c.Stream(ctx, galgo.NumericID(on[0]))
				return s.CreatedAt, err
			case permission.OnTopic:
				t, err := a.c.Topic(ctx, galgo.NumericID(on[0]), galgo.NumericID(on[1]))
				return t.CreatedAt, err
			}
			u, err := a.c.User(ctx, user)
			return u.CreatedAt, err
		},
		Now: time.Now,
		Sleep: func(d time.Duration) {
			select {
			case <-ctx.Done():
			case <-time.After(d):
			}
		},
	}.Run(c)
	if unconfirmed, ok := err.(*galgo.Error); ok {
		return &Error{Call: call, Outcome: Unknown, Err: unconfirmed}
	}
	return err
}
