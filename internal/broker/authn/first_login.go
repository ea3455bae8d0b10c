package authn

import (
	"context"

	"galgo"
	"galgo/internal/metadata"
)

// UserCreator creates the user for a name that awaits its first login, with the permissions of root for that one change. It
// reports whether this node has applied the outcome, which may be a refusal.
type UserCreator func(ctx context.Context, root *Identity, name string) (decided bool)

// Provision creates the user for a name that a certificate or an issuer has proved, if the name awaits its first login; see
// metadata.View.AwaitsFirstLogin. It returns false if the client should try again.
func (a Authenticator) Provision(ctx context.Context, name string) bool {
	if _, known := a.backend.View().User(galgo.NamedID(name)); known {
		return true
	}
	if !a.refresh(ctx) { // Another node may just have stored the user or its ACLs.
		return false
	}
	view := a.backend.View()
	if !view.AwaitsFirstLogin(name) {
		return true
	}
	root, _ := view.User(galgo.NumericID(metadata.RootUser))
	return a.create(ctx, new(passwordIdentity(root)), name)
}
