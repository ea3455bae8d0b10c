package broker

import (
	"context"
	"errors"

	"galgo"
	"galgo/internal/auth"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Credentials are what somebody signs in with. If a protocol cannot tell a password from a token, both are set:
// the password is tried first, and the token if the password is not accepted.
type Credentials struct {
	Password *NameAndPassword
	Token    *string
}

// NameAndPassword prove who a user is.
type NameAndPassword struct{ Name, Password string }

// Identity is who signs in, and by what.
type Identity struct {
	Actor metadata.Actor
	by    metadata.Credential
}

// Refusal is why a login is not accepted. The zero value says that it is.
type Refusal struct {
	// End is set if there is no session, for good.
	End schema.SessionEnd
	// Code is set if the client may try again.
	Code galgo.Code
	// Cause says more of End, for protocols that can tell it: CodeUserInactive for somebody who knows the password, and
	// CodePersonalAccessTokenExpired. Else it is 0.
	Cause galgo.Code
}

// Refused reports whether it is a refusal.
func (r Refusal) Refused() bool { return r != Refusal{} }

var busy = Refusal{Code: galgo.CodeTransientNotAccepted}

// Authenticate finds out who signs in. First this node catches up with all others, so that it knows users and
// tokens that were just made there.
func (c *Conn) Authenticate(ctx context.Context, by Credentials) (Identity, Refusal) {
	c.link.Flush()
	if !c.Refresh(ctx) {
		return Identity{}, busy
	}
	if by.Password == nil {
		// Nobody guesses a token, and it costs no hash: nothing has to be slowed.
		return c.checkToken(*by.Token)
	}
	view, wrong := c.broker.backend.View(), c.broker.wrong
	mac := wrong.mac(view, by.Password)
	no, delay := wrong.repeat(mac)
	if no.Refused() {
		if !c.broker.throttle.pause(ctx, delay) {
			return Identity{}, busy
		}
		return c.orToken(by, no)
	}
	leave, ok := c.awaitPasswordTurn(ctx, by.Password.Name)
	if !ok {
		return Identity{}, busy
	}
	view = c.broker.backend.View() // The user may have been changed during the wait.
	who, no, checked := c.checkPassword(ctx, view, by.Password)
	if no.End == 0 {
		if !no.Refused() {
			c.broker.throttle.trust(newLogin(c.source, by.Password.Name))
		}
		leave(false)
		return who, no
	}
	who, final := c.orToken(by, no)
	leave(final.End != 0 && (!checked || wrong.add(wrong.mac(view, by.Password), no)))
	return who, final
}

// orToken tries the token, if there is one, after the password was refused.
func (c *Conn) orToken(by Credentials, password Refusal) (Identity, Refusal) {
	if by.Token == nil {
		return Identity{}, password
	}
	return c.checkToken(*by.Token)
}

// checkPassword looks a user up and checks the password. It costs one hash whatever is wrong, so that the time
// does not tell which users exist. Names and passwords of a length that no user can have cost none. checked is
// false if the refusal says nothing about the password.
func (c *Conn) checkPassword(ctx context.Context, view *metadata.View, login *NameAndPassword) (_ Identity, _ Refusal, checked bool) {
	refused := Refusal{End: schema.EndInvalidCredentials}
	if schema.ValidateUsername(login.Name) != nil || schema.ValidatePassword(login.Password) != nil {
		return Identity{}, refused, true
	}
	hasher := c.broker.options.Hasher
	password := []byte(login.Password)
	u, known := view.User(galgo.NamedID(login.Name))
	if !known {
		if hasher.VerifyNothing(ctx, password) != nil {
			return Identity{}, busy, false
		}
		return Identity{}, refused, true
	}
	verify := hasher.Verify
	if !u.Active {
		verify = hasher.VerifyAnew
	}
	right, err := verify(ctx, u.PasswordHash, password)
	switch {
	case errors.Is(err, auth.ErrFormat):
		c.broker.events.badHash(u.ID, err)
		return Identity{}, refused, false
	case err != nil:
		return Identity{}, busy, false
	case !right:
		return Identity{}, refused, true
	case !u.Active:
		refused.Cause = galgo.CodeUserInactive
		return Identity{}, refused, true
	}
	return Identity{u.Actor(), metadata.PasswordOf(u)}, Refusal{}, true
}

// checkToken looks a token up. It takes the time of the last operation for now: whether the token has expired is
// decided by the log, when the login is applied.
func (c *Conn) checkToken(token string) (Identity, Refusal) {
	view, hash := c.broker.backend.View(), auth.HashToken(token)
	t, owner, ok := view.TokenOwner(hash)
	switch {
	case !ok && view.IsExpired(hash):
		return Identity{}, Refusal{End: schema.EndInvalidToken, Cause: galgo.CodePersonalAccessTokenExpired}
	case !ok:
		return Identity{}, Refusal{End: schema.EndInvalidToken}
	case !owner.Active:
		return Identity{}, Refusal{End: schema.EndUserInactive}
	}
	return Identity{owner.Actor(), metadata.Credential{Kind: metadata.CredentialToken, Op: t.Op}}, Refusal{}
}

// SignedIn is a login that was accepted.
type SignedIn struct {
	Session *Session
	// Born is the op that made the client's entry in the client table: a client that signs in again sees from it
	// whether its former requests are still known.
	Born uint64
}

// SignIn opens a session of a client id and binds the connection to it. Any other session of the connection is
// logged out first, and one of the client id elsewhere ends. The software that the client is made with is for the
// log.
func (c *Conn) SignIn(ctx context.Context, client galgo.ClientID, who *Identity, software, version string) (SignedIn, Refusal) {
	if partition.ProducerOf(client).Kind != partition.SessionProducer {
		return SignedIn{}, Refusal{End: schema.EndOtherUser}
	}
	if code := c.leaveFormerSession(ctx, client, who.Actor); code != galgo.CodeOK {
		return SignedIn{}, Refusal{Code: code}
	}
	in, no := c.openSession(ctx, client, who, c.endOperation())
	if no.Refused() {
		return SignedIn{}, no
	}
	if !c.broker.registry.bind(c, in.Session) {
		return SignedIn{}, Refusal{End: schema.EndReplaced}
	}
	c.ClaimSlot(who)
	c.broker.events.login(c, in.Session, software, version)
	return in, Refusal{}
}

// leaveFormerSession logs out the session that the connection still has, unless the sign-in renews it. With a
// code the sign-in does not go on. Without the logout the former session would stay in the client table as one
// that is in use.
func (c *Conn) leaveFormerSession(ctx context.Context, client galgo.ClientID, actor metadata.Actor) galgo.Code {
	former := c.Session()
	if former == nil || former.Client == client && former.Actor == actor {
		return galgo.CodeOK
	}
	reply, ok := c.propose(ctx, logoutRequest(former, Repeat{}), nil)
	switch {
	case !ok:
		return galgo.CodeTransientNotCommitted
	case reply.Outcome == metadata.OutcomeResult || reply.Outcome == metadata.OutcomeStatus:
		return reply.Code
	}
	c.broker.registry.unbind(c, former)
	return galgo.CodeOK
}

// openSession has the metadata group make the session. If it is made too late, as its client was told that the outcome
// is open, or has gone, end releases it.
func (c *Conn) openSession(ctx context.Context, client galgo.ClientID, who *Identity, end schema.Operation) (SignedIn, Refusal) {
	by := who.by // a copy: one identity may sign in several times at once
	by.Home = c.broker.options.Home
	token := tokenOf(c.broker.backend.View(), who) // if it is gone already, the login is refused
	request := metadata.Request{Operation: schema.OperationRegister, Client: client, User: who.Actor.User, Body: by.Append(nil)}
	reply, ok := c.propose(ctx, request, func(late metadata.Response) {
		if late.Outcome == metadata.OutcomeReply {
			c.broker.detacher.add(detachRequest{client, late.Op, request.User, end})
		}
	})
	switch {
	case !ok:
		return SignedIn{}, Refusal{Code: galgo.CodeTransientNotCommitted}
	case reply.Outcome == metadata.OutcomeReply:
		return SignedIn{&Session{Client: client, Epoch: reply.Op, Actor: who.Actor, tenures: new(Tenures), token: token}, reply.Born}, Refusal{}
	case reply.Outcome == metadata.OutcomeEvict:
		return SignedIn{}, Refusal{End: reply.Reason}
	}
	return SignedIn{}, Refusal{Code: reply.Code}
}

// SignOut ends a session of the connection, which stays open. The op is that of the logout. A session that is
// gone already, by eviction or by a login elsewhere, is logged out too.
func (c *Conn) SignOut(ctx context.Context, s *Session, r Repeat) (op uint64, code galgo.Code) {
	reply, ok := c.propose(ctx, logoutRequest(s, r), nil)
	switch {
	case !ok:
		return 0, galgo.CodeTransientNotCommitted
	case reply.Outcome == metadata.OutcomeResult || reply.Outcome == metadata.OutcomeStatus:
		return 0, reply.Code
	}
	c.broker.registry.unbind(c, s)
	c.broker.events.logout(c, s)
	return reply.Op, galgo.CodeOK
}

func logoutRequest(s *Session, r Repeat) metadata.Request {
	return metadata.Request{
		Operation: schema.OperationLogout, Client: s.Client, Session: s.Epoch,
		Request: r.Number, RequestSum: r.Sum, User: s.Actor.User,
	}
}

// awaitPasswordTurn waits until the throttle lets this client try a password of the named user. See throttle.enter.
func (c *Conn) awaitPasswordTurn(ctx context.Context, name string) (leave func(refused bool), ok bool) {
	return c.broker.throttle.enter(ctx, newLogin(c.source, name))
}

const limitPasswordHashes = "password_hashes"

// hasherObserver reports the queue of the hasher.
type hasherObserver struct{ limits *Limits }

func (o hasherObserver) Waiting() (done func()) { return o.limits.Wait(limitPasswordHashes) }
func (o hasherObserver) Refused()               { o.limits.Refused(limitPasswordHashes) }
