package client

import (
	"context"
	"errors"
	"time"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// Admin has the administrative calls that only galgo offers. Apache Iggy responds to them with CodeInvalidCommand.
//
// The calls for passwords and tokens need the permission manage_users, and those that make one also all permissions of its
// user. They refuse the root user with CodeCannotModifyRootUser, unless root calls them.
type Admin struct{ c *Client }

// Admin returns the administrative calls. It sends no request.
func (c *Client) Admin() Admin { return Admin{c} }

// ResetPassword sets the password of another user without the current one. It ends the sessions of that user, and
// the tokens that it has made. For the caller's own user the error has CodeInvalidCredentials: use [Client.ChangePassword].
func (a Admin) ResetPassword(ctx context.Context, user galgo.Identifier, password string) error {
	call := describe("reset password of user", user)
	if err := a.checkChange(ctx, call, user); err != nil {
		return err
	}
	if err := schema.ValidatePassword(password); err != nil {
		return &Error{Call: call, Err: err}
	}
	err := a.c.change(ctx, call, wire.CommandResetPassword, wire.ResetPasswordRequest{User: user, Password: password})
	if refused(err, galgo.CodeInvalidCredentials) {
		return &Error{Call: call, Err: galgo.Errorf(galgo.CodeInvalidCredentials, "nobody may reset their own password; change it with the current one")}
	}
	return a.explainCredentialRefusal(ctx, user, err)
}

// checkChange makes sure that the server knows the changes of other users' credentials. One that lacks them refuses an unknown
// read, but may close the connection on an unknown operation, which the client would then retry until its budget is spent.
func (a Admin) checkChange(ctx context.Context, call string, user galgo.Identifier) error {
	if err := checkTarget(call, user); err != nil {
		return err
	}
	_, err := query(ctx, a.c, call, wire.CommandGetUserTokens, schema.UserRequest{User: user}, decodeTokens)
	if refused(err, galgo.CodeUnauthorized) || refused(err, galgo.CodeCannotModifyRootUser) || refused(err, galgo.CodeResourceNotFound) {
		return nil // The change is sent all the same, so that the audit log records its refusal.
	}
	return explainAdmin(err)
}

// explainCredentialRefusal names the permission of a user that keeps the caller from making a password or token for it.
func (a Admin) explainCredentialRefusal(ctx context.Context, user galgo.Identifier, err error) error {
	if e, ok := errors.AsType[*Error](err); ok && refused(err, galgo.CodeUnauthorized) {
		grants, _ := a.Grants(ctx, user) // A caller who may not see the user lacks manage_users, as the error says.
		for _, g := range grants {
			if len(g.CallerLacks) > 0 {
				reason := permission.LackingOf(user.String(), g.CallerLacks[0], g.Stream, g.Topic)
				return &Error{Call: e.Call, Outcome: e.Outcome, Err: galgo.Errorf(galgo.CodeUnauthorized, "%s", reason)}
			}
		}
	}
	return explainAdmin(err)
}

// Tokens is [Client.Tokens] for any user.
func (a Admin) Tokens(ctx context.Context, user galgo.Identifier) ([]Token, error) {
	call := describe("list tokens of user", user)
	if err := checkTarget(call, user); err != nil {
		return nil, err
	}
	tokens, err := query(ctx, a.c, call, wire.CommandGetUserTokens, schema.UserRequest{User: user}, decodeTokens)
	return tokens, explainAdmin(err)
}

// CreateToken is [Client.CreateToken] for any user. The token has the permissions of that user.
func (a Admin) CreateToken(ctx context.Context, user galgo.Identifier, name string, life time.Duration) (string, error) {
	call := describe("create token", name, " of user ", user)
	if err := a.checkChange(ctx, call, user); err != nil {
		return "", err
	}
	token, err := createToken(ctx, a.c, call, &user, name, life)
	return token, a.explainCredentialRefusal(ctx, user, err)
}

// DeleteToken is [Client.DeleteToken] for any user. It ends the sessions that the token has opened.
func (a Admin) DeleteToken(ctx context.Context, user galgo.Identifier, name string) error {
	call := describe("delete token", name, " of user ", user)
	if err := a.checkChange(ctx, call, user); err != nil {
		return err
	}
	if err := checkName(call, name); err != nil {
		return err
	}
	return explainAdmin(a.c.change(ctx, call, wire.CommandDeleteUserToken, schema.DeleteUserTokenRequest{User: user, Name: name}))
}

// Grants returns the permissions of a user by name. Every user may read its own.
func (a Admin) Grants(ctx context.Context, user galgo.Identifier) ([]Grant, error) {
	call := describe("get permissions of user", user)
	if err := checkTarget(call, user); err != nil {
		return nil, err
	}
	grants, err := query(ctx, a.c, call, wire.CommandGetGrants, schema.UserRequest{User: user}, decodeJSON[[]Grant])
	return grants, explainAdmin(err)
}

// Principal returns the ACLs and quotas of a user. Every user may read its own.
func (a Admin) Principal(ctx context.Context, user galgo.Identifier) (Principal, error) {
	call := describe("get ACLs of user", user)
	if err := checkTarget(call, user); err != nil {
		return Principal{}, err
	}
	p, err := query(ctx, a.c, call, wire.CommandGetPrincipal, schema.UserRequest{User: user}, decodeJSON[Principal])
	return p, explainAdmin(err)
}

// StreamID returns the id of a stream, for [galgo.StreamPermissions]. It needs manage_users, and no permission on the stream.
func (a Admin) StreamID(ctx context.Context, stream galgo.Identifier) (uint32, error) {
	call := describe("find stream", stream)
	if err := checkTarget(call, stream); err != nil {
		return 0, err
	}
	ids, err := query(ctx, a.c, call, wire.CommandFindTarget, schema.StreamRequest{Stream: stream}, decodeJSON[[1]uint32])
	return ids[0], explainAdmin(err)
}

// TopicID is StreamID for a topic.
func (a Admin) TopicID(ctx context.Context, stream, topic galgo.Identifier) (streamID, topicID uint32, _ error) {
	call := describe("find topic", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return 0, 0, err
	}
	ids, err := query(ctx, a.c, call, wire.CommandFindTarget, schema.TopicRequest{Stream: stream, Topic: topic}, decodeJSON[[2]uint32])
	return ids[0], ids[1], explainAdmin(err)
}

var adminRefusals = map[galgo.Code]string{
	galgo.CodeInvalidCommand:            lacksCall,
	galgo.CodeCannotModifyRootUser:      "only root may manage the password and the tokens of root",
	galgo.CodeConsumerGroupNameNotFound: "there is no such consumer group, or the user lacks the permission read_topic on its topics (or a role with the group)",
}

// explainAdmin says what the code of a refusal means for the calls of Admin.
func explainAdmin(err error) error {
	code, _ := galgo.CodeOf(err)
	if e, ok := errors.AsType[*Error](err); ok && adminRefusals[code] != "" {
		return &Error{Call: e.Call, Outcome: e.Outcome, Err: galgo.Errorf(code, "%s", adminRefusals[code])}
	}
	return err
}
