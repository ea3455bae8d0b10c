package iggy

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// register signs a client in.
func (c *conn) register(ctx context.Context, r *request) {
	version, rest, err := wire.DecodeClientVersion(r.body)
	readable := r.whole && err == nil
	switch {
	case readable && !version.Protocol.Accepted():
		// Checked before the checksum, which another protocol version may compute differently.
		c.refusedRelease(version.SDKName, version.SDKVersion, slog.String("protocol", version.Protocol.String()))
		c.refuseLogin(r, wire.EvictionIncompatibleProtocol)
		return
	case r.whole && !r.ChecksumMatches(r.body):
		c.refuse(r, galgo.CodeInvalidFormat)
		return
	case !readable:
		c.refuseLogin(r, wire.EvictionMalformedLogin)
		return
	}
	by, ok := credentials(rest)
	if !ok {
		c.refuseLogin(r, wire.EvictionMalformedLogin)
		return
	}
	who, no := c.Auth().Authenticate(ctx, by)
	var in broker.SignedIn
	if !no.Refused() {
		in, no = c.SignIn(ctx, r.Client, &who, version.SDKName, version.SDKVersion)
	}
	switch {
	case no.Code != galgo.CodeOK:
		c.reject(r, no.Code)
	case no.End == schema.EndReplaced:
		c.refuseSession(r, r.Client, wire.EvictionSessionTooLow)
	case no.End != 0:
		c.refuseLogin(r, wire.EvictionReason(no.End))
	default:
		c.stable = version.IsStable()
		c.respondToLogin(r, &in)
	}
}

// credentials decodes a login. The encoding does not distinguish a password from a token, so both
// may be set.
func credentials(rest []byte) (by authn.Credentials, ok bool) {
	password, token := wire.DecodeLogin(rest)
	if password != nil {
		by.Password = &authn.Password{Name: password.Username, Password: password.Password}
	}
	if token != nil {
		by.Token = &token.Token
	}
	return by, password != nil || token != nil
}

// refuseLogin rejects a login with an eviction. Clients then drop their previous session, so the server ends that
// session too.
func (c *conn) refuseLogin(r *request, reason wire.EvictionReason) {
	c.EndSession(r.session)
	c.refuseSession(r, r.Client, reason)
}

func (c *conn) respondToLogin(r *request, in *broker.SignedIn) {
	s := in.Session
	reply := wire.RegisterReply{
		UserID: s.Actor.User, Session: s.Epoch, Protocol: wire.VersionCurrent, ServerVersion: c.server.broker.Version(),
	}
	h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
	h.Context = in.Born
	h.Op, h.Commit = s.Epoch, max(s.Epoch, c.server.broker.CommitOp())
	c.push(&h, reply.Append(schema.AppendResultOK(nil)), nil, nil)
}

// logout ends the session of the connection. The connection stays open.
func (c *conn) logout(ctx context.Context, r *request) {
	op, code := c.SignOut(ctx, r.session, broker.RequestID{Number: r.Request, Sum: r.RequestChecksum})
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	c.respondToLogout(r, r.session, op)
}

func (c *conn) respondToLogout(r *request, s *broker.Session, op uint64) {
	h := wire.ReplyTo(&r.RequestHeader, galgo.CodeOK)
	if s != nil {
		h.Client, h.Op, h.Commit = s.Client, s.Epoch, op
	}
	c.push(&h, nil, nil, nil)
}
