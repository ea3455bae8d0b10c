package authn

import (
	"context"
	"sync"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Below level 5 a logout is a mark in the client table, which evicts its oldest marks when it is full. A node that restarts
// no longer knows which those were. So a mark, the witness, precedes each token: as long as the table has that one, it also has
// any logout of the token. A node refuses a token whose witness was evicted before its start, rather than revive it.

const (
	// witnessReuse is how long the tokens of a user share a witness, so that logins do not fill the table.
	witnessReuse = time.Minute
	witnessesMax = 1024
)

type witness struct {
	id   galgo.ClientID
	made time.Time
}

// witnesses holds the last witness that this node has made for each user.
type witnesses struct {
	mu     sync.Mutex
	byUser recent[metadata.Actor, witness]
}

func (w *witnesses) last(user metadata.Actor) witness {
	w.mu.Lock()
	defer w.mu.Unlock()
	last, _ := w.byUser.get(user)
	return last
}

func (w *witnesses) put(user metadata.Actor, last witness) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.byUser.put(user, last)
}

// Witness must precede the op of claims that are Witnessed. A failure does not prevent the login: it can only make a
// node refuse the claims after a restart.
func (a Authenticator) Witness(ctx context.Context, who *Identity, nonce string) {
	view, now := a.backend.View(), a.service.cfg.Clock.Now()
	if view.Level() >= schema.Level5 {
		return
	}
	last := a.service.witnesses.last(who.Actor)
	if _, exists := view.Client(last.id); exists && now.Sub(last.made) < witnessReuse {
		return
	}
	if id := markID(who.Actor, "witness: "+nonce); a.mark(ctx, who, id) == galgo.CodeOK && a.isMarked(ctx, id) {
		a.service.witnesses.put(who.Actor, witness{id, now})
	}
}
