package broker

import (
	"galgo"
	"galgo/internal/metadata"
)

// Session is what a login opens, and what a connection is bound to then. It never changes: a new login makes
// another one.
type Session struct {
	Client galgo.ClientID
	Epoch  uint64 // the op of the login; a later login of the client has a higher one
	Actor  metadata.Actor

	tenures *Tenures      // shared with the connections that are served as this session too
	token   *sessionToken // nil after a login by password
}

// isAlive reports whether a session is one that its user has, and has not lost.
func (s *Session) isAlive(view *metadata.View) bool {
	c, ok := view.Client(s.Client)
	return ok && c.Epoch == s.Epoch && c.User == s.Actor.User && !c.Detached && view.Holds(s.Actor, s.Epoch)
}

// isMember reports whether the session is a member of any consumer group.
func (s *Session) isMember(view *metadata.View) bool {
	for range view.Memberships(s.Client) {
		return true
	}
	return false
}
