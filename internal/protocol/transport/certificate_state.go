package transport

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// Require makes a renewed certificate count as unusable for as long as verify refuses it.
func (c *Certificate) Require(verify func(*tls.Certificate) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read = func() (*tls.Certificate, []*x509.Certificate, error) {
		pair, certificates, err := c.readPair()
		if err == nil {
			err = verify(pair)
		}
		return pair, certificates, err
	}
}

// Rejection returns why the present files are not in use, or nil if they are.
func (f *reloadable[T]) Rejection() (err error) {
	f.Check()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unusable && !slices.ContainsFunc(f.versions(), isPipe) {
		_, _, err = f.read()
	}
	return err
}

// ExpiresSoon reports whether it is time to renew the files, or too late.
func (f *reloadable[T]) ExpiresSoon() bool {
	end := f.Expiry()
	return !end.IsZero() && time.Until(end) < expirySoon
}
