package transport

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"time"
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
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		current, client := config.Clone(), &certifiedClient{conn: closerOf(hello)}
		if pool := a.Current(); pool == a.named.Load() {
			current.ClientCAs = pool // A client with several keys chooses by these names.
		}
		current.VerifyConnection = func(state tls.ConnectionState) error { return a.admit(client, state.PeerCertificates) }
		return current, nil
	}
}

func (a *Authorities) admit(c *certifiedClient, chain []*x509.Certificate) error {
	if len(chain) == 0 { // ClientAuth has decided about that.
		return nil
	}
	c.chain, c.roots, c.admitted = chain, a.Current(), time.Now()
	if err := c.verifyAt(c.admitted); err != nil {
		return fmt.Errorf("the client certificate of %.100q is not accepted by %s: %w", chain[0].Subject, a.setting, err)
	}
	a.clients.add(c)
	return nil
}

// Check reloads a changed file, and closes the connections of the clients whose authority it no longer has.
func (a *Authorities) Check() {
	if closed, example := a.clients.closeUntrusted(a.Current()); closed > 0 {
		a.log.Warn("closed the connections of clients whose certificate authority was removed; to end the access tokens that they have made, run galgo user reset-password or galgo token delete",
			"setting", a.setting, "connections", closed, "example", fmt.Sprintf("%.100s", example.Subject))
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
