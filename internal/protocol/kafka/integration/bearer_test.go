package integration

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

// provider is an identity provider whose tokens name their user in client_id.
type provider struct {
	*httptest.Server
	key       jose.JSONWebKey
	successor atomic.Pointer[provider] // whose key it lists instead
}

func newProvider(t *testing.T) *provider {
	private, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	p := &provider{key: jose.JSONWebKey{Key: private, KeyID: "k"}}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{cmp.Or(p.successor.Load(), p).key.Public()}})
	}))
	t.Cleanup(p.Close)
	return p
}

func (p *provider) trust(c *config.Config) {
	c.HTTP.JWT.ClockSkew, c.Kafka.AnonymousUser = 0, ""
	c.HTTP.JWT.TrustedIssuers = []config.TrustedIssuer{{Issuer: "idp", Audience: "galgo", JWKSURL: p.URL, UsernameClaim: "client_id"}}
}

func (p *provider) token(user any, life time.Duration) string {
	signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: p.key}, nil)
	text, _ := jwt.Signed(signer).Claims(map[string]any{"iss": "idp", "aud": "galgo", "exp": time.Now().Add(life).Unix(), "client_id": user}).Serialize()
	return text
}

// bearerLogin returns the last response of the exchange, or nil if the node has closed the connection.
func bearerLogin(c *kafkatest.Conn, authzid, token string) *kmsg.SASLAuthenticateResponse {
	c.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "OAUTHBEARER"})
	got, _ := c.Ask(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("n," + authzid + ",\x01auth=Bearer " + token + "\x01\x01")}).(*kmsg.SASLAuthenticateResponse)
	if got != nil && len(got.SASLAuthBytes) > 0 {
		got, _ = c.Ask(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte{1}}).(*kmsg.SASLAuthenticateResponse)
	}
	return got
}

func TestBearerTokens(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	n := kafkatest.Start(t, p.trust)
	n.Do("POST /users", `{"username":"ann","password":"secret","status":"active"}`).Want(200)
	access := strings.TrimPrefix(tokenOf(n, "job", time.Hour), "\x00token\x00")
	for _, tt := range []struct{ authzid, token, refusal string }{
		{"", p.token("ann", time.Hour), ""}, {"a=ann", p.token("ann", time.Hour), ""}, {"", access, ""},
		{"a=iggy", p.token("ann", time.Hour), "authorization id"},
		{"", p.token("iggy", time.Hour), "is root"},
		{"", p.token("bob", time.Hour), "does not exist"},
		{"", p.token(1, time.Hour), "no claim"},
		{"", p.token("ann", -time.Hour), "expired"},
		{"", newProvider(t).token("ann", time.Hour), "not signed"},
		{"", "eyJhbGciOiJub25lIn0.e30.", "algorithm"},
		{"", "wrong", "unknown"},
	} {
		c := n.Dial()
		got := bearerLogin(c, tt.authzid, tt.token)
		life := time.Duration(got.SessionLifetimeMillis) * time.Millisecond
		if served := isServed(c); served != (tt.refusal == "") || served && (life > time.Hour || life < time.Hour/2) || !served && !strings.Contains(*got.ErrorMessage, tt.refusal) {
			t.Errorf("want %q: served %t, %+v", tt.refusal, served, got)
		}
	}
	n.With(p.token("ann", time.Hour)).Do("GET /v1/me", "").Want(200, "ann")
}

// Clients would give up after an error of SASL.
func TestAnUnreachableIssuerClosesTheConnection(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	p.Close()
	if got := bearerLogin(kafkatest.Start(t, p.trust).Dial(), "", p.token("ann", time.Hour)); got != nil {
		t.Errorf("%+v", got)
	}
}

func TestAConnectionLastsAsLongAsItsTokens(t *testing.T) {
	p := newProvider(t)
	n := kafkatest.Start(t, p.trust)
	n.Do("POST /users", `{"username":"ann","password":"secret","status":"active"}`).Want(200)
	var logins atomic.Int32
	var connects connectCounter
	renewing := n.Kafka(kgo.WithHooks(&connects), kgo.SASL(oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		logins.Add(1)
		return oauth.Auth{Token: p.token("ann", 5*time.Second)}, nil
	}))).SeedBrokers()[0]
	lapsing := n.Dial()
	bearerLogin(lapsing, "", p.token("ann", 5*time.Second))
	for logins.Load() < 2 || isServed(lapsing) {
		if _, err := renewing.Request(t.Context(), kmsg.NewPtrListGroupsRequest()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
	if n := connects.Load(); n >= logins.Load() {
		t.Errorf("%d connections for %d logins", n, logins.Load())
	}
}

type connectCounter struct{ atomic.Int32 }

func (c *connectCounter) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	c.Add(1)
}
