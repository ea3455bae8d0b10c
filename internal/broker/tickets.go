package broker

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/auth"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Guests prove who they are with every request. The checks here cost neither a password hash nor, as a rule, a question to
// another node.

// Ticket stands for a login of a guest. The protocol signs it and gives it to the client. It ends as a session does: when
// the user is deleted, made inactive or given another password.
type Ticket struct {
	ID      string // unique; the protocol chooses it
	Actor   metadata.Actor
	Op      uint64 // of the metadata at the login
	TokenOp uint64 // that made the access token of the login; 0 for a password
}

// Ticket makes a ticket. It reports false if the credentials have been replaced since they were checked.
func (c *Conn) Ticket(who *Identity, id string) (Ticket, bool) {
	view := c.broker.backend.View()
	t := Ticket{ID: id, Actor: who.Actor, Op: view.Op()}
	if who.by.Kind == metadata.CredentialToken {
		t.TokenOp = who.by.Op
	}
	return t, view.CheckRegister(galgo.ClientID{}, who.Actor.User, who.by) == metadata.LoginAccepted
}

// Redeem finds the owner of a ticket. CodeUnauthenticated says that the ticket has ended.
func (c *Conn) Redeem(ctx context.Context, t *Ticket) (Identity, galgo.Code) {
	if c.broker.AppliedOp() < t.Op && !c.Refresh(ctx) {
		return Identity{}, galgo.CodeTransientNotAccepted
	}
	view := c.broker.backend.View()
	u, known := view.User(galgo.NumericID(t.Actor.User))
	_, revoked := view.Client(t.revocation())
	if !known || revoked || u.Actor() != t.Actor || !u.Active || u.SessionsFrom > t.Op {
		return Identity{}, galgo.CodeUnauthenticated
	}
	return Identity{t.Actor, metadata.PasswordOf(u)}, galgo.CodeOK
}

// Renewable reports whether a ticket may be exchanged for a new one: not after its access token has gone, or whoever stole
// that token could stay for ever.
func (c *Conn) Renewable(t *Ticket) bool {
	view := c.broker.backend.View()
	u, known := view.User(galgo.NumericID(t.Actor.User))
	if !known || t.TokenOp == 0 {
		return known
	}
	for token := range view.Tokens(u) {
		if token.Op == t.TokenOp {
			return !hasExpired(token)
		}
	}
	return false
}

// Revoke ends a ticket on all nodes, for as long as the client table keeps the entry that says so.
func (c *Conn) Revoke(ctx context.Context, who *Identity, t *Ticket) galgo.Code {
	in, no := c.openSession(ctx, t.revocation(), who, schema.OperationDetach)
	if !no.Refused() {
		c.broker.detacher.add(farewell{in.Session.Client, in.Session.Epoch, who.Actor.User, schema.OperationDetach})
	}
	return no.Code // with no.End the ticket has ended in another way
}

// revocation is a client id that no key of the user yields, since no user is born at that op.
func (t *Ticket) revocation() galgo.ClientID {
	return guestID(metadata.Actor{User: t.Actor.User, Born: ^t.Actor.Born}, t.ID)
}

// Bearer finds the owner of an access token. No login passes the log, so the clock of this node decides about the expiry.
func (c *Conn) Bearer(ctx context.Context, token string) (Identity, Refusal) {
	who, no := c.checkToken(token)
	if no.Refused() { // another node may have just made the token
		who, no = c.Authenticate(ctx, Credentials{Token: &token})
	}
	if t, _, ok := c.broker.backend.View().TokenOwner(auth.HashToken(token)); ok && hasExpired(t) {
		return Identity{}, Refusal{End: schema.EndInvalidToken, Cause: galgo.CodePersonalAccessTokenExpired}
	}
	return who, no
}

func hasExpired(t *metadata.Token) bool {
	return t.ExpiresAt != 0 && t.ExpiresAt <= uint64(time.Now().UnixMicro())
}

// Vouched is the identity of an active user for whom an identity provider vouches.
func (c *Conn) Vouched(user uint32) (Identity, bool) {
	u, known := c.broker.backend.View().User(galgo.NumericID(user))
	if !known || !u.Active {
		return Identity{}, false
	}
	return Identity{u.Actor(), metadata.PasswordOf(u)}, true
}

// UserSecret is a secret that all nodes know of a user, and no client: the salted hash of the password. It is empty if
// there is no such user.
func (c *Conn) UserSecret(user uint32) string {
	u, known := c.broker.backend.View().User(galgo.NumericID(user))
	if !known {
		return ""
	}
	return u.PasswordHash
}

// Allows reports whether the user of a session passes a rule. stream and topic count only for rules on them.
func (c *Conn) Allows(s *Session, rule metadata.Rule, stream, topic uint32) bool {
	return c.broker.backend.View().Allows(s.Actor, rule, stream, topic)
}
