package httpapi

import (
	"net/http"
	"net/url"
	"strings"

	"galgo"
	"galgo/internal/broker/authn"
)

// Dialect is what differs between the APIs that have a listener each.
type Dialect struct {
	Address string // that the listener binds
	// AnonymousUser is who requests without credentials act as. If it is empty, they are refused.
	AnonymousUser string
	// TrimsSlashes ignores further slashes at both ends of a path.
	TrimsSlashes bool
	// RouteAdvice says where a client finds the routes.
	RouteAdvice string
	// ErrorBody returns what is sent for an error, as JSON. If it is nil, that is the error itself.
	ErrorBody func(*Error) any
}

// Sibling returns a server without routes for another listener. Each accepts the login tokens of the other.
func (s *Server) Sibling(d Dialect) *Server {
	return (&Server{Broker: s.Broker, Config: s.Config, Log: s.Log, tokens: s.tokens, issuers: s.issuers, attempts: s.attempts}).speak(d)
}

// trimSlashes works on the escaped path, because a name may end with an escaped slash.
func trimSlashes(u *url.URL) {
	u.RawPath = "/" + strings.Trim(u.EscapedPath(), "/")
	u.Path, _ = url.PathUnescape(u.RawPath) // EscapedPath is always valid.
}

// anonymous returns the identity of a request without credentials, which any web page could have made.
func anonymous(r *Request) (who authn.Identity, _ error) {
	if err := r.checkNoForeignPage(); err != nil {
		return who, err
	}
	name, known := r.Server.dialect.AnonymousUser, false
	code := r.Try(func() galgo.Code {
		if who, known = r.Conn.Auth().Trust(galgo.NamedID(name)); !known {
			return galgo.CodeResourceNotFound
		}
		return galgo.CodeOK
	})
	if code == galgo.CodeResourceNotFound {
		return who, Coded(galgo.CodeAccessTokenMissing, "the request has no credentials, and the anonymous user %q is unknown or inactive", name)
	}
	return who, r.Refusal(code)
}

func (d *Dialect) refusePath(r *http.Request) *Error {
	return Refuse(http.StatusNotFound, "no route has the path %q", r.URL.EscapedPath()).Advise(d.RouteAdvice + "; write a / in a name as %2F")
}
