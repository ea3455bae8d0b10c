//go:build linux || darwin

package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// A key may come through a named pipe, so that it is on no disk. A second read would wait for a writer forever,
// and all handshakes with it.
func TestKeyFromAPipeIsReadOnce(t *testing.T) {
	dir := t.TempDir()
	cert, key, pipe := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "pipe")
	certFiles(t, cert, key)
	text, err := os.ReadFile(key)
	earlier := time.Now().Add(-time.Minute) // the write changes the time of the pipe
	if err := errors.Join(err, syscall.Mkfifo(pipe, 0o600), os.Chtimes(pipe, earlier, earlier)); err != nil {
		t.Fatal(err)
	}
	go os.WriteFile(pipe, text, 0o600)
	c, err := OpenCertificate(CertificateSource{CertFile: cert, KeyFile: pipe}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	c.read = func() (*tls.Certificate, []*x509.Certificate, error) {
		t.Error("the pipe is read again")
		return nil, nil, os.ErrClosed
	}
	shown(t, c)
}
