package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"runtime"
	"sync"
	"time"
	"weak"
)

// certifiedClient is a connection whose client has shown a certificate.
type certifiedClient struct {
	conn     io.Closer
	chain    []*x509.Certificate
	roots    *x509.CertPool // with which the chain was last verified
	admitted time.Time
}

type closerKey struct{}

// WithCloser returns the context for a handshake whose net.Conn has only the addresses, as over QUIC.
func WithCloser(ctx context.Context, closer io.Closer) context.Context {
	return context.WithValue(ctx, closerKey{}, closer)
}

// closerOf returns what ends the connection of a handshake.
func closerOf(hello *tls.ClientHelloInfo) io.Closer {
	if closer, ok := hello.Context().Value(closerKey{}).(io.Closer); ok {
		return closer
	}
	return hello.Conn
}

func (c *certifiedClient) verifyAt(now time.Time) error {
	options := x509.VerifyOptions{Roots: c.roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, CurrentTime: now}
	for _, intermediate := range c.chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	_, err := c.chain[0].Verify(options)
	return err
}

// certifiedClients finds the connections of one listener again. crypto/tls does not report the end of a connection, so the
// pointers are weak: only the TLS configuration of a connection keeps its entry alive.
type certifiedClients struct {
	all      sync.Map // has keys of type weak.Pointer[certifiedClient]
	checking sync.Mutex
}

func (cs *certifiedClients) add(c *certifiedClient) {
	key := weak.Make(c)
	cs.all.Store(key, nil)
	runtime.AddCleanup(c, cs.all.Delete, any(key))
}

// closeUntrusted closes the connections whose certificates other roots do not verify, and returns one of those. A certificate
// that has only expired keeps its connection, because clients do not reconnect when they renew one.
func (cs *certifiedClients) closeUntrusted(roots *x509.CertPool) (closed int, example *x509.Certificate) {
	cs.checking.Lock()
	defer cs.checking.Unlock()
	for key := range cs.all.Range {
		c := key.(weak.Pointer[certifiedClient]).Value()
		if c == nil || c.roots == roots {
			continue
		}
		c.roots = roots
		if c.verifyAt(c.admitted) != nil && c.verifyAt(time.Now()) != nil && c.conn.Close() == nil {
			closed, example = closed+1, c.chain[0]
		}
	}
	return closed, example
}
