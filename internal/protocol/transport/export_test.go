package transport

import "crypto/x509"

func AuthoritiesOf(roots *x509.CertPool) *Authorities {
	a := new(Authorities)
	a.current = roots
	return a
}

func (a *Authorities) CloseUntrusted(roots *x509.CertPool) int {
	closed, _ := a.clients.closeUntrusted(roots)
	return closed
}
