package authn

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// seenLogouts remembers the logouts that this node has seen in the client table. Below level 5 only that table replicates
// them, and it forgets them when it is full.
type seenLogouts struct {
	mu  sync.RWMutex
	ids recent[galgo.ClientID, bool]
}

func (l *seenLogouts) add(id galgo.ClientID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ids.put(id, true)
}

func (l *seenLogouts) has(id galgo.ClientID) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	seen, _ := l.ids.get(id)
	return seen
}

// Revoke ends a login on all nodes. None of its tokens is valid beyond expiry.
func (a Authenticator) Revoke(ctx context.Context, who *Identity, c *Claims, expiry time.Time) galgo.Code {
	id, view := c.revocation(), a.backend.View()
	if view.Level() < schema.Level5 {
		code := a.mark(ctx, who, id)
		if code == galgo.CodeOK {
			a.service.logouts.add(id)
		}
		return code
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

func (a Authenticator) isRevoked(view *metadata.View, c *Claims) bool {
	if c.ID == "" {
		return false
	}
	id := c.revocation()
	if _, marked := view.Client(id); marked {
		a.service.logouts.add(id)
	}
	return a.service.logouts.has(id) || view.IsLoggedOut(c.Actor.User, metadata.LoginID(id), c.Op)
}
