package broker

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"time"

	"galgo"
	"galgo/internal/broker/auth"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// NewToken describes an access token to create.
type NewToken struct {
	User   galgo.Identifier // zero for the caller
	Name   string
	Expiry uint64 // µs from now; 0 and galgo.Never mean never
}

// CreateToken creates an access token. Only the request that has created the token returns it. A refusal or a retry
// returns "".
func (c *Conn) CreateToken(ctx context.Context, s *Session, r RequestID, t NewToken) (a metadata.Response, token string) {
	token = auth.NewToken()
	view, forUser := c.View(), t.User != galgo.Identifier{}
	op, about := schema.OperationCreateToken, []byte(t.Name)
	if forUser {
		op, about = schema.OperationCreateUserToken, append(schema.UserRequest{User: t.User}.Append(nil), t.Name...)
	}
	origin := s.credential.origin(view)
	if c.broker.options.IndependentTokens || forUser && view.Allows(s.Actor, metadata.RuleManageUsers, 0, 0) {
		origin = metadata.TokenOrigin{Maker: metadata.MadeByAdministrator}
	}
	switch {
	case s.hasLostToken(view, c.broker):
		return refused(op, galgo.CodeUnauthenticated), ""
	case t.outlives(origin, c.broker.clock.Now()) && !isRetry(view, s, r):
		c.Warn("access token refused: "+auth.OutlivingReason+"; "+auth.OutlivingAdvice, slog.Uint64("user", uint64(s.Actor.User)))
		c.Audit(s.Actor, op.String(), galgo.CodeInvalidPersonalAccessTokenExpiry, slog.String("token_name", t.Name))
		return refused(op, galgo.CodeInvalidPersonalAccessTokenExpiry), ""
	}
	stored := metadata.NewToken{Name: t.Name, Expiry: t.Expiry, Hash: auth.HashToken(token), Origin: origin}
	fields := schema.Body(stored)
	if forUser {
		fields = metadata.NewUserToken{User: t.User, Token: stored}
	}
	a = c.changeWithSecret(ctx, s, r, op, about, fields)
	var ok [4]byte
	if a.Outcome != metadata.OutcomeReply || a.Operation != op || !bytes.Equal(a.Body, schema.AppendResultOK(ok[:0])) {
		return a, ""
	}
	if stored.Origin.Maker == metadata.MadeByToken {
		c.broker.authn.NoteToken(s.loginKey(), a.Op)
	}
	return a, token
}

// origin returns what the tokens of a session rest on. The token of galgo login stands for the credential that has made it.
func (c *sessionCredential) origin(view *metadata.View) metadata.TokenOrigin {
	switch t := c.currentToken(view); {
	case t == nil:
		return metadata.TokenOrigin{Maker: metadata.MadeByLogin, ExpiresAt: c.expiresAt}
	case t.Name == auth.SavedLoginName:
		origin := t.Origin
		origin.Maker = cmp.Or(origin.Maker, metadata.MadeByLogin) // An earlier release may have stored it without an origin.
		return origin
	default:
		return metadata.TokenOrigin{Maker: metadata.MadeByToken, ExpiresAt: t.ExpiresAt, Parent: t.Hash}
	}
}

// outlives reports whether the token would expire after its origin. It is then refused rather than
// shortened, because its program would stop at a time that nobody expects.
func (t *NewToken) outlives(origin metadata.TokenOrigin, now time.Time) bool {
	if origin.ExpiresAt == 0 {
		return false
	}
	left := origin.ExpiresAt - min(origin.ExpiresAt, uint64(now.UnixMicro()))
	return t.Expiry == 0 || t.Expiry > left
}
