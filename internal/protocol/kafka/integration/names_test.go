package integration

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/protocol/kafka/kafkatest"
)

func allowReading(t *testing.T, admin *kgo.Client, name string) {
	t.Helper()
	results, err := kadm.NewClient(admin).CreateACLs(t.Context(), kadm.NewACLs().Allow("User:"+name).Topics("t").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
	if err != nil || results[0].Err != nil {
		t.Fatal(results, err)
	}
}

func TestShortAndLongUserNames(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, withSCRAM)
	c, ctx := n.Client(), t.Context()
	for _, name := range []string{"a", "CN=app/1,OU=" + strings.Repeat("x", 243)} {
		path := " /v1/users/" + url.PathEscape(name)
		for _, create := range []func() error{
			func() error { return setSCRAM(ctx, kadm.NewClient(n.Kafka()), name, "secret", kadm.ScramSha256) },
			func() error { _, err := c.CreateUser(ctx, client.UserSpec{Name: name, Password: "secret"}); return err },
			func() error {
				n.Do("POST /v1/users", `{"name":"b","password":"secret"}`).Want(201)
				return c.UpdateUser(ctx, galgo.NamedID("b"), client.UserUpdate{Name: name})
			},
		} {
			if err := create(); err != nil {
				t.Fatal(err)
			}
			if got := acceptedBy(t, n, name, "secret"); !strings.Contains(got, "PLAIN 256") {
				t.Errorf("%s is accepted by %s", name, got)
			}
			own, err := client.Dial(ctx, n.Node.Node.Bound().TCP, client.WithPassword(name, "secret"))
			if err != nil {
				t.Fatal(err)
			}
			own.Close()
			n.SignIn(name, "secret").Do("GET"+path, "").Want(200, name)
			n.Do("DELETE"+path, "").Want(204)
		}
		n.Do("POST /users", fmt.Sprintf(`{"username":%q,"password":"secret","status":"active"}`, name)).Want(400, "invalid_username")
	}
	n.Do("POST /v1/users", `{"name":"*"}`).Want(400, "all users")
}

func TestAPrincipalWithACLsNeedsNoPassword(t *testing.T) {
	t.Parallel()
	const account = "system:serviceaccount:payments-prod:order-processor"
	p := newProvider(t)
	nodes := kafkatest.StartCluster(t, p.trust, func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	})
	n, token := nodes[0], p.token(account, time.Hour)
	admin := n.Kafka(withPassword("iggy", "iggy"))
	wantStatus := func(status int) {
		var logins sync.WaitGroup
		for _, n := range nodes {
			logins.Go(func() { n.With(token).Do("GET /v1/me", "").Want(status) })
		}
		if got := bearerLogin(n.Dial(), "", token); got == nil || (got.ErrorCode == 0) != (status == 200) {
			t.Errorf("with status %d over HTTP, Kafka's login gets %+v", status, got)
		}
		logins.Wait()
	}
	allowReading(t, admin, "*")
	wantStatus(401)
	allowReading(t, admin, account)
	wantStatus(200)
	n.Do("GET /v1/audit", "").Want(200, "first_login")
	n.Do("PATCH /v1/users/"+account, `{"active":false}`).Want(204)
	wantStatus(401)
	n.Do("DELETE /v1/users/"+account, "").Want(204)
	wantStatus(401)
	n.Do("POST /v1/users", `{"name":"`+account+`"}`).Want(201)
	wantStatus(200)
}

func TestLargeTokensBesideStalledOnes(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	n := kafkatest.Start(t, p.trust)
	n.Do("POST /v1/users", `{"name":"ann"}`).Want(201)
	withGroups := func(size int) string {
		signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: p.key}, nil)
		text, _ := jwt.Signed(signer).Claims(map[string]any{"iss": "idp", "aud": "galgo", "exp": time.Now().Add(time.Hour).Unix(), "client_id": "ann", "groups": strings.Repeat("g", size)}).Serialize()
		return text
	}
	n.With(withGroups(45<<10)).Do("GET /v1/me", "").Want(200)
	for range 33 {
		c := n.Dial()
		c.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "OAUTHBEARER"})
		c.Write(append(binary.BigEndian.AppendUint32(nil, 512<<10), 0, byte(kmsg.SASLAuthenticate), 0, 1))
	}
	if got := bearerLogin(n.Dial(), "", withGroups(380<<10)); got == nil || got.ErrorCode != 0 {
		t.Errorf("%+v", got)
	}
	n.Do("GET /metrics", "").Want(200, `galgo_waits_total{resource="kafka_token_memory"}`)
}

func TestNamesInASANOnEveryListener(t *testing.T) {
	t.Parallel()
	ca, file := certify(t, "ca", nil), filepath.Join(t.TempDir(), "ca.pem")
	writeCertificate(t, file, ca)
	at := apitest.Launch(t, func(c *config.Config) {
		clients := config.ClientAuth{Mode: config.ClientAuthRequired, CAFile: file, Username: "san_uri"}
		secure := config.TLS{Enabled: true, Certificate: config.Certificate{CertFile: file, KeyFile: file, Clients: clients}}
		c.QUIC.Enabled, c.WebSocket.Enabled = true, true
		c.TCP.TLS, c.WebSocket.TLS, c.HTTP.TLS, c.Kafka.TLS, c.QUIC.Certificate = secure, secure, secure, secure, secure.Certificate
	}).Node.Bound()
	nameless := presenting(certify(t, "ann", ca))
	admin, _ := kgo.NewClient(kgo.SeedBrokers(at.Kafka), kgo.DialTLSConfig(nameless), withPassword("iggy", "iggy"))
	defer admin.Close()
	// The client of each new principal has to choose the second of its keys.
	principal := func(path any) *tls.Config {
		id := &url.URL{Scheme: "spiffe", Host: "shop", Path: fmt.Sprint("/", path)}
		allowReading(t, admin, id.String())
		return &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{*certify(t, "other", nil), *certify(t, "", ca, id)}}
	}
	for over, address := range map[client.Transport]string{client.TCP: at.TCP, client.QUIC: at.QUIC, client.WebSocket: at.WebSocket} {
		c, err := client.Dial(t.Context(), address, client.WithToken(auth.CertificateToken), client.WithTransport(over), client.WithTLS(principal(over)))
		if err != nil {
			t.Fatal(over, err)
		}
		c.Close()
	}
	k, _ := kgo.NewClient(kgo.SeedBrokers(at.Kafka), kgo.DialTLSConfig(principal("kafka")))
	defer k.Close()
	if _, err := kadm.NewClient(k).ListGroups(t.Context()); err != nil {
		t.Error(err)
	}
	for refusal, c := range map[string]*tls.Config{"read_users": principal("http"), "no san_uri": nameless} {
		if err := getOverTLS(at, c); err == nil || !strings.Contains(err.Error(), refusal) {
			t.Errorf("got %v, want %q", err, refusal)
		}
	}
	http2 := nameless.Clone()
	http2.NextProtos = []string{"h2"}
	conn, err := tls.Dial("tcp", at.HTTP, http2)
	if err != nil || conn.ConnectionState().NegotiatedProtocol != "h2" {
		t.Fatalf("HTTP/2 is not offered: %v", err)
	}
	conn.Close()
}
