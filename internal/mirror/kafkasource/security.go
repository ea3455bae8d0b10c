package kafkasource

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"galgo/internal/mirror/source"
)

const (
	noLogin    = ""
	plainLogin = "PLAIN"
	scram256   = "SCRAM-SHA-256"
	scram512   = "SCRAM-SHA-512"
	oauthLogin = "OAUTHBEARER"

	// stepTimeout bounds a dial and a request for a token. It is below silenceMax, so that the error names the step.
	stepTimeout = 8 * time.Second
	// tokenAge is how long a token serves further logins, so that a revoked one is soon replaced.
	tokenAge = 5 * time.Minute
)

// security makes connections and logins.
type security struct {
	source.Config
	tls        *tls.Config // nil for plaintext
	mechanisms []string    // to try, the strongest first
	token      atomic.Pointer[oauth2.Token]
}

func newSecurity(cfg source.Config) (_ *security, err error) {
	s := &security{Config: cfg}
	if s.tls, err = tlsConfig(cfg); err != nil {
		return nil, err
	}
	mechanism, c := strings.ToUpper(cfg.Security.Mechanism), cfg.Credentials
	s.mechanisms = []string{mechanism}
	switch mechanism {
	case noLogin:
		if c.Username == "" && c.Password == "" {
			return s, nil
		}
		if s.mechanisms = []string{scram512, scram256}; s.tls != nil { // Without TLS, PLAIN shows the password to the network.
			s.mechanisms = append(s.mechanisms, plainLogin)
		}
	case plainLogin, scram256, scram512:
	case oauthLogin:
		if u, err := url.Parse(cfg.Security.TokenURL); err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http" {
			return nil, errors.New("OAUTHBEARER needs the URL of a token endpoint, such as https://login.example.com/token, without a password in it")
		}
	default:
		return nil, fmt.Errorf("a mirror cannot log in with %.40q: use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or a client certificate", mechanism)
	}
	if c.Username == "" || c.Password == "" {
		return nil, errors.New("the login at the source needs both a user and a password: give --source-user and --source-password-file")
	}
	return s, nil
}

func tlsConfig(cfg source.Config) (*tls.Config, error) {
	s, key := cfg.Security, cfg.Credentials.Key
	if !s.TLS {
		if s.CA+s.Certificate+key != "" {
			return nil, errors.New("certificates are given for the source, but TLS is off: add --source-tls")
		}
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if s.CA != "" {
		if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM([]byte(s.CA)) {
			return nil, errors.New("the source's CA has no certificate: give --source-ca a PEM file with BEGIN CERTIFICATE")
		}
	}
	if s.Certificate+key != "" {
		pair, err := tls.X509KeyPair([]byte(s.Certificate), []byte(key))
		if err != nil {
			return nil, fmt.Errorf("cannot use the client certificate (%w): give --source-cert and its unencrypted --source-key as PEM", err)
		}
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	if s.AnyHostname {
		c.InsecureSkipVerify = true // VerifyConnection checks all but the name.
		c.VerifyConnection = func(state tls.ConnectionState) error {
			o := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
			for _, certificate := range state.PeerCertificates[1:] {
				o.Intermediates.AddCert(certificate)
			}
			_, err := state.PeerCertificates[0].Verify(o)
			return err
		}
	}
	return c, nil
}

// dial returns errors that wrap nothing of the network, because kgo would retry or replace those.
func (s *security) dial(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, &diagnosis{fmt.Errorf("%w (%s)", errUnreachable, err.Error())}
	}
	if s.tls == nil {
		return conn, nil
	}
	c := s.tls.Clone()
	c.ServerName, _, _ = net.SplitHostPort(address)
	secured := tls.Client(conn, c)
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, explainTLS(err)
	}
	return secured, nil
}

func (s *security) login(mechanism string) []sasl.Mechanism {
	user, password := s.Credentials.Username, s.Credentials.Password
	switch mechanism {
	case plainLogin:
		return []sasl.Mechanism{plain.Auth{User: user, Pass: password}.AsMechanism()}
	case scram256:
		return []sasl.Mechanism{scram.Auth{User: user, Pass: password}.AsSha256Mechanism()}
	case scram512:
		return []sasl.Mechanism{scram.Auth{User: user, Pass: password}.AsSha512Mechanism()}
	case oauthLogin:
		return []sasl.Mechanism{oauth.Oauth(s.bearer)}
	}
	return nil
}

func (s *security) bearer(ctx context.Context) (oauth.Auth, error) {
	if t := s.token.Load(); t.Valid() {
		return oauth.Auth{Token: t.AccessToken}, nil
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(s.Security.CA))
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // It would get the secret.
	})
	grant := clientcredentials.Config{ClientID: s.Credentials.Username, ClientSecret: s.Credentials.Password, TokenURL: s.Security.TokenURL, Scopes: strings.Fields(s.Security.Scope)}
	t, err := grant.Token(ctx)
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // Its body may repeat the request.
		return oauth.Auth{}, diagnose("needs a token, and %s answers with status %d: check the client's id, secret and scope", grant.TokenURL, refusal.Response.StatusCode)
	}
	if err != nil {
		return oauth.Auth{}, diagnose("needs a token, and there is none (%v): check the URL of the token endpoint", err)
	}
	if limit := time.Now().Add(tokenAge); t.Expiry.IsZero() || t.Expiry.After(limit) {
		t.Expiry = limit
	}
	s.token.Store(t)
	return oauth.Auth{Token: t.AccessToken}, nil
}
