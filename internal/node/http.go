package node

import (
	"context"
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"

	"galgo/internal/broker/groups"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/protocol/httpapi/console"
	"galgo/internal/protocol/httpapi/iggyapi"
	"galgo/internal/protocol/httpapi/v1"
)

// httpRetry is the delay between attempts to bind http.address while it is in use.
const httpRetry = time.Second

// httpListener is the node's listener for HTTP.
type httpListener struct {
	server   *httpapi.Server
	secure   *tls.Config
	listener net.Listener // nil if the address was taken at the start
	awaited  atomic.Bool  // the address is still taken
}

// listenHTTP opens the HTTP listener. An address in use does not fail the start: many programs use
// port 3000, and servers that ran beside them before galgo had HTTP must keep starting.
func (n *Node) listenHTTP() error {
	address := n.cfg.Listen().HTTP
	if address == "" {
		return nil
	}
	secure, err := n.certificates.forListener("http.tls", n.cfg.HTTP.TLS, address)
	if err != nil {
		return err
	}
	h := &httpListener{server: httpapi.New(n.broker, &n.cfg, n.issuers, n.log), secure: secure}
	if err := n.addRoutes(h.server); err != nil {
		return err
	}
	if secure == nil && !isLoopback(address) {
		n.log.Warn("HTTP is served without TLS to other machines: passwords and tokens can be read in transit; enable TLS", "setting", "http.tls.enabled")
	}
	switch h.listener, err = n.listenStream(address); {
	case err == nil:
		n.http, n.bound.HTTP = h, h.listener.Addr().String()
	case address == config.Default().HTTP.Address: // A retry would take the port from the other program when that restarts.
		n.log.Warn("the server runs without HTTP: set http.address to a free address, or http.enabled=false", "err", err)
	default:
		n.http = h
		h.awaited.Store(true)
		n.log.Warn("the server runs without HTTP until http.address is free", "err", err)
	}
	return nil
}

func (n *Node) addRoutes(s *httpapi.Server) error {
	schemas, err := openSchemas(&n.cfg.Schemas)
	if err != nil {
		return err
	}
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
	if n.http == nil {
		return nil
	}
	l := n.http.listener
	for l == nil {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(httpRetry):
		}
		if free, err := n.listenStream(n.cfg.Listen().HTTP); err == nil {
			l = free
			n.http.awaited.Store(false)
			bound := n.bound
			bound.HTTP = l.Addr().String()
			n.writeCurrent(bound)
			n.log.Info("http.address became free; serving HTTP", "http", n.cfg.HTTP.URL(bound.HTTP))
		}
	}
	return n.http.server.Serve(ctx, l, n.http.secure)
}
