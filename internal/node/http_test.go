package node

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"galgo/internal/config"
)

// serveUntilTheEnd runs a node until the test ends. It returns the HTTP settings of the current configuration, as programs
// read them.
func serveUntilTheEnd(t *testing.T, c config.Config, log slog.Handler) (current func() config.HTTP) {
	c.System.Path = t.TempDir()
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		ended <- Run(t.Context(), Options{Config: c, Log: slog.New(log), Ready: func(*Node) { close(ready) }})
	}()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return func() config.HTTP {
		written, _, err := config.Load(config.LoadInput{File: c.CurrentPath(), Env: []string{"GALGO_WAL_FILE_SIZE=64MiB"}})
		if err != nil {
			t.Fatal(err)
		}
		return written.HTTP
	}
}

// certificateFile returns a file with a key and a certificate for 127.0.0.1 and example.com.
func certificateFile(t *testing.T) (string, *x509.Certificate) {
	donor := httptest.NewTLSServer(nil)
	donor.Close()
	key, err := x509.MarshalPKCS8PrivateKey(donor.TLS.Certificates[0].PrivateKey)
	file := filepath.Join(t.TempDir(), "both.pem")
	both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: donor.Certificate().Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := errors.Join(err, os.WriteFile(file, both, 0o600)); err != nil {
		t.Fatal(err)
	}
	return file, donor.Certificate()
}

func TestACertificateWithoutTheAdvertisedNameIsLogged(t *testing.T) {
	file, _ := certificateFile(t)
	for host, want := range map[string]int32{"": 0, "example.com": 0, "broker.test": 1} {
		c := runConfig()
		c.TCP.AdvertisedAddress, c.TCP.TLS.Enabled, c.TCP.TLS.CertFile, c.TCP.TLS.KeyFile = host, true, file, file
		var got atomic.Int32
		serveUntilTheEnd(t, c, onMessage{slog.DiscardHandler, func(msg string) {
			if strings.HasPrefix(msg, "the certificate does not name") {
				got.Add(1)
			}
		}})
		if got.Load() != want {
			t.Errorf("advertising %q logs %d warnings, want %d", host, got.Load(), want)
		}
	}
}

func TestHTTPSOnAFreePort(t *testing.T) {
	file, certificate := certificateFile(t)
	c := runConfig()
	c.HTTP.TLS.Enabled, c.HTTP.TLS.CertFile, c.HTTP.TLS.KeyFile = true, file, file
	current := serveUntilTheEnd(t, c, slog.DiscardHandler)
	roots := x509.NewCertPool()
	roots.AddCert(certificate)
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
	defer client.CloseIdleConnections()
	answer, err := client.Get("https://" + current().Address + "/ping")
	if err != nil || answer.StatusCode != http.StatusOK || answer.ProtoMajor != 2 {
		t.Fatalf("%v, %v", answer, err)
	}
	answer.Body.Close()
}
