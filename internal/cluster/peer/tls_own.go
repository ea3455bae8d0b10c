package peer

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
)

// VerifyOwn checks a certificate of this node as a peer with the same Roots would when it dials. It needs Roots.
func (t *TLS) VerifyOwn(c *tls.Certificate, self Node) error {
	chain, err := x509.ParseCertificates(bytes.Join(c.Certificate, nil))
	if err != nil {
		return err
	}
	host, _, _ := net.SplitHostPort(self.Address)
	err = t.verify(chain, host, self.Name)
	return cmp.Or(errors.Unwrap(err), err) // The outer error speaks of the other node.
}
