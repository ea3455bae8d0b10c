package iggy

import (
	"slices"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// The Rust SDK of protocol 0.11 reads the list of nodes whenever it connects, and fails over only to those. On a connection
// that lasts, all others can be new or at new addresses, and the client would then wait for this node for ever.
//
// If a request is refused as unauthenticated, the SDK connects again, reads the list, and repeats the request. Other calls
// can fail meanwhile, so this is done only to a client that has no other node left. The new session is in no group: the SDK's
// consumer joins again, and a program that has joined by its own call gets an error, which is better than waiting for ever.

const (
	// failoverCheckInterval keeps the comparison of the lists, which allocates, off most requests.
	failoverCheckInterval = 250 * time.Millisecond

	// failoverRefusalsMax spares a client that does not reconnect. One refusal is too few, because the SDK first repeats
	// some pings on the same connection.
	failoverRefusalsMax = 2
)

// failoverList tracks the nodes to which such a client can fail over. Only the reading goroutine uses it.
type failoverList struct {
	conn     *conn
	nodes    []backend.Node
	user     *metadata.User // as at the login; nil if this node did not know it yet
	checked  time.Time
	busy     bool // there was a send or poll since the last ping
	refusals int
}

// newFailoverList returns nil for a client that is not known to behave in that way. The nodes at the login count: the SDK reads
// them just before or after it, and does not keep a list that its program asks for.
func newFailoverList(c *conn, v wire.ClientVersion, who schema.Actor) *failoverList {
	if v.SDKName != rustSDK || !v.IsStable() || c.Transport != broker.TransportTCP {
		return nil
	}
	user, _ := c.View().User(galgo.NumericID(who.User))
	return &failoverList{conn: c, nodes: c.Cluster().Nodes, user: user}
}

// refuses reports whether a request should be refused, so that the client connects again.
func (l *failoverList) refuses(r *request) bool {
	c := l.conn
	if !l.noteRequest(r) || c.Begun().Sub(l.checked) < failoverCheckInterval {
		return false
	}
	l.checked = c.Begun()
	m := c.Cluster()
	stranded := !l.hasOtherNode(&m)
	c.KnowsOneNode.Store(stranded)
	if !stranded || l.refusals == failoverRefusalsMax || !isWorthReading(&m) || !l.canSignInAgain(r.session) {
		return false
	}
	l.refusals++
	return true
}

// noteRequest reports whether the request may be refused. The SDK pings in the background, so a program that makes one call
// at a time notices nothing only if its own call is refused.
func (l *failoverList) noteRequest(r *request) (refusable bool) {
	switch {
	case r.Operation == wire.OperationSendMessages, r.Command == wire.CommandPollMessages:
		refusable, l.busy = true, true
	case r.Command == wire.CommandPing:
		refusable, l.busy = !l.busy, false
	}
	return refusable
}

// canSignInAgain reports whether the credentials that the SDK remembers still work. A session can outlast them.
func (l *failoverList) canSignInAgain(s *broker.Session) bool {
	view := l.conn.View()
	now, exists := view.User(galgo.NumericID(s.Actor.User))
	return exists && l.user != nil && now.Name == l.user.Name && now.PasswordOp == l.user.PasswordOp && s.HasUsableCredential(view)
}

func (l *failoverList) hasOtherNode(m *backend.Membership) bool {
	for i, n := range m.Nodes {
		if i != m.Self && slices.ContainsFunc(l.nodes, func(known backend.Node) bool { return known.Address == n.Address && known.TCP == n.TCP }) {
			return true
		}
	}
	return false
}

// isWorthReading reports whether a client could log in now, and would learn of another node that is up.
func isWorthReading(m *backend.Membership) bool {
	var hasLeader, hasOther bool
	for i, n := range m.Nodes {
		if n.Status == backend.NodeHealthy {
			hasLeader = hasLeader || n.Role == backend.RoleLeader
			hasOther = hasOther || i != m.Self && n.TCP != 0
		}
	}
	return hasLeader && hasOther
}
