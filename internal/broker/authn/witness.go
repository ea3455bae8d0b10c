package authn

import (
	"context"
	"sync"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Below level 5 a logout is a mark in the client table, which evicts its oldest marks when it is full. A node that loads
// a snapshot does not know which those were. So a mark, the witness, precedes each token: as long as the table has that one, it also has
// any logout of the token. A node refuses a token whose witness was evicted before that snapshot, rather than revive it.

const (
	// witnessReuse is how long the tokens of a user share a witness, so that logins do not fill the table.
	witnessReuse = time.Minute
	witnessesMax = 1024
	// missingWitness is the name of one that is never made.
	missingWitness = "none"
	// EarlierRelease takes the place of the name in the claims of a release without witnesses.
	EarlierRelease = "earlier release"
)

type witness struct {
	name string
	made time.Time
}

// witnesses holds the last witness that this node has made for each user.
type witnesses struct {
	mu     sync.Mutex
	byUser recent[schema.Actor, witness]
}

func (w *witnesses) last(user schema.Actor) witness {
	w.mu.Lock()
	defer w.mu.Unlock()
	last, _ := w.byUser.get(user)
	return last
}

func (w *witnesses) put(user schema.Actor, last witness) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.byUser.put(user, last)
}

// Witness returns the name of a witness for claims whose op is read afterwards, or "" if they need none. A new witness gets
// the name nonce. If it cannot be made, the login goes on, and only a node that loads a later snapshot refuses it.
func (a Authenticator) Witness(ctx context.Context, who *Identity, nonce string) (name string) {
	view, now := a.backend.View(), a.service.cfg.Clock.Now()
	if view.Level().Has(schema.RecordedLogins) {
		return ""
	}
	last := a.service.witnesses.last(who.Actor)
	if _, exists := view.Client(witnessID(who.Actor, last.name)); exists && now.Sub(last.made) < witnessReuse {
		return last.name
	}
	if id := witnessID(who.Actor, nonce); view.LoginEvicts(id) || a.mark(ctx, who, id) != galgo.CodeOK || !a.isMarked(ctx, id) {
		return missingWitness
	}
	a.service.witnesses.put(who.Actor, witness{nonce, now})
	return nonce
}

func witnessID(user schema.Actor, name string) galgo.ClientID {
	return markID(user, "witness: "+name)
}

// hasWitness reports whether this node has seen the witness of the claims, and so all later marks.
func (c *Claims) hasWitness(view *metadata.View) bool {
	if c.Witness == EarlierRelease { // Refusing them all would end every login in an upgrade.
		return !view.MayHaveEvicted(c.Actor.User, c.Op)
	}
	seen, _ := view.WasMarked(c.Actor.User, witnessID(c.Actor, c.Witness), 0)
	return seen
}
