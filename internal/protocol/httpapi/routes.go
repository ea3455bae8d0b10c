package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/broker/quota"
	"galgo/internal/metadata/policy"
	"galgo/internal/protocol/transport"
)

const anyPath = "/"

// Route is a method and a path, with their handler.
type Route struct {
	// Pattern is as for http.ServeMux, with a method. Error responses quote the wildcards {stream},
	// {topic}, {partition}, {group}, {user} and {token}.
	Pattern string
	// Kind is the request's category in metrics.
	Kind broker.Kind
	// Uncounted excludes the request from metrics and traces: files, probes, and streams, whose
	// duration is meaningless.
	Uncounted bool
	// Open routes need no credentials, and accept only short request bodies.
	Open bool
	// NamedOrigins rejects web pages that the OriginGuard does not allow, even with valid
	// credentials.
	NamedOrigins bool
	// Needs is the permission that a 403 names. Sends, polls and offsets need not set it.
	Needs permission.Name
	// Serve writes the response, or returns an *Error or a *galgo.Error. An error after the
	// response has begun aborts the connection, so that the client does not mistake a partial
	// response for a complete one.
	Serve func(*Request) error
}

func (r *Route) needs() permission.Name {
	switch {
	case r.Needs != "":
		return r.Needs
	case r.Kind == broker.KindSend:
		return permission.SendMessages
	case r.Kind == broker.KindPoll, r.Kind == broker.KindOffset:
		return permission.PollMessages
	}
	return ""
}

// WithNeeds sets Route.Needs from a table of patterns, and returns the routes.
func WithNeeds(needs map[permission.Name][]string, routes []Route) []Route {
	for name, patterns := range needs {
		for i := range routes {
			if slices.Contains(patterns, routes[i].Pattern) {
				routes[i].Needs = name
			}
		}
	}
	return routes
}

// Handle adds routes. Call it before Serve. It panics if two routes have the same pattern.
func (s *Server) Handle(routes ...Route) {
	for _, route := range routes {
		s.mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) { s.serve(&route, w, r) })
	}
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !s.serving.TryAcquire(1) {
		s.dialect.writeError(w, busy())
		return
	}
	defer s.serving.Release(1)
	control := http.NewResponseController(w)
	if r.ContentLength != 0 {
		_ = control.SetReadDeadline(time.Now().Add(StallTime)) // fails only if there is no connection
	}
	defer func() { _ = control.SetWriteDeadline(time.Now().Add(StallTime)) }() // for what net/http still has to write
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	if s.dialect.TrimsSlashes {
		trimSlashes(r.URL)
	}
	// The mux would redirect such a path, and a DELETE of the topic ".." would reach its stream.
	if p := r.URL.EscapedPath(); p != path.Clean(p) || p[0] != '/' {
		s.dialect.writeError(w, Refuse(http.StatusNotFound, "no route has the path %q", p).Advise("leave out empty parts and a / at the end; write a dot that is a name as %2E"))
		return
	}
	s.mux.ServeHTTP(w, r)
}

// RoutesAt returns the patterns of the routes that match a path.
func (s *Server) RoutesAt(path string) []string {
	_, patterns := s.match(&url.URL{Path: path})
	return patterns
}

func (s *Server) match(u *url.URL) (methods, patterns []string) {
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		if _, pattern := s.mux.Handler(&http.Request{Method: method, URL: u}); pattern != anyPath {
			methods, patterns = append(methods, method), append(patterns, pattern)
		}
	}
	return methods, patterns
}

func (s *Server) noRoute(w http.ResponseWriter, r *http.Request) {
	allowed, _ := s.match(r.URL)
	if len(allowed) == 0 {
		s.dialect.writeError(w, s.dialect.refusePath(r))
		return
	}
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	s.dialect.writeError(w, Refuse(http.StatusMethodNotAllowed, "the path %q does not allow %s", r.URL.EscapedPath(), r.Method).Advise("use "+strings.Join(allowed, " or ")))
}

func (s *Server) serve(route *Route, w http.ResponseWriter, req *http.Request) {
	r := &Request{Request: req, Server: s, Conn: s.Broker.NewRequestConn(broker.TransportHTTP, req.RemoteAddr), w: w, needs: route.needs()}
	r.Conn.Certificate, r.Conn.CertifiedUntil = s.certificateOf(req), transport.CertificateExpiry(req.TLS)
	defer r.release()
	begun := r.Conn.Begun()
	refusal := r.asError(r.finishSpooled(r.run(route)))
	code := refusal.counted()
	if refusal != nil && refusal.Status >= http.StatusInternalServerError {
		r.endAttempt(false) // before the error is sent, because the retry may follow at once
	}
	cut := refusal != nil && r.responding
	if refusal != nil && !cut {
		adapted := r.Client.adapt(refusal)
		r.status = adapted.Status
		if code.Retriable() && s.Broker.CannotServe() { // A load balancer may pass the next connection to another node.
			w.Header().Set("Connection", "close")
		}
		s.dialect.writeError(w, adapted)
	}
	r.count(route, begun, code)
	if r.attempt != nil {
		// The context is checked first: after the flush, a client may close because it has its
		// response.
		r.endAttempt(!cut && r.Context().Err() == nil && r.Flush() == nil)
	}
	if cut {
		panic(http.ErrAbortHandler)
	}
}

// count records a request in metrics and traces. A request with rejected credentials counts as a
// login, so that password guessing is visible on every route.
func (r *Request) count(route *Route, begun time.Time, code galgo.Code) {
	served := broker.Served{Kind: route.Kind, Begun: begun, Code: code}
	if !route.Open && r.Session == nil && !code.Retriable() {
		served.Kind = broker.KindLogin
	} else if route.Uncounted {
		return
	}
	if r.Server.Broker.Traces() {
		_, template, _ := strings.Cut(route.Pattern, " ")
		served.HTTP = &broker.ServedHTTP{Method: r.Method, Route: template, Status: r.status, TLS: r.TLS != nil, Header: r.Header}
	}
	r.Conn.Served(served)
}

// run runs a route and turns its panic into an error. Routes own no state of the node, so it can
// keep serving other clients.
func (r *Request) run(route *Route) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = galgo.Errorf(galgo.CodeError, "internal server error")
			r.Server.Log.Error("an HTTP handler panicked, which is a bug; the request fails, and the node keeps serving", "route", route.Pattern, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
		}
	}()
	if route.NamedOrigins {
		if err := r.Server.guard.Check(r.Request); err != nil {
			return err
		}
	}
	if !route.Open {
		if err := r.authenticate(); err != nil {
			return err
		}
	}
	if route.Kind == broker.KindPoll {
		r.Server.lastPolls.Store(r.Who.Actor.User, time.Now())
	}
	if err := r.awaitQuota(route.Kind); err != nil {
		return err
	}
	return route.Serve(r)
}

// awaitQuota runs before the body is read.
func (r *Request) awaitQuota(kind broker.Kind) error {
	d := policy.Produce
	if kind == broker.KindPoll {
		d = policy.Consume
	}
	if r.Session == nil || kind != broker.KindSend && kind != broker.KindPoll {
		return nil
	}
	if err := r.Server.Broker.Quotas().Wait(r.Context(), quota.Client{Actor: r.Who.Actor}, d); err != nil {
		return overQuota(r, err)
	}
	return nil
}

// overQuota returns the response to an error of quota.Meter.Wait.
func overQuota(r *Request, err error) error {
	exceeded, ok := errors.AsType[*quota.Exceeded](err)
	if !ok {
		return r.refusal(galgo.CodeTransientNotAccepted, "")
	}
	r.w.Header().Set("Retry-After", fmt.Sprint(int(min(exceeded.Delay, quota.WaitMax).Seconds())+1))
	return Refuse(http.StatusTooManyRequests, "%v"+nothingDone, exceeded).Advise("try again later, or have the quota raised")
}
