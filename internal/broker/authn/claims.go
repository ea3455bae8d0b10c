package authn

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// Claims represent the login of a sessionless client. The protocol signs them, and the client presents them with each
// request. Verifying them costs no password hash, and usually no request to another node.
//
// Claims end as a session does: when the user is deleted, deactivated or given another password, or when the access
// token of the login is deleted. A client that makes such a change itself can be exempted, and then stays signed in.
type Claims struct {
	ID             string // unique; the protocol chooses it, or leaves it empty if it has no logout
	Actor          schema.Actor
	Op             uint64 // of the metadata at the login
	TokenOp        uint64 // that created the access token of the login; 0 for a password
	TokenExpiresAt uint64 // of that token
	Digest         string // of the signed token that the client presents
}

// NewClaims returns false if the credential of the identity has been replaced since it was checked.
func (a Authenticator) NewClaims(who *Identity, id string) (Claims, bool) {
	view := a.backend.View()
	c := Claims{ID: id, Actor: who.Actor, Op: view.Op(), TokenOp: who.TokenOp()}
	if c.TokenOp != 0 {
		c.TokenExpiresAt = who.ExpiresAt
	}
	return c, view.CheckRegister(galgo.ClientID{}, who.Actor.User, who.credential) == metadata.LoginAccepted
}

// Verify returns the identity behind the claims, or CodeUnauthenticated if they have ended.
func (a Authenticator) Verify(ctx context.Context, c *Claims) (Identity, galgo.Code) {
	if code := a.reach(ctx, c.Op); code != galgo.CodeOK {
		return Identity{}, code
	}
	view := a.backend.View()
	u, known := view.User(galgo.NumericID(c.Actor.User))
	if !known || isRevoked(view, c) || u.Actor() != c.Actor || !u.Active || u.SessionsFrom > c.Op && !a.IsExempt(ctx, c) {
		return Identity{}, galgo.CodeUnauthenticated
	}
	who := passwordIdentity(u)
	if c.TokenOp == 0 {
		return who, galgo.CodeOK
	}
	token, valid := view.TokenAt(u.ID, c.TokenOp)
	if valid {
		a.service.NoteUse(token)
		who = tokenIdentity(u, token)
		who.ClaimsID = c.ID
	} else {
		who.ExpiresAt, valid = c.TokenExpiresAt, c.ID != "" && a.isMarked(ctx, c.tokenExemption())
	}
	if !valid || a.HasExpired(&who) {
		return Identity{}, galgo.CodeUnauthenticated
	}
	return who, galgo.CodeOK
}

// A backup may sign an op a moment before the primary has published it.
const reachTries, reachPause = 5, 250 * time.Millisecond

// reach waits for the op of a login. One that a current node does not reach is from another history, and no later change
// of the password would end its login.
func (a Authenticator) reach(ctx context.Context, op uint64) galgo.Code {
	for try := 0; a.backend.View().Op() < op; try++ {
		switch {
		case try == reachTries:
			return galgo.CodeUnauthenticated
		case try > 0 && !clock.Sleep(ctx, a.service.cfg.Clock, reachPause), !a.refresh(ctx):
			return galgo.CodeTransientNotAccepted
		}
	}
	return galgo.CodeOK
}

// isMarked reports whether the client table has a mark, which another node may just have made.
func (a Authenticator) isMarked(ctx context.Context, id galgo.ClientID) bool {
	_, marked := a.backend.View().Client(id)
	if !marked && a.refresh(ctx) {
		_, marked = a.backend.View().Client(id)
	}
	return marked
}

// Renewable reports whether the access token of the login, if there was one, still exists and has not expired.
func (a Authenticator) Renewable(c *Claims) bool {
	token, ok := a.backend.View().TokenAt(c.Actor.User, c.TokenOp)
	return c.TokenOp == 0 || ok && !HasExpired(token.ExpiresAt, a.service.cfg.Clock)
}

// ExemptFromTokenDeletion lets the claims outlive the access token that their own client has deleted, until its expiry.
func (a Authenticator) ExemptFromTokenDeletion(ctx context.Context, c *Claims) galgo.Code {
	if !a.refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	who, active := a.Trust(galgo.NumericID(c.Actor.User))
	if _, exists := a.backend.View().TokenAt(c.Actor.User, c.TokenOp); exists || !active { // A retry may report an earlier deletion.
		return galgo.CodeOK
	}
	return a.mark(ctx, &who, c.tokenExemption())
}

// ExemptFromPasswordChange lets the claims outlive the password change that their own client has made at op.
func (a Authenticator) ExemptFromPasswordChange(ctx context.Context, c *Claims, op uint64) galgo.Code {
	if !a.refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	u, known := a.backend.View().User(galgo.NumericID(c.Actor.User))
	if !known || u.Actor() != c.Actor || u.SessionsFrom != op {
		return galgo.CodeOK // It was another user's password, or the user's logins have been ended again since.
	}
	return a.mark(ctx, new(passwordIdentity(u)), c.passwordExemption(op))
}

// IsExempt reports whether the claims are exempt from the last change that ended their user's logins, such as a new
// password.
func (a Authenticator) IsExempt(ctx context.Context, c *Claims) bool {
	exempt := func() bool {
		view := a.backend.View()
		u, known := view.User(galgo.NumericID(c.Actor.User))
		if !known || u.SessionsFrom <= c.Op {
			return false
		}
		_, marked := view.Client(c.passwordExemption(u.SessionsFrom))
		return marked
	}
	return exempt() || a.refresh(ctx) && exempt()
}

// UserSecret returns a secret that all nodes know and no client does: the salted hash of the user's password. It is empty
// if there is no such user.
func (a Authenticator) UserSecret(user uint32) string {
	u, known := a.backend.View().User(galgo.NumericID(user))
	if !known {
		return ""
	}
	return u.PasswordHash
}

func (c *Claims) revocation() galgo.ClientID { return markID(c.Actor, c.ID) }

func (c *Claims) tokenExemption() galgo.ClientID {
	return markID(c.Actor, "kept without its token: "+c.ID)
}

func (c *Claims) passwordExemption(op uint64) galgo.ClientID {
	return markID(c.Actor, fmt.Sprintf("kept at %d: %s", op, c.Digest))
}

// markID cannot collide with the id of a client's idempotency key, because no user is created at the inverted op.
func markID(user schema.Actor, key string) galgo.ClientID {
	return KeyedClientID(schema.Actor{User: user.User, Born: ^user.Born}, key)
}

// KeyedClientID derives the client id of a sessionless request from its user and a key. Logins under such ids are refused,
// because anyone who knew the key could otherwise use up its request numbers.
func KeyedClientID(actor schema.Actor, key string) galgo.ClientID {
	b := binary.LittleEndian.AppendUint32(nil, actor.User)
	b = binary.LittleEndian.AppendUint64(b, actor.Born)
	sum := sha256.Sum256(append(b, key...))
	return partition.NewProducer(partition.SessionlessProducer, sum[:]).ID
}
