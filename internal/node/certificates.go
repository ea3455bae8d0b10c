package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/config"
	"galgo/internal/observe/metrics"
	"galgo/internal/protocol/transport"
)

// certificateInterval is how often certificate files are checked for changes when no TLS handshake
// triggers a check.
const certificateInterval = time.Minute

// certificateWatch checks the certificates and CA bundles of a node periodically. Connections can
// last for months, so without these checks an expired certificate would go unnoticed until the next
// handshake fails.
type certificateWatch struct {
	log     *slog.Logger
	metrics *metrics.Metrics

	mu     sync.Mutex
	checks []func()
}

func (w *certificateWatch) add(check func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checks = append(w.checks, check)
}

func (w *certificateWatch) run(work context.Context) {
	every(work, certificateInterval, w.check)
}

func (w *certificateWatch) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, check := range w.checks {
		check()
	}
}

// CheckCertificates reloads the certificates and CA bundles whose files have changed, without
// waiting for the periodic check.
func (n *Node) CheckCertificates() { n.certificates.check() }

// open opens a certificate that is watched for as long as the node runs.
func (w *certificateWatch) open(source transport.CertificateSource) (*transport.Certificate, error) {
	c, err := transport.OpenCertificate(source, w.log)
	if err == nil {
		w.add(c.Check)
		w.metrics.WatchCertificate(source.Setting, c.Expiry)
	}
	return c, err
}

// openAuthorities is open for a CA bundle.
func (w *certificateWatch) openAuthorities(setting, file string) (*transport.Authorities, error) {
	a, err := transport.OpenAuthorities(setting, file, w.log)
	if err == nil {
		w.add(a.Check)
		w.metrics.WatchCertificate(setting, a.Expiry)
	}
	return a, err
}

// forPeers returns the TLS configuration for connections to other nodes, or nil if TLS is off.
func (w *certificateWatch) forPeers(t config.ClusterTLS) (*peer.TLS, error) {
	if !t.Enabled {
		return nil, nil
	}
	if t.SelfSigned {
		pair, err := transport.SelfSigned("localhost")
		return &peer.TLS{Certificate: func() *tls.Certificate { return &pair }}, err
	}
	own, err := w.open(transport.CertificateSource{Setting: "cluster.tls", CertFile: t.CertFile, KeyFile: t.KeyFile})
	if err != nil {
		return nil, err
	}
	roots, err := w.openAuthorities("cluster.tls.ca_file", t.CAFile)
	if err != nil {
		return nil, err
	}
	return &peer.TLS{Certificate: own.Current, Roots: roots.Current}, nil
}

// forListener returns the TLS configuration of a listener, or nil if TLS is off.
func (w *certificateWatch) forListener(setting string, t config.TLS, address string) (*tls.Config, error) {
	if !t.Enabled {
		return nil, nil
	}
	return w.forClients(transport.CertificateSource{
		Setting: setting, CertFile: t.CertFile, KeyFile: t.KeyFile, SelfSigned: t.SelfSigned, Exposed: !isLoopback(address),
	}, t.Clients)
}

func (w *certificateWatch) forClients(source transport.CertificateSource, clients config.ClientAuth) (*tls.Config, error) {
	certificate, err := w.open(source)
	if err != nil {
		return nil, err
	}
	secure := certificate.Config()
	if clients.Mode == config.ClientAuthNone {
		return secure, nil
	}
	roots, err := w.openAuthorities(source.Setting+".client_ca_file", clients.CAFile)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", transport.ErrCertificate, err)
	}
	roots.VerifyClients(secure, clients.Mode == config.ClientAuthRequired)
	return secure, nil
}
