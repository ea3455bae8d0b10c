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

// TLS configures encryption between nodes. The acceptor presents a certificate. The dialer has
// none: it authenticates with its proof of the shared secret, which is bound to the TLS session.
type TLS struct {
	// Certificate returns the certificate of this node. It is called for each connection.
	Certificate func() *tls.Certificate
	// Roots returns the certificate authorities for peers, and is also called for each connection.
	// If Roots is nil, any certificate is accepted and only the shared secret authenticates the
	// peer. That is safe, because a man in the middle cannot relay a proof between two TLS
	// sessions.
	Roots func() *x509.CertPool
}

func (t *TLS) server() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{protocolName}, Certificates: []tls.Certificate{*t.Certificate()}, SessionTicketsDisabled: true}
}

// client returns the configuration for dialing a node. The node's certificate must be valid for the
// dialed host or for the node's name.
func (t *TLS) client(n Node) *tls.Config {
	host, _, _ := net.SplitHostPort(n.Address)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocolName}, ServerName: host, DynamicRecordSizingDisabled: true,
		// By default Go also makes a P-384 key for each dial, which is slow, and which no node chooses.
		CurvePreferences:   []tls.CurveID{tls.X25519MLKEM768, tls.CurveP384, tls.X25519, tls.CurveP256},
		InsecureSkipVerify: true, // VerifyConnection checks the certificate, for either name
		VerifyConnection: func(s tls.ConnectionState) error {
			if s.NegotiatedProtocol != protocolName {
				return fmt.Errorf("%w: it negotiated the ALPN protocol %q", ErrHandshake, s.NegotiatedProtocol)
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
		return errors.New("peer: the other node presented no certificate")
	}
	o := x509.VerifyOptions{Roots: t.Roots(), Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		o.Intermediates.AddCert(c)
	}
	var err error
	for _, o.DNSName = range names {
		_, failed := chain[0].Verify(o)
		if failed == nil {
			return nil
		}
		err = errors.Join(err, failed)
	}
	return fmt.Errorf("peer: certificate of the other node: %w", err)
}
