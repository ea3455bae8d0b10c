package transport

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
)

// Authorities is the CA pool that verifies the certificates of peers. It is reloaded when its file
// changes.
type Authorities struct {
	reloadable[*x509.CertPool]
	named   atomic.Pointer[x509.CertPool] // the last pool that canBeNamed
	clients certifiedClients
}

// OpenAuthorities reads a PEM file. Without a file it loads the system's CA pool, which is never
// reloaded.
func OpenAuthorities(setting, file string, log *slog.Logger) (_ *Authorities, err error) {
	a := &Authorities{}
	a.what, a.setting, a.log = "certificate authority", setting, log
	if file == "" {
		a.current, err = x509.SystemCertPool()
		if err != nil {
			return nil, fmt.Errorf("%s is not set, and the system's CA certificates cannot be read: %w", setting, err)
		}
		return a, nil
	}
	if err := a.watch(a.readPool, file); err != nil {
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	return a, nil
}

// readPool skips PEM blocks that are not certificates, as x509.CertPool.AppendCertsFromPEM does.
func (a *Authorities) readPool() (*x509.CertPool, []*x509.Certificate, error) {
	text, err := os.ReadFile(a.files[0])
	if err != nil {
		return nil, nil, err
	}
	pool := x509.NewCertPool()
	var all []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			pool.AddCert(c)
			all = append(all, c)
		}
	}
	if len(all) == 0 {
		return nil, nil, fmt.Errorf("%s contains no PEM certificate", a.files[0])
	}
	if canBeNamed(all) {
		a.named.Store(pool)
	}
	return pool, all, nil
}
