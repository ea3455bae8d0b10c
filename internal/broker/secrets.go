package broker

import (
	"bytes"
	"context"

	"galgo"
	"galgo/internal/auth"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Some changes carry a password, and one is answered with a token. The broker checks and hashes these secrets, so
// that only their hashes reach the node and its log. The sum of such a request stays here too: it may be a fast
// hash of the password, from which somebody who reads the log could guess it.
//
// Permissions are no secret, but they can be long: those of a change that is refused stay out of the log.
//
// The broker refuses by the state that this node knows. If the state differs when the change is applied, the client
// is asked to send it again.

// NewUser is a user to be made.
type NewUser struct {
	Name        string
	Password    string
	Active      bool
	Permissions *galgo.Permissions
}

// CreateUser makes a user. The answer to a success has schema.UserDetails.
func (c *Conn) CreateUser(ctx context.Context, s *Session, r RequestID, u NewUser) metadata.Response {
	const op = schema.OperationCreateUser
	user := metadata.NewUser{Username: u.Name, Active: u.Active}
	view := c.broker.backend.View()
	if !view.Allows(s.Actor, metadata.RuleManageUsers, 0, 0) || isRetry(view, s, r) {
		// A refusal must not cost a hash.
		user.Refusal = galgo.CodeUnauthorized
		return c.changeWithSecret(ctx, s, r, op, []byte(u.Name), user)
	}
	user.Permissions = u.Permissions
	c.link.Flush()
	var err error
	if user.PasswordHash, err = c.broker.options.Hasher.Hash(ctx, []byte(u.Password)); err != nil {
		return refused(op, galgo.CodeTransientNotAccepted)
	}
	return c.changeWithSecret(ctx, s, r, op, []byte(u.Name), user)
}

// changeWithSecret runs a change that had a secret. about is the user or the token that it is about. A guest's request needs a
// sum, since its number is that of any other request with the same key.
func (c *Conn) changeWithSecret(ctx context.Context, s *Session, r RequestID, op schema.Operation, about []byte, fields schema.Body) metadata.Response {
	public := RequestID{Number: r.Number}
	if r.sessionless {
		public.Sum = publicSum(op, about)
	}
	return c.Change(ctx, s, public, ChangeOf(op, fields))
}

// isRetry reports whether the request is a repetition, which the client table answers without looking at the
// body. Preparing it again would cost hashes, and after a change of the password the current password in it would
// count as a wrong guess.
func isRetry(view *metadata.View, s *Session, r RequestID) bool {
	v := view.CheckRequest(s.Client, s.Epoch, r.Number, [16]byte{}).Kind
	return v == metadata.VerdictDuplicate || v == metadata.VerdictAlreadyApplied
}

// SetPermissions replaces what a user may do; nil takes every right away. Only the permissions of those who may
// change them go on to the node.
func (c *Conn) SetPermissions(ctx context.Context, s *Session, r RequestID, user galgo.Identifier, to *galgo.Permissions) metadata.Response {
	view := c.broker.backend.View()
	change := metadata.NewPermissions{User: user}
	switch _, known := view.User(user); {
	case !known:
		change.Refusal = galgo.CodeResourceNotFound
	case !view.Allows(s.Actor, metadata.RuleManageUsers, 0, 0):
		change.Refusal = galgo.CodeUnauthorized
	default:
		change.Permissions = to
	}
	return c.Change(ctx, s, r, ChangeOf(schema.OperationUpdatePermissions, change))
}

// ChangePassword replaces a password. It compares the current one, which replicas cannot do. A refusal goes into
// the log with the change, so that it is answered and remembered like any other.
func (c *Conn) ChangePassword(ctx context.Context, s *Session, r RequestID, user galgo.Identifier, current, next string) metadata.Response {
	const op = schema.OperationChangePassword
	view := c.broker.backend.View()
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

// CreateToken makes an access token of the caller. It expires so many µs from now; 0 and galgo.Never mean that it
// does not. The token is returned if it was made, this once: neither a refusal has one, nor the answer to an
// earlier request that had the same number.
func (c *Conn) CreateToken(ctx context.Context, s *Session, r RequestID, name string, expiry uint64) (a metadata.Response, token string) {
	token = auth.NewToken()
	a = c.changeWithSecret(ctx, s, r, schema.OperationCreateToken, []byte(name), metadata.NewToken{Name: name, Expiry: expiry, Hash: auth.HashToken(token)})
	var ok [4]byte
	if a.Outcome != metadata.OutcomeReply || a.Operation != schema.OperationCreateToken || !bytes.Equal(a.Body, schema.AppendResultOK(ok[:0])) {
		return a, ""
	}
	return a, token
}
