package httpapi

import (
	"net/http"
	"time"

	"galgo"
	"galgo/internal/broker"
)

// Request is what a route gets. It belongs to the goroutine of the route, until the route returns.
type Request struct {
	*http.Request
	Server *Server
	Conn   *broker.Conn
	// Who asks, and a session of a guest for reads, polls and offsets. Session is nil on an open route.
	Who     broker.Identity
	Session *broker.Session
	// Client is what the login said of the software.
	Client Client

	w         http.ResponseWriter
	answering bool
	status    int     // of the answer, for its trace
	token     *claims // nil unless the credentials are a token of a login
	checkedAt uint64  // op of the metadata at which the credentials held
	withheld  bool    // a refusal was written in the place of the answer
	body      body
	attempt   *attempt
	query     *broker.Query
	messages  *broker.Messages
}

// Identifier reads a wildcard of the path: digits are an id, all else a name.
func (r *Request) Identifier(wildcard string) (galgo.Identifier, error) {
	id, err := galgo.ParseIdentifier(r.PathValue(wildcard))
	if err != nil {
		return id, Invalid(wildcard, "the %s in the path is neither an id nor a name of 1 to %d bytes of UTF-8", wildcard, galgo.NameMax)
	}
	return id, nil
}

// Try runs a call of the broker that may be repeated, until the node takes it or some seconds have passed. Behind a load
// balancer the client may have just made a thing or a right at another node, so this node catches up before it refuses.
func (r *Request) Try(call func() galgo.Code) galgo.Code {
	checked := func() galgo.Code {
		if !r.stillSignedIn() {
			return galgo.CodeUnauthenticated
		}
		return call()
	}
	r.Conn.Begin()
	return r.Conn.Insist(r.Context(), func() galgo.Code {
		known := r.Server.Broker.AppliedOp()
		code := checked()
		if status := statusOf(code); status != http.StatusNotFound && status != http.StatusForbidden {
			return code
		}
		switch {
		case !r.Conn.Refresh(r.Context()):
			return galgo.CodeTransientNotAccepted
		case r.Server.Broker.AppliedOp() == known:
			return code
		}
		return checked()
	})
}

// Query begins to read the metadata, with all that any node had acknowledged when the request came. The query holds a share of
// the memory budget until the next Query, Poll or Unburden, or the end of the route.
func (r *Request) Query() (*broker.Query, error) {
	r.Unburden()
	code := r.Try(func() (code galgo.Code) {
		if !r.Conn.Refresh(r.Context()) {
			return galgo.CodeTransientNotAccepted
		}
		if !r.stillSignedIn() {
			return galgo.CodeUnauthenticated
		}
		r.query, code = r.Conn.Query(r.Context(), r.Session)
		return code
	})
	return r.query, r.Refusal(code)
}

// Unburden gives back what the request holds of the memory budget: the last query, the last polled messages and the share of
// the body. A request holds nothing while it waits for more, or two could wait for each other.
func (r *Request) Unburden() {
	if r.query != nil {
		r.query.Done()
	}
	if r.messages != nil {
		r.messages.Release()
	}
	r.Conn.Release(r.body.charge)
	r.query, r.messages, r.body.charge = nil, nil, 0
}

func (r *Request) release() {
	r.Unburden()
	r.body.recycle()
}

// PolledRecently reports whether the user has read messages over HTTP at this node in the last ten minutes.
func (r *Request) PolledRecently() bool {
	last, ok := r.Server.lastPolls.Load(r.Who.Actor.User)
	return ok && time.Since(last.(time.Time)) < 10*time.Minute
}
