package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/sys/freeport"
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

func TestATakenAddressForHTTPDoesNotStopTheStart(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Take(1)
	if err != nil {
		t.Fatal(err)
	}
	c := runConfig()
	c.HTTP.Address = freeport.Loopback(ports[0])
	other, err := net.Listen("tcp", c.HTTP.Address)
	if err != nil {
		t.Fatal(err)
	}
	served, isServed := context.WithCancel(t.Context())
	defer isServed()
	current := serveUntilTheEnd(t, c, onMessage{slog.DiscardHandler, func(msg string) {
		if msg == "http.address became free; serving HTTP" {
			isServed()
		}
	}})
	if current().Enabled {
		t.Error("the current configuration sends programs to the port of another process")
	}
	other.Close()
	<-served.Done()
	answer, err := http.Get("http://" + current().Address + "/ping")
	if err != nil || answer.StatusCode != http.StatusOK || !current().Enabled {
		t.Fatalf("%v, %v, %+v", answer, err, current())
	}
	answer.Body.Close()
}

func TestHTTPSOnAFreePort(t *testing.T) {
	donor := httptest.NewTLSServer(nil) // of a certificate for 127.0.0.1
	donor.Close()
	key, err := x509.MarshalPKCS8PrivateKey(donor.TLS.Certificates[0].PrivateKey)
	file := filepath.Join(t.TempDir(), "both.pem")
	both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: donor.Certificate().Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := errors.Join(err, os.WriteFile(file, both, 0o600)); err != nil {
		t.Fatal(err)
	}
	c := runConfig()
	c.HTTP.TLS.Enabled, c.HTTP.TLS.CertFile, c.HTTP.TLS.KeyFile = true, file, file
	current := serveUntilTheEnd(t, c, slog.DiscardHandler)
	roots := x509.NewCertPool()
	roots.AddCert(donor.Certificate())
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
	defer client.CloseIdleConnections()
	answer, err := client.Get("https://" + current().Address + "/ping")
	if err != nil || answer.StatusCode != http.StatusOK || answer.ProtoMajor != 2 {
		t.Fatalf("%v, %v", answer, err)
	}
	answer.Body.Close()
}

func TestOnlyTheDefaultPortOfTheRegistryMayBeTaken(t *testing.T) {
	taken := func(string) (net.Listener, error) { return nil, errors.New("in use") }
	for _, isSet := range []bool{false, true} {
		c, warned := config.Default(), false
		if isSet {
			c.Schemas.Address = c.Resolve(config.ClusterDefaults{}).Registry
		}
		h := httpListener{server: &httpapi.Server{Config: &c, Log: slog.New(onMessage{slog.DiscardHandler, func(string) { warned = true }})}}
		bound, err := h.listenRegistry(c.Resolve(config.ClusterDefaults{}).Registry, taken)
		if bound != "" || (err != nil) != isSet || warned == isSet {
			t.Errorf("set: %t; got %q, %v, and a warning: %t", isSet, bound, err, warned)
		}
	}
}
