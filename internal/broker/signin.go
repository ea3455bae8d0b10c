package broker

import (
	"cmp"
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// commandLineSoftware is the name with which galgo's commands log in.
const commandLineSoftware = "galgo-cli"

// SignedIn is a login that was accepted.
type SignedIn struct {
	Session *Session
	// Born is the op that created the client's entry in the client table. A client that logs in
	// again learns from it whether its earlier requests can still be deduplicated.
	Born uint64
}

// SignIn opens a session for a client id and binds the connection to it. Another session of this
// connection is logged out first, and a session of the client id on another connection ends.
// software and version name the client's SDK.
func (c *Conn) SignIn(ctx context.Context, client galgo.ClientID, who *authn.Identity, software, version string) (SignedIn, authn.Refusal) {
	return c.Sessions().signIn(ctx, client, who, metadata.SecretHash{}, software, version)
}

func (s Sessions) signIn(ctx context.Context, client galgo.ClientID, who *authn.Identity, secret metadata.SecretHash, software, version string) (SignedIn, authn.Refusal) {
	c := s.conn
	if partition.ProducerOf(client).Kind != partition.SessionProducer {
		return SignedIn{}, authn.Refusal{End: schema.EndOtherUser}
	}
	if code := c.leaveFormerSession(ctx, client, who.Actor); code != galgo.CodeOK {
		return SignedIn{}, authn.Refusal{Code: code}
	}
	in, refusal := c.openSession(ctx, client, who, secret, c.endOperation())
	if refusal.Refused() {
		return SignedIn{}, refusal
	}
	in.Session.conn = c
	if !c.broker.registry.bind(c, in.Session) {
		return SignedIn{}, authn.Refusal{End: schema.EndReplaced}
	}
	c.ClaimSlot(who)
	c.name.Store(clientName(software, version))
	c.consumer.SetCommandLine(software == commandLineSoftware)
	c.debug("client logged in", slog.Uint64("user", uint64(who.Actor.User)), slog.String("client", client.String()),
		slog.Uint64("session", in.Session.Epoch), slog.String("sdk", software), slog.String("sdk_version", version))
	return in, authn.Refusal{}
}

// leaveFormerSession logs out the current session of the connection, unless the login renews it.
// Otherwise that session would stay in the client table as if it were in use. A code other than
// CodeOK aborts the login.
func (c *Conn) leaveFormerSession(ctx context.Context, client galgo.ClientID, actor schema.Actor) galgo.Code {
	former := c.Session()
	if former == nil || former.Client == client && former.Actor == actor {
		return galgo.CodeOK
	}
	reply, ok := c.propose(ctx, logoutRequest(former, RequestID{}), nil)
	switch {
	case !ok:
		return galgo.CodeTransientNotCommitted
	case reply.Outcome == metadata.OutcomeResult || reply.Outcome == metadata.OutcomeStatus:
		return reply.Code
	}
	c.broker.registry.unbind(c, former)
	return galgo.CodeOK
}

// openSession registers a session in the metadata. If that commits only after the request has timed out or the client
// has gone, the operation in the argument end ends the session. With a secret the session is shared.
func (c *Conn) openSession(ctx context.Context, client galgo.ClientID, who *authn.Identity, secret metadata.SecretHash, end schema.Operation) (SignedIn, authn.Refusal) {
	by := who.Credential()
	by.Home, by.Secret = c.broker.options.Home, secret
	shared := secret != metadata.SecretHash{}
	credential := credentialOf(c.View(), who) // If its token is already deleted, the metadata refuses the login.
	if shared {
		by.ExpiresAt = credential.expiresAt
	}
	if c.View().LoginEvicts(client) {
		c.broker.limits.Refused(metadata.LimitSessions, slog.Uint64("user", uint64(who.Actor.User)), slog.String("address", c.Address))
	}
	request := metadata.Request{Operation: schema.OperationRegister, Client: client, User: who.Actor.User, Body: by.Append(nil)}
	reply, ok := c.propose(ctx, request, func(late metadata.Response) {
		switch {
		case shared:
			c.broker.sharedLogin.Notify()
		case late.Outcome == metadata.OutcomeReply:
			c.broker.detacher.add(detachRequest{client, late.Op, request.User, end})
		}
	})
	switch {
	case !ok:
		return SignedIn{}, authn.Refusal{Code: galgo.CodeTransientNotCommitted}
	case reply.Outcome == metadata.OutcomeReply && shared: // A repeated login has a later op than the session.
		c.broker.sharedLogin.Notify()
		if reply.Op != reply.Born { // The session keeps the credential of its first login.
			reached := c.Reach(ctx, reply.Born)
			entry, ok := c.View().Client(client)
			if !reached || !ok {
				return SignedIn{}, authn.Refusal{Code: galgo.CodeTransientNotAccepted}
			}
			credential = newSessionCredential(c.View(), entry.User, entry.Sharing.Token, cmp.Or(entry.Sharing.ExpiresAt, credential.expiresAt))
		}
		return SignedIn{newSharedSession(client, reply.Born, who.Actor, credential), reply.Born}, authn.Refusal{}
	case reply.Outcome == metadata.OutcomeReply:
		return SignedIn{&Session{Client: client, Epoch: reply.Op, Actor: who.Actor, fences: new(groups.Fences), credential: credential}, reply.Born}, authn.Refusal{}
	case reply.Outcome == metadata.OutcomeEvict:
		return SignedIn{}, authn.Refusal{End: reply.Reason}
	}
	return SignedIn{}, authn.Refusal{Code: reply.Code}
}

// SignOut logs a session out, leaves the connection open, and returns the op of the logout. It also
// succeeds for a session that was evicted or replaced.
func (c *Conn) SignOut(ctx context.Context, s *Session, r RequestID) (op uint64, code galgo.Code) {
	reply, ok := c.propose(ctx, logoutRequest(s, r), nil)
	switch {
	case !ok:
		return 0, galgo.CodeTransientNotCommitted
	case reply.Outcome == metadata.OutcomeResult || reply.Outcome == metadata.OutcomeStatus:
		return 0, reply.Code
	}
	c.broker.registry.unbind(c, s)
	c.debug("client logged out", slog.Uint64("user", uint64(s.Actor.User)), slog.String("client", s.Client.String()))
	return reply.Op, galgo.CodeOK
}

func logoutRequest(s *Session, r RequestID) metadata.Request {
	return metadata.Request{
		Operation: schema.OperationLogout, Client: s.Client, Session: s.Epoch,
		Request: r.Number, RequestSum: r.Sum, User: s.Actor.User,
	}
}
