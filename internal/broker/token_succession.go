package broker

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// successorAdvice is needed because the newest token that a leaked one has made may be a thief's.
const successorAdvice = "to end the successor too, sign in with another credential and run galgo token delete"

// replaceableToken finds a token of the session's user. It returns nil unless the session has signed in with a token.
func replaceableToken(view *metadata.View, s *Session, name string) (*metadata.User, *metadata.Token) {
	if u, ok := view.User(galgo.NumericID(s.Actor.User)); ok && view.Level() >= schema.Level5 && s.credential.currentToken(view) != nil {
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
		if t := q.view.SuccessorOf(u, old, q.by.credential.tokenOp); t != nil {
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
	for t := range c.View().Tokens(u) {
		was, known := before.TokenAt(u.ID, t.Op)
		isChild := known && was.Origin.Parent == old.Hash || !known && t.Op < op && old.Op == s.credential.tokenOp // It may be newer than the view.
		if isChild && t.Origin == old.SuccessorOrigin() {
			about := []slog.Attr{slog.String("token_name", old.Name), slog.String("successor", t.Name), slog.String("advice", successorAdvice)}
			c.Warn("an access token has taken the place of the deleted one that had made it", append(about, slog.Uint64("user", uint64(u.ID)))...)
			c.Audit(s.Actor, "replace token", galgo.CodeOK, about...)
		}
	}
}
