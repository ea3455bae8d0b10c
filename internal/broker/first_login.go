package broker

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// firstLogin is a login whose user does not exist yet.
type firstLogin struct{ conn *Conn }

// createUser implements authn.UserCreator. It bypasses Change, whose audit record would show root at the client's
// address.
func (l firstLogin) createUser(ctx context.Context, root *authn.Identity, name string) (decided bool) {
	c := l.conn
	if c.View().IsFull() {
		c.broker.limits.Refused(metadata.LimitStateBytes)
		return true
	}
	user := metadata.NewUser{Username: name, PasswordHash: auth.StoredPassword{}.Encode(), Active: true, FirstLogin: true}
	reply := c.ChangeOnce(ctx, root, "", [16]byte{}, func(s *Session, r RequestID) metadata.Response {
		reply, ok := c.propose(ctx, metadata.Request{
			Operation: schema.OperationCreateUser, Client: s.Client, Session: s.Epoch, Request: r.Number, User: s.Actor.User, Body: user.Append(nil),
		}, nil)
		if !ok {
			return refused(schema.OperationCreateUser, galgo.CodeTransientNotCommitted)
		}
		return reply
	})
	c.reportLimits(&reply)
	_, code := backend.Result(reply, galgo.CodeTransientNotAccepted, galgo.CodeTransientNotAccepted)
	if code.Retriable() || !c.Refresh(ctx) {
		return false
	}
	view := c.View()
	if u, known := view.User(galgo.NamedID(name)); known && code == galgo.CodeOK {
		about := []slog.Attr{slog.String("target_user", name), slog.Bool("first_login", true)}
		c.broker.audit.Begin(view, u.Actor(), c.Address, schema.OperationCreateUser.String(), about...).Write(code, slog.Uint64("op", reply.Op))
	}
	return true
}
