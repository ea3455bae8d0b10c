package transport

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/big"
	"net"
	"os"
	"time"
)

// CertificateSource says where the certificate of a listener or a node comes from.
type CertificateSource struct {
	// Setting is the configuration section, which errors and log lines name.
	Setting string
	// CertFile and KeyFile are PEM files.
	CertFile, KeyFile string
	// SelfSigned generates a certificate for localhost if CertFile is unset or missing. The field Always generates one
	// even if CertFile exists. The certificate is not stored, so each process has a new one.
	SelfSigned, Always bool
	// Exposed reports that other machines can connect.
	Exposed bool
}

// selfSignedValidity is long enough to outlast any process.
const selfSignedValidity = 10 * 365 * 24 * time.Hour

// Certificate is a server's TLS certificate, reloaded when its files change. If the new files are
// unusable, the error is logged once and the old certificate stays in use.
type Certificate struct {
	source CertificateSource
	reloadable[*tls.Certificate]
}

// ErrCertificate means that the server cannot start because it has no usable certificate.
var ErrCertificate = errors.New("transport: no certificate")

// OpenCertificate loads or generates the certificate.
func OpenCertificate(source CertificateSource, log *slog.Logger) (*Certificate, error) {
	c := &Certificate{source: source}
	c.what, c.setting, c.log = "certificate", source.Setting, log
	made, err := c.useSelfSigned()
	switch {
	case err != nil:
		return nil, err
	case !made:
		err = c.watch(c.readPair, source.CertFile, source.KeyFile)
	default:
		err = c.selfSign()
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Config returns a TLS configuration for a server with this certificate. It negotiates no
// application protocol and asks for no client certificate.
func (c *Certificate) Config() *tls.Config {
	return &tls.Config{GetCertificate: c.get, MinVersion: tls.VersionTLS12}
}

// useSelfSigned reports whether to generate a certificate instead of reading the files.
func (c *Certificate) useSelfSigned() (bool, error) {
	s := &c.source
	switch _, err := os.Stat(s.CertFile); {
	case !s.SelfSigned:
		return false, nil
	case s.Always:
		if s.CertFile != "" || s.KeyFile != "" {
			c.log.Warn("certificate files are ignored: self_signed is true", "setting", s.Setting+".self_signed")
		}
		return true, nil
	case s.CertFile == "" || errors.Is(err, fs.ErrNotExist):
		return true, nil
	case err != nil:
		return false, c.failed(err)
	}
	return false, nil
}

func (c *Certificate) failed(err error) error {
	return fmt.Errorf("%w: %s: %w; name a PEM certificate and its key in cert_file and key_file", ErrCertificate, c.source.Setting, err)
}

func (c *Certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.Current(), nil }

func (c *Certificate) readPair() (*tls.Certificate, []*x509.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(c.source.CertFile, c.source.KeyFile)
	if err != nil {
		return nil, nil, c.failed(err)
	}
	return &pair, []*x509.Certificate{pair.Leaf}, nil
}

func (c *Certificate) selfSign() error {
	pair, err := SelfSigned("localhost")
	if err != nil {
		return c.failed(err)
	}
	c.current = &pair
	level := slog.LevelInfo
	if c.source.Exposed {
		level = slog.LevelWarn
	}
	c.log.Log(context.Background(), level, "using a self-signed certificate that changes at each start: clients cannot verify this server, so use it only for development", certificateAttrs(c.setting, c.source.CertFile, pair.Leaf)...)
	return nil
}

// SelfSigned generates a self-signed certificate for the names and the loopback addresses.
func SelfSigned(names ...string) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return tls.Certificate{}, err
	}
	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: names[0], Organization: []string{"galgo"}},
		DNSNames: names, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(selfSignedValidity), // allows for clock skew
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}
