package transport

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// certFiles writes a new certificate and its key.
func certFiles(t *testing.T, cert, key string) []byte {
	t.Helper()
	pair, err := SelfSigned("localhost")
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalECPrivateKey(pair.PrivateKey.(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	write := func(name, kind string, der []byte) {
		if err := os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(cert, "CERTIFICATE", pair.Certificate[0])
	write(key, "EC PRIVATE KEY", der)
	return pair.Certificate[0]
}

// shown is the certificate that a handshake gets, with the files checked again.
func shown(t *testing.T, c *Certificate) []byte {
	t.Helper()
	c.mu.Lock()
	c.checked = time.Time{}
	c.mu.Unlock()
	pair, err := c.get(nil)
	if err != nil {
		t.Fatal(err)
	}
	return pair.Certificate[0]
}

// A certificate is read from its files, or made if the configuration allows it.
func TestWhereACertificateComesFrom(t *testing.T) {
	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	inFile := certFiles(t, cert, key)
	nowhere := filepath.Join(dir, "nowhere.pem")
	for _, c := range []struct {
		name     string
		source   CertificateSource
		fromFile bool
		refused  string
	}{
		{"files", CertificateSource{CertFile: cert, KeyFile: key}, true, ""},
		{"files win", CertificateSource{CertFile: cert, KeyFile: key, SelfSigned: true}, true, ""},
		{"no files", CertificateSource{SelfSigned: true}, false, ""},
		{"files that are not there", CertificateSource{CertFile: nowhere, KeyFile: key, SelfSigned: true}, false, ""},
		{"files that are ignored", CertificateSource{CertFile: cert, KeyFile: key, SelfSigned: true, Always: true}, false, ""},
		{"files that must be there", CertificateSource{CertFile: nowhere, KeyFile: key}, false, nowhere},
		{"key that must be there", CertificateSource{CertFile: cert, KeyFile: nowhere, SelfSigned: true}, false, nowhere},
		{"no certificate in the file", CertificateSource{CertFile: key, KeyFile: key, SelfSigned: true}, false, "quic.certificate"},
	} {
		c.source.Setting = "quic.certificate"
		got, err := OpenCertificate(c.source, slog.New(slog.DiscardHandler))
		switch {
		case c.refused != "":
			if !errors.Is(err, ErrCertificate) || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%s: %v, want one that names %s", c.name, err, c.refused)
			}
		case err != nil:
			t.Errorf("%s: %v", c.name, err)
		case bytes.Equal(shown(t, got), inFile) != c.fromFile:
			t.Errorf("%s: from the file: %v, want %v", c.name, !c.fromFile, c.fromFile)
		}
	}
}

// When its files change, the certificate is replaced.
//
// It fails without any of these:
//   - a certificate that does not fit its key is not used, and the old one stays
//   - files that were renamed into place are noticed
//   - a certificate that cannot be used is logged once
func TestCertificateFollowsItsFiles(t *testing.T) {
	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	first := certFiles(t, cert, key)
	var log bytes.Buffer
	c, err := OpenCertificate(CertificateSource{CertFile: cert, KeyFile: key}, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	complaints := func() int { return strings.Count(log.String(), "is unusable") }
	if !bytes.Equal(shown(t, c), first) {
		t.Fatal("not the certificate of the file")
	}
	otherCert, otherKey := filepath.Join(dir, "other.pem"), filepath.Join(dir, "other.key")
	second := certFiles(t, otherCert, otherKey)
	rename := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	rename(otherCert, cert) // and the key is still the old one
	for range 3 {
		if !bytes.Equal(shown(t, c), first) {
			t.Fatal("a certificate without its key is shown")
		}
	}
	if n := complaints(); n != 1 {
		t.Errorf("%d complaints, want 1\n%s", n, &log)
	}
	rename(otherKey, key)
	if !bytes.Equal(shown(t, c), second) {
		t.Error("the certificate is not exchanged")
	}
	rename(cert, otherCert)
	for range 3 {
		if !bytes.Equal(shown(t, c), second) {
			t.Error("the certificate went with its file")
		}
	}
	if n := complaints(); n != 2 {
		t.Errorf("%d complaints, want 2\n%s", n, &log)
	}
	third := certFiles(t, cert, key)
	if !bytes.Equal(shown(t, c), third) {
		t.Error("the certificate that came back is not shown")
	}
}

// A certificate that expires soon or has expired causes a warning when it is loaded, and then once
// a day.
func TestCertificateThatEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := CertificateSource{CertFile: filepath.Join(t.TempDir(), "cert.pem"), KeyFile: filepath.Join(t.TempDir(), "key.pem")}
		certFiles(t, source.CertFile, source.KeyFile)
		var log bytes.Buffer
		logger := slog.New(slog.NewTextHandler(&log, nil))
		c, err := OpenCertificate(source, logger)
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			after    time.Duration
			warnings int
		}{{selfSignedValidity - expirySoon - time.Hour, 0}, {2 * time.Hour, 1}, {time.Hour, 1}, {warnInterval, 2}, {expirySoon, 3}} {
			time.Sleep(step.after)
			c.Check()
			if got := strings.Count(log.String(), "WARN"); got != step.warnings {
				t.Fatalf("%v later: %d warnings, want %d\n%s", step.after, got, step.warnings, &log)
			}
		}
		log.Reset()
		if _, err := OpenCertificate(source, logger); err != nil || !strings.Contains(log.String(), "WARN") {
			t.Errorf("no warning at the start: %v\n%s", err, &log)
		}
	})
}

// A file without a CA certificate is refused at the start, and ignored later. An expired CA causes
// no warning while its successor is in the file.
func TestAuthorities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, key := filepath.Join(t.TempDir(), "ca.pem"), filepath.Join(t.TempDir(), "key.pem")
		ended := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certFiles(t, file, key)})
		time.Sleep(selfSignedValidity + time.Hour)
		successor := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certFiles(t, file, key)})
		if err := os.WriteFile(file, append(successor, ended...), 0o600); err != nil {
			t.Fatal(err)
		}
		var log bytes.Buffer
		logger := slog.New(slog.NewTextHandler(&log, nil))
		if _, err := OpenAuthorities("ca_file", key, logger); err == nil || !strings.Contains(err.Error(), "ca_file: "+key) {
			t.Errorf("a key as authority: %v", err)
		}
		a, err := OpenAuthorities("ca_file", file, logger)
		if err != nil || strings.Contains(log.String(), "WARN") {
			t.Fatalf("%v\n%s", err, &log)
		}
		before := a.Current()
		if err := os.Truncate(file, 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(checkInterval)
		if a.Current() != before || !strings.Contains(log.String(), "is unusable") {
			t.Errorf("an empty file is used, or not told\n%s", &log)
		}
	})
}

// Files that could not be read are tried again although they are the same, as after chown.
func TestUnreadableFilesAreTriedAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cert.pem")
	f := reloadable[string]{log: slog.New(slog.DiscardHandler)}
	value, denied := "old", error(nil)
	read := func() (string, []*x509.Certificate, error) { return value, []*x509.Certificate{{}}, denied }
	if err := errors.Join(f.watch(read, file), os.WriteFile(file, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	value, denied = "new", os.ErrPermission
	f.refresh()
	denied = nil
	f.refresh()
	if got := f.Current(); got != "new" {
		t.Errorf("the %s value is in use", got)
	}
}

// TLS below 1.2 is refused, and no protocol is negotiated.
func TestConfigOfACertificate(t *testing.T) {
	c, err := OpenCertificate(CertificateSource{SelfSigned: true}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if config := c.Config(); config.MinVersion < tls.VersionTLS12 || len(config.NextProtos) > 0 || config.ClientAuth != tls.NoClientCert {
		t.Errorf("version %x, protocols %v, client certificates %v", config.MinVersion, config.NextProtos, config.ClientAuth)
	}
}
