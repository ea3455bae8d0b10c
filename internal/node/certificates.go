package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/config"
	"galgo/internal/observe/metrics"
	"galgo/internal/observe/problem"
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

	mu      sync.Mutex
	watched []watchedFiles

	// The following fields are set before the node reports problems, if its certificate for peers comes from a file.
	ownForPeers *transport.Certificate
	verifyOwn   func(*tls.Certificate) error
}

// certificateFiles is a certificate or a CA bundle.
type certificateFiles interface {
	Check()
	Rejection() error
	Expiry() time.Time
	ExpiresSoon() bool
}

type watchedFiles struct {
	certificateFiles
	setting string
}

func (w *certificateWatch) add(setting string, files certificateFiles) {
	w.metrics.WatchCertificate(setting, files.Expiry)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watched = append(w.watched, watchedFiles{files, setting})
}

// guardPeers keeps the node from presenting a renewed certificate that its peers would refuse. Open links would hide that
// until the next restart. If the first certificate fails too, ca_file is meant only for the other nodes, and proves nothing.
func (w *certificateWatch) guardPeers(links *peer.TLS, self peer.Node) {
	verify := func(c *tls.Certificate) error {
		if err := links.VerifyOwn(c, self); err != nil {
			first, _, _ := strings.Cut(err.Error(), "\n") // There is a line for the address, and one for the name.
			return fmt.Errorf("other nodes with this cluster.tls.ca_file would refuse it: %s", first)
		}
		return nil
	}
	if w.ownForPeers != nil && verify(w.ownForPeers.Current()) == nil {
		w.ownForPeers.Require(verify)
		w.verifyOwn = verify
	}
}

// report adds the problems of the certificates.
func (w *certificateWatch) report(l *problem.List, node string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.watched {
		if err := f.Rejection(); err != nil {
			l.Add(problem.CertificateRejected, node, "node %q has rejected the new certificate of %s: %v", node, f.setting, err)
		}
		switch end := f.Expiry().UTC(); {
		case !f.ExpiresSoon():
		case time.Now().After(end):
			l.Add(problem.CertificateExpired, node, "the certificate of %s on node %q expired at %s", f.setting, node, end.Format(time.RFC3339))
		default:
			l.Add(problem.CertificateExpires, node, "the certificate of %s on node %q expires at %s", f.setting, node, end.Format(time.RFC3339))
		}
	}
	if w.verifyOwn != nil {
		if err := w.verifyOwn(w.ownForPeers.Current()); err != nil {
			l.Add(problem.PeerCertificate, node, "the certificate that node %q uses for cluster.tls is no longer valid: %v", node, err)
		}
	}
}

func (w *certificateWatch) run(work context.Context) {
	every(work, certificateInterval, w.check)
}

func (w *certificateWatch) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.watched {
		f.Check()
	}
}

// CheckCertificates reloads the certificates and CA bundles whose files have changed, without
// waiting for the periodic check.
func (n *Node) CheckCertificates() { n.certificates.check() }

// open opens a certificate that is watched for as long as the node runs.
func (w *certificateWatch) open(source transport.CertificateSource) (*transport.Certificate, error) {
	c, err := transport.OpenCertificate(source, w.log)
	if err == nil {
		w.add(source.Setting, c)
	}
	return c, err
}

// openAuthorities is open for a CA bundle.
func (w *certificateWatch) openAuthorities(setting, file string) (*transport.Authorities, error) {
	a, err := transport.OpenAuthorities(setting, file, w.log)
	if err == nil {
		w.add(setting, a)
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
	w.ownForPeers = own
	return &peer.TLS{Certificate: own.Current, Roots: roots.Current}, nil
}

// forListener returns the TLS configuration of a listener, or nil if either is off.
func (w *certificateWatch) forListener(setting string, t config.TLS, address string) (*tls.Config, error) {
	if !t.Enabled || address == "" {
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
