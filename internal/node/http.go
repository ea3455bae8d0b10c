package node

import (
	"context"
	"crypto/tls"
	"net"

	"galgo/internal/broker/groups"
	"galgo/internal/message/payload"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/protocol/httpapi/console"
	"galgo/internal/protocol/httpapi/iggyapi"
	"galgo/internal/protocol/httpapi/registry"
	v1 "galgo/internal/protocol/httpapi/v1"
)

// httpListener has the node's listeners for HTTP, at http.address and at schemas.address.
type httpListener struct {
	server   *httpapi.Server
	secure   *tls.Config
	listener net.Listener // nil if http.address is off
	registry net.Listener // nil if the schema registry has no listener
}

// listenHTTP opens both listeners, which share their certificate and their logins.
func (n *Node) listenHTTP(files *listenerFiles) (err error) {
	at, secure := n.cfg.Listen(), files.http
	widest := widestHTTP(at)
	if widest == "" {
		return nil
	}
	if secure == nil && !isLoopback(widest) {
		n.log.Warn("HTTP is served without TLS to other machines: passwords and tokens can be read in transit; give a certificate", "setting", "tls.cert_file")
	}
	httpapi.OfferHTTP2(secure)
	h := &httpListener{server: httpapi.New(n.broker, &n.cfg, n.issuers, n.log), secure: secure}
	n.http = h
	if n.bound.Schemas, err = h.listenRegistry(n.resolved().Registry, n.listenStream); err != nil || at.HTTP == "" {
		return err
	}
	if err := n.addRoutes(h.server, files.schemas); err != nil {
		return err
	}
	h.listener, err = n.listenStream(at.HTTP)
	if err != nil {
		return errCannotBind("http.address", err)
	}
	n.bound.HTTP = h.listener.Addr().String()
	return nil
}

func (h *httpListener) listenRegistry(address string, listen func(string) (net.Listener, error)) (bound string, _ error) {
	s := &h.server.Config.Schemas
	if address == "" {
		return "", nil
	}
	l, err := listen(address)
	if err != nil {
		return "", errCannotBind("schemas.address", err)
	}
	if s.AnonymousUser != "" && !isLoopback(address) {
		h.server.Log.Warn("clients of the schema registry on other machines need no password; unset schemas.anonymous_user to require one", "setting", "schemas.anonymous_user", "user", s.AnonymousUser)
	}
	h.registry = l
	return l.Addr().String(), nil
}

// close is for listeners that were never served.
func (h *httpListener) close() {
	for _, l := range []net.Listener{h.listener, h.registry} {
		if l != nil {
			l.Close()
		}
	}
}

// serveRegistry serves until ctx ends or the listener fails. h may be nil.
func (h *httpListener) serveRegistry(ctx context.Context) error {
	if h == nil || h.registry == nil {
		return nil
	}
	return registry.New(h.server, h.registry.Addr().String()).Serve(ctx, h.registry, h.secure)
}

func (n *Node) addRoutes(s *httpapi.Server, schemas *payload.Schemas) error {
	s.Handle(console.Routes(s)...)
	s.Handle(iggyapi.Routes()...)
	if n.extras.Routes != nil {
		s.Handle(n.extras.Routes(n.version)...)
	}
	s.Handle(v1.Routes(n.broker, new(groups.LagMeter), &n.warnings, schemas)...)
	return n.addMetricsRoute(s)
}

// serveHTTP serves until ctx ends or the listener fails.
func (n *Node) serveHTTP(ctx context.Context) error {
	if n.http == nil || n.http.listener == nil {
		return nil
	}
	return n.http.server.Serve(ctx, n.http.listener, n.http.secure)
}
