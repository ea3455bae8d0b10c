package broker

import (
	"context"

	"galgo"
	"galgo/internal/broker/auth"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Some changes carry a password, and one returns an access token. The broker checks and hashes
// these secrets, so only their hashes reach the metadata log. It also drops the checksum of such a
// request: that may be a fast hash over the password, from which a reader of the log could guess
// it.
//
// Permissions are not secret, but they can be long, so the permissions in a refused change are not written to the
// metadata log.
//
// The broker decides on a refusal from this node's metadata. If the state differs when the change is applied, the
// client is asked to retry.

// NewUser describes a user to create.
type NewUser struct {
	Name        string
	Password    string
	NoPassword  bool // The user signs in only by tokens and certificates.
	Active      bool
	Permissions *galgo.Permissions
}

// CreateUser creates a user. A successful response holds schema.UserDetails.
func (c *Conn) CreateUser(ctx context.Context, s *Session, r RequestID, u NewUser) metadata.Response {
	const op = schema.OperationCreateUser
	user := metadata.NewUser{Username: u.Name, Active: u.Active, ExistingOnly: true}
	view := c.View()
	if !view.Allows(s.Actor, metadata.RuleManageUsers, 0, 0) || isRetry(view, s, r) {
		// A refusal must not cost a hash.
		user.Refusal = galgo.CodeUnauthorized
		return c.changeWithSecret(ctx, s, r, op, []byte(u.Name), user)
	}
	user.Permissions = u.Permissions
	c.link.Flush()
	var err error
	if u.NoPassword {
		user.PasswordHash = auth.StoredPassword{}.Encode()
	} else {
		user.PasswordHash, err = c.Auth().HashPassword(ctx, u.Password)
	}
	if err != nil {
		return refused(op, galgo.CodeTransientNotAccepted)
	}
	return c.changeWithSecret(ctx, s, r, op, []byte(u.Name), user)
}

// changeWithSecret runs a change without its original checksum. about names the user or the token.
// A sessionless request still needs a checksum, because all requests with the same key have the
// same number.
func (c *Conn) changeWithSecret(ctx context.Context, s *Session, r RequestID, op schema.Operation, about []byte, fields schema.Body) metadata.Response {
	public := RequestID{Number: r.Number}
	if r.sessionless {
		public.Sum = publicSum(op, about)
	}
	return c.Change(ctx, s, public, ChangeOf(op, fields))
}

// isRetry reports whether the client table will respond to the request without reading its body.
// Preparing a retry again would cost password hashes, and after a password change its "current"
// password would count as a wrong guess.
func isRetry(view *metadata.View, s *Session, r RequestID) bool {
	v := view.CheckRequest(s.Client, s.Epoch, r.Number, [16]byte{}).Kind
	return v == metadata.VerdictDuplicate || v == metadata.VerdictAlreadyApplied
}

// Grant describes the new permissions of a user.
type Grant struct {
	User        galgo.Identifier
	Permissions *galgo.Permissions // nil removes them all
}

// SetPermissions replaces the permissions of a user.
func (c *Conn) SetPermissions(ctx context.Context, s *Session, r RequestID, g Grant) metadata.Response {
	view := c.View()
	change := metadata.NewPermissions{User: g.User, ExistingOnly: true}
	switch _, known := view.User(g.User); {
	case !known:
		change.Refusal = galgo.CodeResourceNotFound
	case !view.Allows(s.Actor, metadata.RuleManageUsers, 0, 0):
		change.Refusal = galgo.CodeUnauthorized
	default:
		change.Permissions = g.Permissions
	}
	return c.Change(ctx, s, r, ChangeOf(schema.OperationUpdatePermissions, change))
}

// ChangePassword replaces a password. It verifies the current one here, because replicas never see it. A refusal is
// written to the metadata log with the change, so that it is stored and deduplicated like any other response.
func (c *Conn) ChangePassword(ctx context.Context, s *Session, r RequestID, user galgo.Identifier, current, next string) metadata.Response {
	const op = schema.OperationChangePassword
	view := c.View()
	password := metadata.NewPassword{User: user}
	u, known := view.User(user)
	switch {
	case !known:
		password.Refusal = galgo.CodeResourceNotFound
	case u.Actor() != s.Actor && !view.Allows(s.Actor, metadata.RuleManageUsers, 0, 0):
		password.Refusal = galgo.CodeUnauthorized
	case isRetry(view, s, r):
		password.Refusal = galgo.CodeInvalidCredentials
	default:
		var err error
		if password.Refusal, password.PasswordHash, err = c.Auth().Rehash(ctx, u, current, next); err != nil {
			return refused(op, galgo.CodeTransientNotAccepted)
		}
		password.Verified = u.PasswordOp
	}
	return c.changeWithSecret(ctx, s, r, op, schema.UserRequest{User: user}.Append(nil), password)
}

// ResetPassword sets the password of another user, without the current one.
func (c *Conn) ResetPassword(ctx context.Context, s *Session, r RequestID, user galgo.Identifier, password string) metadata.Response {
	const op = schema.OperationResetPassword
	view := c.View()
	reset := metadata.PasswordReset{User: user}
	if !view.MayResetPassword(s.Actor, user) || isRetry(view, s, r) {
		reset.Refusal = galgo.CodeUnauthorized // A refusal must not cost a hash. The metadata finds the exact code.
	} else {
		c.link.Flush()
		var err error
		if reset.PasswordHash, err = c.Auth().HashPassword(ctx, password); err != nil {
			return refused(op, galgo.CodeTransientNotAccepted)
		}
	}
	return c.changeWithSecret(ctx, s, r, op, schema.UserRequest{User: user}.Append(nil), reset)
}
