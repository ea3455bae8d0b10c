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
func (a Authenticator) Revoke(ctx context.Context, c *Claims, expiry time.Time) galgo.Code {
	if a.backend.View().CountLogouts(c.Actor.User) == metadata.LogoutsMax {
		a.service.cfg.Limits.Refused(metadata.LimitLogoutsPerUser, slog.Uint64("user", uint64(c.Actor.User)))
	}
	return a.Record(ctx, metadata.LoginOp{Step: metadata.LoginRevoke, User: c.Actor, ID: c.revocation(), ExpiresAt: uint64(expiry.UnixMicro())})
}

// Record replicates a fact about logins.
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

func isRevoked(view *metadata.View, c *Claims) bool {
	return c.ID != "" && view.IsLoggedOut(c.Actor.User, metadata.LoginID(c.revocation()), c.Op)
}
