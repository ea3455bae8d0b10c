package authn

import "galgo/internal/metadata"

// OfSession returns the identity of a live session, for a change that runs outside it. token is nil if it rests on none.
func OfSession(u *metadata.User, token *metadata.Token) Identity {
	if token != nil {
		return tokenIdentity(u, token)
	}
	return passwordIdentity(u)
}
