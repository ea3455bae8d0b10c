package issuer

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"galgo/internal/config"
)

// provider signs with EdDSA, and its tokens have no key id.
type provider struct {
	key  atomic.Pointer[ed25519.PrivateKey]
	down atomic.Bool
}

func (p *provider) rotate() *provider {
	_, key, _ := ed25519.GenerateKey(nil)
	p.key.Store(&key)
	return p
}

func (p *provider) keySet() []byte {
	text, _ := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: p.key.Load().Public(), KeyID: "k"}}})
	return text
}

func (p *provider) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if p.down.Load() {
		w.WriteString(`{"error":"starting"}`)
	} else {
		w.Write(p.keySet())
	}
	return w.Result(), nil
}

func (p *provider) token(changed map[string]any) string {
	all := map[string]any{"iss": "idp", "aud": "galgo", "sub": "ann", "exp": time.Now().Add(2 * keySetTTL).Unix()}
	maps.Copy(all, changed)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: *p.key.Load()}, nil)
	text, _ := jwt.Signed(signer).Claims(all).Serialize()
	return text
}

func trust(i config.TrustedIssuer, over http.RoundTripper) *Set {
	i.Issuer, i.Audience, i.UsernameClaim = "idp", "galgo", "sub"
	s := NewSet(&config.JWT{TrustedIssuers: []config.TrustedIssuer{i}}, slog.New(slog.DiscardHandler))
	s.Client.Transport = over
	return s
}

// wantVerdict takes "user NAME", or a part of a refusal.
func wantVerdict(t *testing.T, s *Set, text, want string) {
	t.Helper()
	token, no := s.Verify(text)
	var got string
	if no != nil {
		got = no.Reason + "; " + no.Advice
	} else {
		got = "user " + token.username
	}
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func fileWith(t *testing.T, text []byte) string {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestKeysOutlastAnOutageButNotTheirWithdrawal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(provider).rotate()
		s, token := trust(config.TrustedIssuer{}, p), p.token(nil)
		go s.RefreshKeys(t.Context())
		synctest.Wait()
		p.down.Store(true)
		time.Sleep(23 * time.Hour)
		wantVerdict(t, s, token, "user ann")
		if got := s.Failures(); len(got) != 1 || !strings.Contains(got[0], "work until") {
			t.Errorf("failures during the outage: %q", got)
		}
		time.Sleep(time.Hour)
		wantVerdict(t, s, token, "cannot be fetched")
		p.down.Store(false)
		time.Sleep(11 * time.Second)
		if got := s.Failures(); len(got) > 0 {
			t.Errorf("failures after the outage: %q", got)
		}
		wantVerdict(t, s, token, "user ann")
		p.rotate()
		time.Sleep(5 * time.Minute)
		wantVerdict(t, s, token, "not signed")
	})
}

func TestAnIssuerNamesOnlyItsOwnUsers(t *testing.T) {
	p := new(provider).rotate()
	s := trust(config.TrustedIssuer{UsernamePrefix: "p/", AllowedUsers: []string{"ci", "app-*"}}, p)
	for claimed, want := range map[string]string{
		"ci": "user p/ci", "app-1": "user p/app-1", "admin": "allowed_users", "ci2": "allowed_users", "": "no claim", "app-" + strings.Repeat("x", 250): "1 to 253 bytes",
	} {
		wantVerdict(t, s, p.token(map[string]any{"sub": claimed}), want)
	}
	wantVerdict(t, trust(config.TrustedIssuer{}, p), p.token(map[string]any{"sub": "*"}), "no claim")
}

func TestSharedNamesAreWarnedOf(t *testing.T) {
	for _, tt := range []struct {
		prefix, allowed string
		warnings        int
	}{{"", "", 2}, {"", "*", 1}, {"a/b", "", 1}, {"", "a/ci", 1}, {"b/", "", 0}, {"", "a ci", 0}} {
		var log strings.Builder
		NewSet(&config.JWT{TrustedIssuers: []config.TrustedIssuer{
			{Issuer: "a", UsernameClaim: "sub", UsernamePrefix: "a/"},
			{Issuer: "b", UsernameClaim: "sub", UsernamePrefix: tt.prefix, AllowedUsers: strings.Fields(tt.allowed)},
		}}, slog.New(slog.NewTextHandler(&log, nil)))
		if strings.Count(log.String(), "WARN") != tt.warnings {
			t.Errorf("%+v: %s", tt, &log)
		}
	}
}

func TestTokensWithoutAud(t *testing.T) {
	p := new(provider).rotate()
	s, token := trust(config.TrustedIssuer{AudienceClaim: "client_id"}, p), p.token(map[string]any{"aud": nil, "client_id": "galgo"})
	wantVerdict(t, s, token, "user ann")
	wantVerdict(t, s, p.token(map[string]any{"client_id": "other"}), "audience")
	wantVerdict(t, trust(config.TrustedIssuer{}, p), token, "audience_claim")
}

func TestKeysBehindACAAndAToken(t *testing.T) {
	p := new(provider).rotate()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusForbidden)
		}
		w.Write(p.keySet())
	}))
	defer server.Close()
	ca, token := fileWith(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})), fileWith(t, []byte("secret\r\n"))
	wantVerdict(t, trust(config.TrustedIssuer{JWKSURL: server.URL, JWKSCAFile: ca, JWKSTokenFile: token}, nil), p.token(nil), "user ann")
	for missing, i := range map[string]config.TrustedIssuer{"jwks_ca_file": {JWKSURL: server.URL}, "jwks_token_file": {JWKSURL: server.URL, JWKSCAFile: ca}} {
		s := trust(i, nil)
		wantVerdict(t, s, p.token(nil), "cannot be fetched")
		if got := strings.Join(s.Failures(), ""); !strings.Contains(got, missing) {
			t.Errorf("without %s: %s", missing, got)
		}
	}
}

func TestKeysInAFile(t *testing.T) {
	p := new(provider).rotate()
	der, _ := x509.MarshalPKIXPublicKey(p.key.Load().Public())
	for _, text := range [][]byte{p.keySet(), pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})} {
		s := trust(config.TrustedIssuer{JWKSFile: fileWith(t, text)}, nil)
		if err := s.CheckFiles(); err != nil {
			t.Error(err)
		}
		wantVerdict(t, s, p.token(nil), "user ann")
		wantVerdict(t, s, new(provider).rotate().token(nil), "not signed")
	}
	empty := fileWith(t, nil)
	for _, i := range []config.TrustedIssuer{{JWKSFile: empty}, {JWKSCAFile: empty}, {JWKSTokenFile: empty}} {
		if err := trust(i, nil).CheckFiles(); err == nil || !strings.Contains(err.Error(), empty) {
			t.Errorf("%+v: %v", i, err)
		}
	}
}

func TestAStaleClientDoesNotDelayANewKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(provider).rotate()
		s := trust(config.TrustedIssuer{}, p)
		expired, retired := p.token(map[string]any{"exp": time.Now().Add(-time.Hour).Unix()}), p.token(nil)
		p.rotate()
		wantVerdict(t, s, expired, "has expired")
		wantVerdict(t, s, p.rotate().token(nil), "user ann")

		time.Sleep(keySetPause)
		_, no := s.Verify(retired)
		if no == nil || no.Temporary {
			t.Errorf("a key that the issuer does not list: %+v, want a final refusal", no)
		}
		newest := p.rotate().token(nil)
		_, no = s.Verify(newest)
		if no == nil || !no.Temporary {
			t.Errorf("a key that could not be looked up: %+v, want a temporary refusal", no)
		}
		time.Sleep(keySetPause)
		wantVerdict(t, s, newest, "user ann")
	})
}
