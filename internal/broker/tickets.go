package broker

import (
	"context"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/auth"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Guests prove who they are with every request. The checks here cost neither a password hash nor, as a rule, a question to
// another node.

// Ticket stands for a login of a guest. The protocol signs it and gives it to the client. It ends as a session does: when
// the user is deleted, made inactive or given another password. It also ends with the access token that it came from,
// unless it has deleted that itself.
type Ticket struct {
	ID      string // unique; the protocol chooses it
	Actor   metadata.Actor
	Op      uint64 // of the metadata at the login
	TokenOp uint64 // that made the access token of the login; 0 for a password
	Digest  string // of the signed ticket, as the client presents it; see Keep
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
	if !known || revoked || u.Actor() != t.Actor || !u.Active || u.SessionsFrom > t.Op && !c.IsKept(ctx, t) {
		return Identity{}, galgo.CodeUnauthenticated
	}
	if t.TokenOp == 0 {
		return Identity{t.Actor, metadata.PasswordOf(u)}, galgo.CodeOK
	}
	if c.Renewable(t) {
		return Identity{t.Actor, metadata.Credential{Kind: metadata.CredentialToken, Op: t.TokenOp}}, galgo.CodeOK
	}
	if _, kept := view.Client(t.tokenExemption()); kept {
		return Identity{t.Actor, metadata.PasswordOf(u)}, galgo.CodeOK
	}
	return Identity{}, galgo.CodeUnauthenticated
}

// KeepWithoutToken lets a ticket outlive the deletion of its access token, if that has this name. It is called before
// the ticket's own request deletes the token, so that every node that knows of the deletion knows of the exemption.
func (c *Conn) KeepWithoutToken(ctx context.Context, who *Identity, t *Ticket, name string) galgo.Code {
	if token, ok := c.broker.backend.View().TokenAt(t.Actor.User, t.TokenOp); !ok || token.Name != name {
		return galgo.CodeOK
	}
	return c.mark(ctx, who, t.tokenExemption())
}

func (t *Ticket) tokenExemption() galgo.ClientID {
	return t.markID("kept without its token: " + t.ID)
}

// Renewable reports whether the access token that a ticket came from, if any, still exists and has not expired.
func (c *Conn) Renewable(t *Ticket) bool {
	token, ok := c.broker.backend.View().TokenAt(t.Actor.User, t.TokenOp)
	return t.TokenOp == 0 || ok && !hasExpired(token)
}

// Keep lets a ticket outlive the change of its user's password that it has made itself, at op. An entry of the
// client table tells all nodes. If the table drops that entry, the ticket ends.
func (c *Conn) Keep(ctx context.Context, t *Ticket, op uint64) galgo.Code {
	if !c.Refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	u, known := c.broker.backend.View().User(galgo.NumericID(t.Actor.User))
	if !known || u.Actor() != t.Actor || u.SessionsFrom != op {
		return galgo.CodeOK // it was another user's password, or the logins have ended again
	}
	return c.mark(ctx, &Identity{t.Actor, metadata.PasswordOf(u)}, t.exemption(op))
}

// IsKept reports whether Keep has exempted the ticket from the last end of its user's logins.
func (c *Conn) IsKept(ctx context.Context, t *Ticket) bool {
	kept := func() bool {
		view := c.broker.backend.View()
		u, known := view.User(galgo.NumericID(t.Actor.User))
		if !known || u.SessionsFrom <= t.Op {
			return false
		}
		_, marked := view.Client(t.exemption(u.SessionsFrom))
		return marked
	}
	return kept() || c.Refresh(ctx) && kept()
}

func (t *Ticket) exemption(op uint64) galgo.ClientID {
	return t.markID(fmt.Sprintf("kept at %d: %s", op, t.Digest))
}

// Revoke ends a ticket on all nodes, for as long as the client table keeps the entry that says so.
func (c *Conn) Revoke(ctx context.Context, who *Identity, t *Ticket) galgo.Code {
	return c.mark(ctx, who, t.revocation())
}

// mark leaves an entry in the client table.
func (c *Conn) mark(ctx context.Context, who *Identity, id galgo.ClientID) galgo.Code {
	in, no := c.openSession(ctx, id, who, schema.OperationDetach)
	if !no.Refused() {
		c.broker.detacher.add(detachRequest{in.Session.Client, in.Session.Epoch, who.Actor.User, schema.OperationDetach})
	}
	return no.Code // with no.End the ticket has ended in another way
}

func (t *Ticket) revocation() galgo.ClientID { return t.markID(t.ID) }

// markID is a client id that no key of the user yields, since no user is born at that op.
func (t *Ticket) markID(key string) galgo.ClientID {
	return guestID(metadata.Actor{User: t.Actor.User, Born: ^t.Actor.Born}, key)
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

// ActorOf returns who has a user id now, active or not.
func (b *Broker) ActorOf(user uint32) (metadata.Actor, bool) {
	u, known := b.backend.View().User(galgo.NumericID(user))
	if !known {
		return metadata.Actor{}, false
	}
	return u.Actor(), true
}

// BeforeUserDeletion has f called before a client of this node deletes a user. It replaces an earlier f.
func (b *Broker) BeforeUserDeletion(f func()) { b.events.beforeUserDeletion.Store(&f) }
