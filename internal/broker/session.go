package broker

import (
	"sync"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Session is the result of a login. Its identity is immutable: a new login creates another one.
type Session struct {
	Client galgo.ClientID
	Epoch  uint64 // the op of the login; a later login of the client has a higher one
	Actor  schema.Actor

	conn       *Conn              // that logged in; nil unless SignIn created the session
	fences     *groups.Fences     // shared with the connections that are attached to the session
	credential *sessionCredential // nil unless the session can make changes, or is bound to a connection
	side       bool               // see Sessions.OpenSide
	// producer is zero unless the session is shared. Each of its connections then has a Session of its own.
	producer  galgo.ClientID
	releasing sync.Map // holds the groups.ID of each pending releaseRevoked
}

func (s *Session) isShared() bool { return !s.producer.IsZero() }

// detach reports that a bound session has lost its connection. The sessionReporter does that for a shared one.
func (s *Session) detach() {
	if !s.isShared() && !s.side {
		s.conn.broker.detacher.add(s.end(s.conn.endOperation()))
	}
}

// Caller identifies a request of the session.
func (s *Session) Caller(number uint64) groups.Caller { return s.CallerAs(s, number) }

// CallerAs identifies a request that the session makes on behalf of another session, which Attach has returned.
func (s *Session) CallerAs(other *Session, number uint64) groups.Caller {
	return groups.Caller{
		Actor: s.Actor, Login: s, Client: other.Client, Epoch: other.Epoch, Member: other.Client, Fences: other.fences, Number: number,
		Producer: other.producer,
	}
}

// IsBound implements groups.Login.
func (s *Session) IsBound() bool { return s.conn != nil && s.conn.Session() == s }

// Revalidate reports whether the session is still valid, and unbinds it from its connection if not. A session ends when
// its user is deleted, deactivated or given another password, or when its access token is deleted. A session that does
// not come from a connection's login is always valid.
func (s *Session) Revalidate() bool {
	c := s.conn
	if c == nil {
		return true
	}
	switch view := c.broker.backend.View(); {
	case !view.Holds(s.Actor, s.Epoch), s.isShared() && view.SharedSessionEnded(s.Epoch):
		c.broker.registry.unbind(c, s)
	case s.hasLostToken(view, c.broker):
		s.endWithToken()
	default:
		return true
	}
	return false
}

func (s *Session) end(op schema.Operation) detachRequest {
	return detachRequest{s.Client, s.Epoch, s.Actor.User, op}
}

// isMember reports whether the session is a member of any consumer group.
func (s *Session) isMember(view *metadata.View) bool {
	for range view.Memberships(s.Client) {
		return true
	}
	return false
}
