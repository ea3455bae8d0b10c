package transport

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
)

// VerifyClients makes a server ask for client certificates, and accept only those of these authorities.
//
// The check is not left to crypto/tls, whose pool cannot change. VerifyConnection also runs when a session is resumed, so
// an authority that is removed from the file admits no further connection.
func (a *Authorities) VerifyClients(config *tls.Config, required bool) {
	config.ClientAuth = tls.RequestClientCert
	if required {
		config.ClientAuth = tls.RequireAnyClientCert
	}
	config.VerifyConnection = func(state tls.ConnectionState) error {
		chain := state.PeerCertificates
		if len(chain) == 0 { // ClientAuth has decided about that.
			return nil
		}
		options := x509.VerifyOptions{Roots: a.Current(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
		for _, c := range chain[1:] {
			options.Intermediates.AddCert(c)
		}
		if _, err := chain[0].Verify(options); err != nil {
			return fmt.Errorf("the client certificate of %.100q is not accepted by %s: %w", chain[0].Subject, a.setting, err)
		}
		return nil
	}
}

// CommonName returns the common name of the client's certificate, or "" if there is none. state may be nil. A server gets
// a certificate only after VerifyClients, so it is verified.
func CommonName(state *tls.ConnectionState) string {
	if state == nil || len(state.PeerCertificates) == 0 {
		return ""
	}
	return state.PeerCertificates[0].Subject.CommonName
}

// ClientName is CommonName for a connection of a server.
func ClientName(conn net.Conn) string {
	switch c := conn.(type) {
	case tlsStream:
		return ClientName(c.Conn)
	case *webSocketConn:
		return ClientName(c.Conn)
	case *tls.Conn:
		return CommonName(new(c.ConnectionState()))
	case *quicServerConn:
		return CommonName(new(c.conn.ConnectionState().TLS))
	}
	return ""
}
