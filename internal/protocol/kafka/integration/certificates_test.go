package integration

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/protocol/kafka/kafkatest"
)

// certify returns a certificate that a CA has signed, or a new CA.
func certify(t *testing.T, name string, ca *tls.Certificate, uris ...*url.URL) *tls.Certificate {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, URIs: uris, NotAfter: time.Now().Add(100 * 24 * time.Hour), IsCA: ca == nil, BasicConstraintsValid: true}
	if ca == nil {
		ca = &tls.Certificate{Leaf: c, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, ca.Leaf, key.Public(), ca.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	leaf, _ := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

func writeCertificate(t *testing.T, file string, c *tls.Certificate) {
	key, _ := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificate[0]}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := errors.Join(os.WriteFile(file+".new", text, 0o600), os.Rename(file+".new", file)); err != nil {
		t.Fatal(err)
	}
}

func presenting(c *tls.Certificate) *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c, nil }}
}

// startWithCertificates runs a node whose listeners all check certificates. It has the user ann, who may read users.
func startWithCertificates(t *testing.T, mode, caFile string) config.Bound {
	dir := t.TempDir()
	n := kafkatest.Start(t, func(c *config.Config) { c.System.Path = dir })
	n.Do("POST /users", `{"username":"ann","password":"secret","status":"active","permissions":{"global":{"read_users":true}}}`).Want(200)
	n.Stop()
	return apitest.Launch(t, func(c *config.Config) {
		secure := config.TLS{Enabled: true, Certificate: config.Certificate{CertFile: caFile, KeyFile: caFile, Clients: config.ClientAuth{Mode: mode, CAFile: caFile}}}
		c.System.Path, c.QUIC.Enabled, c.WebSocket.Enabled = dir, true, true
		c.TCP.TLS, c.WebSocket.TLS, c.HTTP.TLS, c.Kafka.TLS, c.QUIC.Certificate = secure, secure, secure, secure, secure.Certificate
	}).Node.Bound()
}

func getOverTLS(at config.Bound, c *tls.Config, headers ...string) error {
	request, _ := http.NewRequest(http.MethodGet, "https://"+at.HTTP+"/users", nil)
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		request.Header.Set(name, value)
	}
	response, err := (&http.Transport{TLSClientConfig: c, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
		return errors.New(string(body))
	}
	return nil
}

// listUsers tries every listener, with ann's password or with only the certificate.
func listUsers(ctx context.Context, at config.Bound, c *tls.Certificate, byPassword bool, patience time.Duration) map[string]error {
	results := map[string]error{}
	login, headers := client.WithToken(auth.CertificateToken), []string(nil)
	options := []kgo.Opt{kgo.SeedBrokers(at.Kafka), kgo.DialTLSConfig(presenting(c)), kgo.RequestRetries(0)}
	if byPassword {
		login, headers, options = client.WithPassword("ann", "secret"), []string{"Authorization: Basic YW5uOnNlY3JldA=="}, append(options, withPassword("ann", "secret"))
	}
	results["HTTP"] = getOverTLS(at, presenting(c), headers...)
	k, _ := kgo.NewClient(options...)
	defer k.Close()
	_, results["Kafka"] = kadm.NewClient(k).DescribeUserSCRAMs(ctx)
	for over, address := range map[client.Transport]string{client.TCP: at.TCP, client.QUIC: at.QUIC, client.WebSocket: at.WebSocket} {
		native, err := client.Dial(ctx, address, login, client.WithTransport(over), client.WithTLS(presenting(c)), client.WithRetryBudget(patience))
		if err == nil {
			_, err = native.Users(ctx)
			native.Close()
		}
		results[fmt.Sprint("transport ", over)] = err
	}
	return results
}

func TestClientCertificatesOnEveryListener(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{config.ClientAuthOptional, config.ClientAuthRequired} {
		ca, other, file := certify(t, "ca", nil), certify(t, "ca", nil), filepath.Join(t.TempDir(), "ca.pem")
		writeCertificate(t, file, ca)
		at, ann := startWithCertificates(t, mode, file), certify(t, "ann", ca)
		check := func(name string, c *tls.Certificate, byPassword, want bool) {
			patience := map[bool]time.Duration{true: time.Minute, false: 200 * time.Millisecond}[want] // The Go client retries a failed handshake.
			for listener, err := range listUsers(t.Context(), at, c, byPassword, patience) {
				if (err == nil) != want {
					t.Errorf("%s, %s, at %s: %v", mode, name, listener, err)
				}
			}
		}
		check("a user", ann, false, true)
		check("root", certify(t, "iggy", ca), false, false)
		check("no user", certify(t, "bob", ca), false, false)
		check("no user, with a password", certify(t, "bob", ca), true, true)
		check("another CA", certify(t, "ann", other), true, false)
		check("no certificate", new(tls.Certificate), false, false)
		check("only a password", new(tls.Certificate), true, mode == config.ClientAuthOptional)
		for _, header := range []string{"Origin: https://other.example", "Sec-Fetch-Site: cross-site"} {
			if getOverTLS(at, presenting(ann), header) == nil {
				t.Errorf("a request with %s is signed in", header)
			}
		}
		writeCertificate(t, file, other)
		for getOverTLS(at, presenting(certify(t, "ann", other))) != nil {
			time.Sleep(50 * time.Millisecond)
		}
		if getOverTLS(at, presenting(ann)) == nil {
			t.Error("a removed CA is still accepted")
		}
	}
}
