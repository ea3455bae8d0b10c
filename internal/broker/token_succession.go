package broker

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// successorAdvice is needed because a thief can replace a leaked token too.
const successorAdvice = "to end the successor too, sign in with another credential and run galgo token delete"

// loginKey identifies the login of a session.
func (s *Session) loginKey() authn.LoginKey {
	if id := s.credential.claimsID; id != "" {
		return authn.LoginKey{Claims: id}
	}
	return authn.LoginKey{Session: s.Epoch}
}

// heldToken returns metadata.TokenDeletion.By for a session that deletes a token: the one with which it has signed in or, if
// it deletes that, the last one that its login has made. Any other that the deleted one has made may be a thief's.
func (b *Broker) heldToken(view *metadata.View, s *Session, deleted string) (op uint64) {
	switch own := s.credential.currentToken(view); {
	case own == nil:
		return 0
	case own.Name == deleted:
		return b.authn.LastToken(s.loginKey())
	default:
		return own.Op
	}
}

// replaceableToken finds a token of the session's user. It returns nil unless the session has signed in with a token.
func replaceableToken(view *metadata.View, s *Session, name string) (*metadata.User, *metadata.Token) {
	if u, ok := view.User(galgo.NumericID(s.Actor.User)); ok && s.credential.currentToken(view) != nil {
		for t := range view.Tokens(u) {
			if t.Name == name {
				return u, t
			}
		}
	}
	return nil, nil
}

// TokenSuccessor names the token that would take the place of one that the session deletes, or returns "".
func (q *Query) TokenSuccessor(name string) string {
	if u, old := replaceableToken(q.view, q.by, name); old != nil {
		if t := q.view.SuccessorOf(u, old, q.conn.broker.heldToken(q.view, q.by, name)); t != nil {
			return t.Name
		}
	}
	return ""
}

// reportSuccession logs and audits the token that has taken the place of one that a change has deleted.
func reportSuccession(ctx context.Context, c *Conn, s *Session, before *metadata.View, change *Change, op uint64) {
	if change.Operation != schema.OperationDeleteToken || op <= before.Op() {
		return
	}
	deleted, _ := schema.DecodeDeleteTokenRequest(change.Body) // No token has the empty name.
	u, old := replaceableToken(before, s, deleted.Name)
	if old == nil || !c.Reach(context.WithoutCancel(ctx), op) { // The deletion may have ended the connection.
		return
	}
	held := c.broker.heldToken(before, s, old.Name)
	was, known := before.TokenAt(u.ID, held)
	isChild := !known || was.Origin.Parent == old.Hash // One that the login has made may be newer than the view.
	t, stays := c.View().TokenAt(u.ID, held)
	if isChild && stays && t.Origin == old.SuccessorOrigin() {
		about := []slog.Attr{slog.String("token_name", old.Name), slog.String("successor", t.Name), slog.String("advice", successorAdvice)}
		c.Warn("an access token has taken the place of the deleted one that had made it", append(about, slog.Uint64("user", uint64(u.ID)))...)
		c.Audit(s.Actor, "replace token", galgo.CodeOK, about...)
	}
}
