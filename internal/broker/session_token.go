package broker

import (
	"sync/atomic"

	"galgo/internal/broker/authn"
	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// sessionToken is the access token that opened a session. The session ends when another session
// deletes the token. It survives the token's expiry, and a deletion by the session itself, because
// programs for Apache Iggy log in once and then rotate their tokens.
type sessionToken struct {
	*metadata.Token
	deletedBySession atomic.Bool
}

// tokenOf returns nil for an identity that has no access token.
func tokenOf(view *metadata.View, who *authn.Identity) *sessionToken {
	if who.Credential().Kind != metadata.CredentialToken {
		return nil
	}
	if t, ok := view.TokenAt(who.Actor.User, who.Credential().Op); ok {
		return &sessionToken{Token: t}
	}
	return nil
}

func (t *sessionToken) isRevoked(view *metadata.View, c clock.Clock) bool {
	return t != nil && view.WasDeleted(t.Token) && !t.deletedBySession.Load() && !authn.HasExpired(t.Token, c)
}

// noteChange is called before a change is proposed, so that no later request finds the token
// revoked.
func (t *sessionToken) noteChange(view *metadata.View, change *Change) {
	if t != nil && t.isDeletedBy(view, change) {
		t.deletedBySession.Store(true)
	}
}

func (t *sessionToken) isDeletedBy(view *metadata.View, change *Change) bool {
	switch change.Operation {
	case schema.OperationDeleteToken:
		req, err := schema.DecodeDeleteTokenRequest(change.Body)
		return err == nil && req.Name == t.Name
	case schema.OperationDeleteUserToken:
		req, err := schema.DecodeDeleteUserTokenRequest(change.Body)
		u, known := view.User(req.User)
		return err == nil && known && u.ID == t.User && req.Name == t.Name
	}
	return false
}
