package httpapi

import (
	"net/http"
	"time"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/limits"
)

// Request is what a route gets. It belongs to the goroutine of the route, until the route returns.
type Request struct {
	*http.Request
	Server *Server
	Conn   *broker.Conn
	// Who is the authenticated caller. Session serves its reads, polls and offset writes; it is not
	// replicated, and is nil on an open route.
	Who     authn.Identity
	Session *broker.Session
	// Client is the client software, as given at login.
	Client Client
	// HashesKeys is set by a route before Send, if its split function will place keys.
	HashesKeys bool

	w          http.ResponseWriter
	needs      permission.Name // see Route.Needs
	responding bool
	status     int     // of the response, for its trace
	token      *claims // nil unless the credentials are a login token
	checkedAt  uint64  // metadata op at which the credentials were last valid
	withheld   bool    // an error was written instead of the route's response
	body       body
	attempt    *attempt
	whyFull    string // see broker.Conn.WhyFull; of the last try of a send
	query      *broker.Query
	messages   *fetch.Messages
	spooled    spooled
	hold       *limits.Hold
}

// Identifier parses a path wildcard: digits are an id, anything else is a name.
func (r *Request) Identifier(wildcard string) (galgo.Identifier, error) {
	id, err := galgo.ParseIdentifier(r.PathValue(wildcard))
	if err != nil {
		return id, Invalid(wildcard, "the %s in the path is neither an id nor a name of 1 to %d bytes of UTF-8", wildcard, galgo.NameMax)
	}
	return id, nil
}

// Try runs a broker call that is safe to retry, until the node accepts it or a few seconds have
// passed. Behind a load balancer the client may have just created a resource or a permission
// through another node, so this node catches up before it returns 404 or 403.
func (r *Request) Try(call func() galgo.Code) galgo.Code {
	checked := func() galgo.Code {
		if !r.stillSignedIn() {
			return galgo.CodeUnauthenticated
		}
		return call()
	}
	r.Conn.Begin()
	return r.Conn.Retry(r.Context(), func() galgo.Code {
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

// CatchUp waits until this node has every change of the metadata that any node acknowledged before the request.
func (r *Request) CatchUp() error {
	return r.Refusal(r.Try(func() galgo.Code {
		if !r.Conn.Refresh(r.Context()) {
			return galgo.CodeTransientNotAccepted
		}
		return galgo.CodeOK
	}))
}

// Query starts a metadata read that includes every change acknowledged by any node before the
// request. The query holds part of the memory budget until the next Query, Poll or ReleaseMemory,
// or the end of the route.
func (r *Request) Query() (*broker.Query, error) {
	r.ReleaseMemory()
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

// ReleaseMemory returns the request's reservations to the memory budget: those of the last query, the last polled
// messages and the body. A request must hold no reservation while it waits for more, or two requests could deadlock.
func (r *Request) ReleaseMemory() {
	r.endHold()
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
	r.ReleaseMemory()
	r.body.recycle()
}

// PolledRecently reports whether the user has read messages over HTTP at this node in the last ten minutes.
func (r *Request) PolledRecently() bool {
	last, ok := r.Server.lastPolls.Load(r.Who.Actor.User)
	return ok && time.Since(last.(time.Time)) < 10*time.Minute
}
