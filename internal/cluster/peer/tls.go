package peer

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
)

// protocolName is the name of the protocol in TLS (ALPN).
const protocolName = "galgo-links"

// TLS secures the links. The node that accepts a connection shows a certificate. The node that
// dials has none: its proof of the shared secret, which is bound to the TLS session, says who it
// is.
type TLS struct {
	// Certificate returns the certificate of this node. It is called for each connection.
	Certificate func() *tls.Certificate
	// Roots returns the authorities for the certificates of peers, also for each connection. If
	// it is nil, any certificate is accepted. The proof of the shared secret is trusted then:
	// nobody between two nodes can pass it on from one TLS session to another.
	Roots func() *x509.CertPool
}

func (t *TLS) server() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{protocolName}, Certificates: []tls.Certificate{*t.Certificate()}, SessionTicketsDisabled: true}
}

// client is the configuration to dial a node with. The node's certificate must be for the host
// that is dialed, or for the name of the node.
func (t *TLS) client(n Node) *tls.Config {
	host, _, _ := net.SplitHostPort(n.Address)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocolName}, ServerName: host,
		InsecureSkipVerify: true, // VerifyConnection checks the certificate, for either name
		VerifyConnection: func(s tls.ConnectionState) error {
			if s.NegotiatedProtocol != protocolName {
				return fmt.Errorf("%w: over TLS it speaks %q", ErrHandshake, s.NegotiatedProtocol)
			}
			if t.Roots == nil {
				return nil
			}
			return t.verify(s.PeerCertificates, host, n.Name)
		},
	}
}

func (t *TLS) verify(chain []*x509.Certificate, names ...string) error {
	if len(chain) == 0 {
		return errors.New("peer: the other node shows no certificate")
	}
	o := x509.VerifyOptions{Roots: t.Roots(), Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		o.Intermediates.AddCert(c)
	}
	var err error
	for _, o.DNSName = range names {
		var failed error
		if _, failed = chain[0].Verify(o); failed == nil {
			return nil
		}
		err = errors.Join(err, failed)
	}
	return fmt.Errorf("peer: certificate of the other node: %w", err)
}
