package cli

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strconv"

	"github.com/spf13/pflag"

	"galgo/client"
)

// tlsSettings say how the server's certificate is checked, and which one the client has. The profile stores them.
type tlsSettings struct {
	Enabled  bool   `json:"enabled"`
	CAFile   string `json:"ca_file,omitempty"`
	Domain   string `json:"domain,omitempty"`
	Insecure bool   `json:"insecure,omitempty"`
	CertFile string `json:"cert_file,omitempty"`
	KeyFile  string `json:"key_file,omitempty"`
}

func (s *tlsSettings) flags(fs *flagSet) {
	fs.BoolVar(&s.Enabled, "tls", s.Enabled, "use TLS, and check the server's certificate; quic always does (GALGO_TLS=true)")
	fs.StringVar(&s.CAFile, "tls-ca-file", s.CAFile, "PEM file of the CAs to trust, instead of the system's; implies --tls (GALGO_TLS_CA_FILE)")
	fs.StringVar(&s.Domain, "tls-domain", s.Domain, "name that the certificate must have, instead of the host of the address; implies --tls (GALGO_TLS_DOMAIN)")
	fs.BoolVar(&s.Insecure, "tls-insecure", s.Insecure, "accept any certificate: a man in the middle can read the password; implies --tls")
	fs.StringVar(&s.CertFile, "tls-cert-file", s.CertFile, "PEM file of a client certificate; implies --tls, and signs in as its user if no other is given (GALGO_TLS_CERT_FILE)")
	fs.StringVar(&s.KeyFile, "tls-key-file", s.KeyFile, "PEM file of that certificate's key, if it is not in the same file (GALGO_TLS_KEY_FILE)")
}

// tlsSwitch tells --tls=false from a command line without the flag.
type tlsSwitch struct {
	pflag.Value
	of *globals
}

func (s *tlsSwitch) IsBoolFlag() bool { return true }

func (s *tlsSwitch) Set(text string) error {
	err := s.Value.Set(text)
	s.of.noTLS = !s.of.tls.Enabled
	return err
}

// refuseNoTLS is the error for --tls=false where something else asks for TLS. Obeying would send its secret in the clear.
func refuseNoTLS(t *target) error {
	switch {
	case t.savedTLS != "":
		return usagef("--tls=false, but %s has TLS for this server: leave the flag out, or forget that with galgo logout or galgo context delete", t.savedTLS)
	case t.transport == client.QUIC:
		return usagef("--tls=false, but QUIC always uses TLS: leave the flag out, or give --transport tcp")
	}
	return usagef("--tls=false, but another --tls flag or a GALGO_TLS variable asks for TLS: leave out one of the two")
}

// tlsVariables refuses an unknown value of GALGO_TLS, because whoever has set it probably relies on TLS.
func tlsVariables(e *env) (tlsSettings, error) {
	value := orElse(e.getenv("GALGO_TLS"), "false")
	enabled, err := strconv.ParseBool(value)
	if err != nil {
		return tlsSettings{}, usagef("GALGO_TLS=%q: want true or false", value)
	}
	return tlsSettings{
		Enabled: enabled, CAFile: e.getenv("GALGO_TLS_CA_FILE"), Domain: e.getenv("GALGO_TLS_DOMAIN"),
		CertFile: e.getenv("GALGO_TLS_CERT_FILE"), KeyFile: e.getenv("GALGO_TLS_KEY_FILE"),
	}, nil
}

// over fills what s leaves open from settings of lower precedence. The result is enabled if either asks for TLS.
func (s tlsSettings) over(lower tlsSettings) tlsSettings {
	if s.CAFile == "" && !s.Insecure {
		s.CAFile, s.Insecure = lower.CAFile, lower.Insecure
	}
	s.Domain, s.CertFile, s.KeyFile = orElse(s.Domain, lower.Domain), orElse(s.CertFile, lower.CertFile), orElse(s.KeyFile, lower.KeyFile)
	s.Enabled = s.Enabled || lower.Enabled || s.Insecure || s.CAFile+s.Domain+s.CertFile != ""
	return s
}

// overSaved is over, except that a saved key is not paired with another certificate than its own.
func (s tlsSettings) overSaved(saved tlsSettings) tlsSettings {
	if s.CertFile != "" && !haveSameContent(s.CertFile, saved.CertFile) {
		saved.KeyFile = ""
	}
	return s.over(saved)
}

// weakens names the setting with which s would accept a server that saved refuses, or returns "".
func (s tlsSettings) weakens(saved tlsSettings) string {
	switch {
	case !saved.Enabled || saved.Insecure:
		return ""
	case s.Insecure:
		return "--tls-insecure"
	case !haveSameContent(s.CAFile, saved.CAFile):
		return "--tls-ca-file or GALGO_TLS_CA_FILE"
	case s.Domain != saved.Domain:
		return "--tls-domain or GALGO_TLS_DOMAIN"
	}
	return ""
}

func haveSameContent(file, other string) bool {
	if file == other {
		return true
	}
	a, errA := os.ReadFile(file)
	b, errB := os.ReadFile(other)
	return errA == nil && errB == nil && bytes.Equal(a, b)
}

// forSaving makes the paths absolute, because later commands run in other directories.
func (s tlsSettings) forSaving() (_ tlsSettings, err error) {
	for _, path := range []*string{&s.CAFile, &s.CertFile, &s.KeyFile} {
		if *path != "" && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	return s, err
}

func (s tlsSettings) String() string {
	switch {
	case s.Insecure:
		return "unverified TLS"
	case s.Enabled:
		return "TLS"
	}
	return "no TLS"
}

// config reads the files.
func (s tlsSettings) config() (config *tls.Config, err error) {
	config = &tls.Config{ServerName: s.Domain, InsecureSkipVerify: s.Insecure}
	if s.CAFile != "" {
		config.RootCAs, err = readRoots(s.CAFile)
		if err != nil {
			return nil, err
		}
	}
	if s.CertFile+s.KeyFile == "" {
		return config, nil
	}
	pair, err := tls.LoadX509KeyPair(s.CertFile, orElse(s.KeyFile, s.CertFile))
	if err != nil {
		return nil, usagef("--tls-cert-file %q and --tls-key-file %q: %v", s.CertFile, s.KeyFile, err)
	}
	// From Certificates, crypto/tls would silently omit one whose CA the server does not name, and nobody would say why.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return config, nil
}

func readRoots(name string) (*x509.CertPool, error) {
	pem, err := os.ReadFile(name)
	if err != nil {
		return nil, usagef("--tls-ca-file: %v", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, usagef("--tls-ca-file %s: no certificate in it, want PEM", name)
	}
	return roots, nil
}
