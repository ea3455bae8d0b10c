package broker

import (
	"cmp"
	"context"
	"sync/atomic"

	"galgo"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// sessionCredential is what a session has signed in with.
//
// A session ends when its access token expires or is deleted. Only if the session deletes the token itself does it go on,
// because programs for Apache Iggy log in once and then replace their tokens.
type sessionCredential struct {
	tokenOp   uint64          // 0 without an access token
	token     *metadata.Token // nil if it was gone when the connection joined the session
	expiresAt uint64          // µs, of the token or certificate; 0: never
	claimsID  string          // see authn.Identity
	deletions atomic.Int32    // of the token by the session, which are in progress or have succeeded
	swept     atomic.Bool     // the cleaner has removed the token, which the metadata remembers only for a while
}

func newSessionCredential(view *metadata.View, user uint32, tokenOp, expiresAt uint64) *sessionCredential {
	c := &sessionCredential{tokenOp: tokenOp, expiresAt: expiresAt}
	if tokenOp == 0 {
		return c
	}
	if t, ok := view.TokenAt(user, tokenOp); ok {
		c.token, c.expiresAt = t, t.ExpiresAt
	}
	return c
}

func credentialOf(view *metadata.View, who *authn.Identity) *sessionCredential {
	c := newSessionCredential(view, who.Actor.User, who.TokenOp(), cmp.Or(who.ExpiresAt, who.CertifiedUntil))
	c.claimsID = who.ClaimsID
	return c
}

// currentToken returns the access token as a view has it, or nil.
func (c *sessionCredential) currentToken(view *metadata.View) *metadata.Token {
	if c == nil || c.token == nil {
		return nil
	}
	t, _ := view.TokenWithHash(c.token.Hash)
	return t
}

// hasLostToken reports whether the session has ended with its access token.
func (s *Session) hasLostToken(view *metadata.View, b *Broker) bool {
	c := s.credential
	if c == nil || c.tokenOp == 0 {
		return false
	}
	expires := c.expiresAt != 0 && !b.options.IndependentTokens && !c.outlastsExpiry()
	switch {
	case c.currentToken(view) != nil:
		grace := b.options.ExpiryGrace
		return expires && grace > 0 && c.expiresAt <= uint64(b.clock.Now().Add(-grace).UnixMicro())
	case expires && authn.HasExpired(c.expiresAt, b.clock):
		return true
	case c.deletions.Load() > 0 || c.wasSwept(view):
		return false
	}
	// Somebody has deleted it. The metadata ends a shared session for that, and knows whether it was another of its
	// connections.
	return !s.isShared()
}

func (c *sessionCredential) wasSwept(view *metadata.View) bool {
	if !c.swept.Load() && c.token != nil && view.WasSwept(c.token) {
		c.swept.Store(true)
	}
	return c.swept.Load()
}

// outlastsExpiry reports whether the session outlasts the expiry of a token that its user has made with the password.
// Java's SDK goes on after it has deleted a token of 50 ms, and the end of galgo login must not break off a long export.
func (c *sessionCredential) outlastsExpiry() bool {
	t := c.token
	byPassword := t != nil && (t.Origin == metadata.TokenOrigin{Maker: metadata.MadeByLogin} || t.Origin.Maker == metadata.MadeByUnknown)
	return byPassword && (c.deletions.Load() > 0 || t.Name == auth.SavedLoginName)
}

// HasUsableCredential reports whether the token or certificate of the session, if it has one, would admit a new login.
func (s *Session) HasUsableCredential(view *metadata.View) bool {
	c := s.credential
	return (c.tokenOp == 0 || c.currentToken(view) != nil) && !authn.HasExpired(c.expiresAt, s.conn.broker.clock)
}

// endWithToken ends a session that has lost its token. The metadata does not know of that.
func (s *Session) endWithToken() {
	if s.conn.EndSession(s); s.isShared() { // Otherwise another connection could join it.
		s.conn.Forget(s)
	}
}

// beginTokenDeletion prepares a change that may delete a token. The caller passes the response to end. The session is
// exempted in advance, so that none of its other requests finds the token gone.
func (s *Session) beginTokenDeletion(ctx context.Context, conn *Conn, change *Change) (end func(*metadata.Response)) {
	view := conn.View()
	own, name := s.credential.currentToken(view), ""
	switch change.Operation {
	case schema.OperationDeleteToken:
		if req, err := schema.DecodeDeleteTokenRequest(change.Body); err == nil {
			d := metadata.TokenDeletion{Name: req.Name, By: conn.broker.heldToken(view, s, req.Name)}
			name, change.Body = d.Name, d.Append(nil) // This also drops any By that a client has appended.
		}
	case schema.OperationDeleteUserToken:
		req, err := schema.DecodeDeleteUserTokenRequest(change.Body)
		if u, known := view.User(req.User); err == nil && known && u.ID == s.Actor.User {
			name = req.Name
		}
	}
	if own == nil || own.Name != name || !own.SparesItsDeleter() {
		return func(*metadata.Response) {}
	}
	s.credential.deletions.Add(1)
	return func(reply *metadata.Response) {
		// A repeated request number gets the success of an earlier request, so the view has to confirm it.
		code, _, err := schema.SplitResult(reply.Body)
		if err != nil || code != galgo.CodeOK || reply.Op <= view.Op() || !conn.Reach(ctx, reply.Op) || s.credential.currentToken(conn.View()) != nil {
			s.credential.deletions.Add(-1)
		}
	}
}

// Login returns the identity of the session, or nil if its login has ended.
func (q *Query) Login() *authn.Identity {
	s, b := q.by, q.conn.broker
	u, exists := q.view.User(galgo.NumericID(s.Actor.User))
	entry, live := q.view.Client(s.Client)
	if !exists || u.Actor() != s.Actor || !live || entry.Epoch != s.Epoch || entry.Detached || s.credential == nil || s.hasLostToken(q.view, b) {
		return nil
	}
	token := s.credential.currentToken(q.view)
	if token != nil && authn.HasExpired(token.ExpiresAt, b.clock) { // The session has outlasted it, but no new one can begin with it.
		token = nil
	}
	return new(authn.OfSession(u, token))
}
