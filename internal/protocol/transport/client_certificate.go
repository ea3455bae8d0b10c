package transport

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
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
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		current := config.Clone()
		if pool := a.Current(); pool == a.named.Load() {
			current.ClientCAs = pool // A client with several keys chooses by these names.
		}
		return current, nil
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

// authorityNamesMax keeps a request for a certificate below the 32 KiB that Java accepts.
const authorityNamesMax = 24 << 10

// canBeNamed reports whether a server may send the names of these authorities. Clients then offer only a certificate that
// one of them has issued, which would lock out a client whose own certificate is listed in place of its CA.
func canBeNamed(authorities []*x509.Certificate) bool {
	size := 0
	for _, c := range authorities {
		if !c.IsCA && !bytes.Equal(c.RawIssuer, c.RawSubject) {
			return false
		}
		size += 2 + len(c.RawSubject)
	}
	return size <= authorityNamesMax
}
