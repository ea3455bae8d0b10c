package authn

import (
	"context"
	"log/slog"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Revoke ends a login on all nodes. None of its tokens is valid beyond expiry.
func (a Authenticator) Revoke(ctx context.Context, who *Identity, c *Claims, expiry time.Time) galgo.Code {
	id, view := c.revocation(), a.backend.View()
	if !view.Level().Has(schema.RecordedLogins) {
		return a.mark(ctx, who, id)
	}
	if view.CountLogouts(c.Actor.User) == metadata.LogoutsMax {
		a.service.cfg.Limits.Refused(metadata.LimitLogoutsPerUser, slog.Uint64("user", uint64(c.Actor.User)))
	}
	return a.Record(ctx, metadata.LoginOp{Step: metadata.LoginRevoke, User: c.Actor, ID: id, ExpiresAt: uint64(expiry.UnixMicro())})
}

// Record replicates a fact about logins. It needs level 5.
func (a Authenticator) Record(ctx context.Context, op metadata.LoginOp) galgo.Code {
	response, ok := await.Call(ctx, a.waiter, func(done func(metadata.Response)) {
		a.backend.Metadata(metadata.Request{Operation: schema.OperationLogin, Body: op.Encode()}, done)
	}, nil)
	if !ok {
		return galgo.CodeTransientNotCommitted
	}
	_, code := backend.Result(response, galgo.CodeError, galgo.CodeError)
	return code
}

// isRevoked also reports true for a login whose logout this node may have missed; see Witness.
func isRevoked(view *metadata.View, u *metadata.User, c *Claims) bool {
	if c.ID == "" {
		return false
	}
	id := c.revocation()
	marked, known := view.WasMarked(u.ID, id, c.Op)
	// A new password has removed the witness. The exemption, without which such a login ends, is one too.
	inDoubt := !known && c.Witness != "" && u.SessionsFrom <= c.Op && !c.hasWitness(view)
	return marked || inDoubt || view.IsLoggedOut(u.ID, metadata.LoginID(id), c.Op)
}
