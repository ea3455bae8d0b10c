package iggy

import (
	"context"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// serveChange runs a metadata change and waits for its result, because in protocol 0.11 the connection's next
// request may depend on it.
func (c *conn) serveChange(ctx context.Context, r *request) {
	if detached, ended := c.Sessions().EndDetached(r.session); detached {
		if ended {
			c.refuseSession(r, c.transportID(), wire.EvictionStaleClient)
		}
		return
	}
	result, ok := c.change(ctx, r)
	if !ok {
		return
	}
	translateResult(c, r, &result)
	switch result.Outcome {
	case metadata.OutcomeReply:
		c.respondCommitted(r, &result)
	case metadata.OutcomeStatus:
		c.refuse(r, result.Code)
	case metadata.OutcomeResult:
		c.reject(r, result.Code)
	case metadata.OutcomeEvict:
		c.refuseSession(r, r.session.Client, wire.EvictionReason(result.Reason))
	case metadata.OutcomeDrop:
		if c.v012 {
			c.refuse(r, galgo.CodeInvalidCommand)
			return
		}
		c.drop("the request differs from an earlier one with the same number, or its session never existed")
	}
}

// change decodes a request and passes it to the broker. It reports false if it has already rejected
// the request.
func (c *conn) change(ctx context.Context, r *request) (result metadata.Response, ok bool) {
	repeat := c.id(r)
	switch r.Operation {
	case wire.OperationCreateStream:
		if m, err := schema.DecodeCreateStreamRequest(r.body); err == nil && refusedOptions(c, r, galgo.ScopeStream, m.Options) {
			return result, false
		}
	case wire.OperationCreateTopic:
		if m, err := schema.DecodeCreateTopicRequest(r.body); err == nil && c.v012 {
			if refusedOptions(c, r, galgo.ScopeTopic, m.Options) {
				return result, false
			}
			m.Options = schema.DigitsAsNumbers(m.Options)
			return r.worker.Change(ctx, r.session, repeat, broker.ChangeOf(schema.OperationCreateTopic, m)), true
		}
	case wire.OperationCreateUser:
		return serveCreateUser(ctx, c, r, repeat)
	case wire.OperationUpdateUser:
		if m, err := schema.DecodeUpdateUserRequest(r.body); err == nil {
			return r.worker.Change(ctx, r.session, repeat, broker.ChangeOf(schema.OperationUpdateUser, userUpdate(m))), true
		}
	case wire.OperationChangePassword:
		m, err := wire.DecodeChangePasswordRequest(r.body)
		if err != nil {
			return c.undecodable(r)
		}
		return r.worker.ChangePassword(ctx, r.session, repeat, m.User, m.Current, m.New), true
	case wire.OperationUpdatePermissions:
		m, err := wire.DecodeUpdatePermissionsRequest(r.body)
		if err != nil {
			return c.undecodable(r)
		}
		return r.worker.SetPermissions(ctx, r.session, repeat, broker.Grant{User: m.User, Permissions: m.Permissions}), true
	case wire.OperationCreateToken:
		m, err := wire.DecodeCreateTokenRequest(r.body)
		if err != nil {
			return c.undecodable(r)
		}
		return withToken(r.worker.CreateToken(ctx, r.session, repeat, broker.NewToken{Name: m.Name, Expiry: m.Expiry})), true
	case wire.OperationCreateUserToken:
		m, err := wire.DecodeCreateUserTokenRequest(r.body)
		if err != nil {
			return c.undecodable(r)
		}
		return withToken(r.worker.CreateToken(ctx, r.session, repeat, broker.NewToken{User: m.User, Name: m.Token.Name, Expiry: m.Token.Expiry})), true
	case wire.OperationResetPassword:
		m, err := wire.DecodeResetPasswordRequest(r.body)
		if err != nil {
			return c.undecodable(r)
		}
		if schema.ValidatePassword(m.Password) != nil {
			c.refuse(r, galgo.CodeInvalidPassword)
			return result, false
		}
		return r.worker.ResetPassword(ctx, r.session, repeat, m.User, m.Password), true
	}
	// The body needs no conversion: the metadata log stores changes in the encoding of this protocol.
	return r.worker.Change(ctx, r.session, repeat, broker.Change{Operation: schema.Operation(r.Operation), Body: r.body}), true
}

// withToken adds a token to the result of its creation, unless it is empty.
func withToken(result metadata.Response, token string) metadata.Response {
	if token != "" {
		result.Body = wire.CreatedToken{Token: token}.Append(schema.AppendResultOK(nil))
	}
	return result
}

// refusedOptions refuses a create request of protocol 0.12 for the keys of its options, with the codes that only this
// protocol has. It runs before the broker sees the request, so an encryption key does not leave the connection.
func refusedOptions(c *conn, r *request, scope galgo.OptionScope, options codec.Options) bool {
	if !c.v012 {
		return false
	}
	code, refused := galgo.CodeOf(schema.CheckCreateOptions(scope, options))
	if refused {
		c.refuse(r, code)
	}
	return refused
}

func (c *conn) undecodable(r *request) (metadata.Response, bool) {
	c.refuse(r, galgo.CodeInvalidCommand)
	return metadata.Response{}, false
}

func (c *conn) respondCommitted(r *request, result *metadata.Response) {
	h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
	if result.Operation != 0 {
		h.Operation = wire.OperationInReply(wire.Operation(result.Operation))
	}
	if result.Operation == schema.OperationUpdateResource {
		h.Operation = wire.OperationOfUpdate(r.body)
	}
	h.Client = r.session.Client
	h.Op, h.Commit, h.Timestamp = result.Op, result.Op, result.Timestamp
	h.Committed = c.v012 && result.Op != 0
	if code, _, err := schema.SplitResult(result.Body); err == nil {
		r.code = code
	}
	c.push(&h, result.Body, nil, nil)
}
