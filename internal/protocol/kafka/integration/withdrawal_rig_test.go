package integration

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/inprocess"
)

// securedCluster has three nodes that accept every kind of credential.
type securedCluster struct {
	*testing.T
	ca      *tls.Certificate
	issuer  *provider
	dir     string
	always  []func(*config.Config)
	members []config.Node
	nodes   []*apitest.Node
	web     map[*tls.Certificate]*http.Transport
}

func newSecuredCluster(t *testing.T, always ...func(*config.Config)) *securedCluster {
	c := &securedCluster{T: t, always: always, ca: certify(t, "ca", nil), issuer: newProvider(t), dir: t.TempDir(), web: map[*tls.Certificate]*http.Transport{}}
	writeCertificate(t, filepath.Join(c.dir, "ca.pem"), c.ca)
	c.members = inprocess.Members(t, "n0", "n1", "n2")
	c.start(func(*config.Config) {})
	return c
}

func (c *securedCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *securedCluster) start(change func(*config.Config)) {
	c.nodes = apitest.LaunchMembers(c.T, c.members, withSCRAM, c.issuer.trust, change, func(cfg *config.Config) {
		file := filepath.Join(c.dir, "ca.pem")
		for _, l := range []*config.TLS{&cfg.TCP.TLS, &cfg.HTTP.TLS, &cfg.Kafka.TLS} {
			l.Enabled, l.SelfSigned, l.CertFile, l.KeyFile, l.Clients.Mode, l.Clients.CAFile = true, false, file, file, config.ClientAuthOptional, file
		}
		cfg.System.Path, cfg.Tokens.Cleaner.Interval = filepath.Join(c.dir, c.members[cfg.Cluster.ReplicaID].Name), time.Second
		cfg.Cluster.Auth.Enabled, cfg.Cluster.Auth.SharedSecret = true, strings.Repeat("s", 32)
		for _, change := range c.always {
			change(cfg)
		}
	})
}

func (c *securedCluster) restart(change func(*config.Config)) {
	for _, web := range c.web {
		web.CloseIdleConnections()
	}
	var stopping sync.WaitGroup
	for _, n := range c.nodes {
		stopping.Go(n.Stop)
	}
	stopping.Wait()
	c.start(change)
}

// credential has a user with a password, or one of the other fields.
type credential struct {
	user, password       string
	token, login, issued string
	certificate          *tls.Certificate
}

var rootPassword = credential{user: auth.WellKnown, password: auth.WellKnown}

func (by credential) tls() *tls.Config {
	return presenting(cmp.Or(by.certificate, new(tls.Certificate)))
}

// call makes an HTTP request, again while the cluster has no primary, and returns any token of the response.
func (c *securedCluster) call(node int, by credential, line, body string) (status int, token string) {
	c.Helper()
	method, path, _ := strings.Cut(line, " ")
	request, _ := http.NewRequest(method, "https://"+c.nodes[node].Node.Bound().HTTP+path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	if by.password != "" {
		request.SetBasicAuth(by.user, by.password)
	} else if bearer := by.token + by.login + by.issued; bearer != "" {
		request.Header.Set("Authorization", "Bearer "+bearer)
	}
	if c.web[by.certificate] == nil {
		c.web[by.certificate] = &http.Transport{TLSClientConfig: by.tls()}
	}
	response, err := c.web[by.certificate].RoundTrip(request)
	if err != nil && by.certificate != nil { // The handshake has refused it.
		return http.StatusUnauthorized, ""
	}
	c.must(err)
	text, _ := io.ReadAll(response.Body)
	if response.Body.Close(); response.StatusCode == http.StatusServiceUnavailable {
		return c.call(node, by, line, body)
	}
	var out struct {
		Token string
		Login struct{ Token string } `json:"access_token"`
	}
	json.Unmarshal(text, &out)
	return response.StatusCode, out.Token + out.Login.Token
}

func (c *securedCluster) do(by credential, line, body string, args ...any) (token string) {
	c.Helper()
	status, token := c.call(0, by, line, fmt.Sprintf(body, args...))
	if status >= 300 {
		c.Fatalf("%s %v: %d", line, args, status)
	}
	return token
}

func (c *securedCluster) newToken(by credential, name string, life time.Duration) credential {
	c.Helper()
	return credential{token: c.do(by, "POST /personal-access-tokens", `{"name":%q,"expiry":%d}`, name, life.Microseconds())}
}

func (c *securedCluster) logIn(by credential) credential {
	c.Helper()
	if by.token != "" {
		return credential{login: c.do(credential{}, "POST /personal-access-tokens/login", `{"token":%q}`, by.token)}
	}
	return credential{login: c.do(credential{}, "POST /users/login", `{"username":%q,"password":%q}`, by.user, by.password)}
}

func (c *securedCluster) kafkaAsRoot() *kgo.Client {
	k, err := kgo.NewClient(kgo.SeedBrokers(c.nodes[0].Node.Bound().Kafka), kgo.DialTLSConfig(rootPassword.tls()), withPassword(auth.WellKnown, auth.WellKnown))
	c.must(err)
	c.Cleanup(k.Close)
	return k
}

// connect signs in with every protocol that takes the credential. Each function reports whether its connection is served,
// and never signs in again.
func (c *securedCluster) connect(node int, by credential) map[string]func() bool {
	all := map[string]func() bool{"HTTP": func() bool { status, _ := c.call(node, by, "GET /v1/me", ""); return status == http.StatusOK }}
	if by.login != "" {
		return all
	}
	all["Kafka"] = c.connectKafka(node, by, false)
	if by.password != "" {
		all["SCRAM"] = c.connectKafka(node, by, true)
	}
	if by.certificate != nil {
		by.token = auth.CertificateToken
	}
	if by.issued == "" {
		all["Iggy 0.10"], all["Iggy 0.11"], all["Iggy 0.12"] = c.connectClassic(node, by), c.connectIggy(node, by, wire.VersionCurrent), c.connectIggy(node, by, wire.VersionMax)
	}
	return all
}

func (c *securedCluster) connectKafka(node int, by credential, bySCRAM bool) func() bool {
	conn := kafkatest.Wrap(c.T, c.nodes[node]).Dial()
	conn.Conn = tls.Client(conn.Conn, by.tls())
	switch {
	case bySCRAM:
		conn.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "SCRAM-SHA-256"})
		exchange, message, err := scram.Auth{User: by.user, Pass: by.password}.AsSha256Mechanism().Authenticate(c.Context(), "")
		for done := false; err == nil && !done; {
			done, message, err = exchange.Challenge(conn.Ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: message}).(*kmsg.SASLAuthenticateResponse).SASLAuthBytes)
		}
	case by.password != "":
		plainLogin(conn, "\x00"+by.user+"\x00"+by.password)
	case by.certificate == nil:
		bearerLogin(conn, "", by.token+by.issued)
	}
	return func() bool {
		got, ok := conn.Ask(&kmsg.ListGroupsRequest{}).(*kmsg.ListGroupsResponse)
		return ok && got.ErrorCode == 0
	}
}

// dialIggy returns a function that sends a frame, and returns the response, or nil if the connection is closed.
func (c *securedCluster) dialIggy(node int, by credential, headerSize int, sizeOf func(header []byte) int64) func([]byte) []byte {
	conn, err := tls.Dial("tcp", c.nodes[node].Node.Addr().String(), by.tls())
	c.must(err)
	c.Cleanup(func() { conn.Close() })
	return func(frame []byte) []byte {
		conn.Write(frame)
		header := make([]byte, headerSize)
		if _, err := io.ReadFull(conn, header); err != nil {
			return nil
		}
		body, _ := io.ReadAll(io.LimitReader(conn, sizeOf(header)-int64(headerSize)))
		return append(header, body...)
	}
}

func (c *securedCluster) connectClassic(node int, by credential) func() bool {
	le, exchange := binary.LittleEndian, c.dialIggy(node, by, classic.ReplyHeaderSize, classic.ReplySize)
	ask := func(command wire.Command, body string) bool {
		response := exchange(append(le.AppendUint32(le.AppendUint32(nil, uint32(4+len(body))), uint32(command)), body...))
		return response != nil && le.Uint32(response) == 0
	}
	sized := func(text string) string { return string([]byte{byte(len(text))}) + text }
	if by.token != "" {
		ask(classic.CommandLoginWithToken, sized(by.token))
	} else {
		ask(classic.CommandLogin, sized(by.user)+sized(by.password)+"\x06\x00\x00\x000.10.0\x00\x00\x00\x00")
	}
	return func() bool { return ask(wire.CommandGetMe, "") }
}

// connectIggy uses a shared session at the next node, where only its secret is shown if that is enough.
func (c *securedCluster) connectIggy(node int, by credential, protocol wire.Version) func() bool {
	sizeOf := func(header []byte) int64 { return int64(wire.FrameSize(header)) }
	exchange, h := c.dialIggy(node, by, wire.HeaderSize, sizeOf), wire.RequestHeader{Operation: wire.OperationRegister}
	rand.Read(h.Client[:])
	login := wire.RegisterRequest{Client: wire.ClientVersion{Protocol: protocol, SDKName: "test", SDKVersion: "1"}, Secret: [wire.SecretSize]byte{1}}
	if by.token != "" {
		login.Token = &wire.TokenLogin{Token: by.token}
	} else {
		login.Password = &wire.PasswordLogin{Username: by.user, Password: by.password}
	}
	_, payload, err := wire.ParseReply(exchange(h.AppendFrame(nil, login.Append(nil))))
	session, _ := wire.DecodeRegisterReply(payload)
	ask := func(command wire.Command, body []byte) bool {
		h.Operation, h.Command, h.Session, h.Request = command.Operation(), command, session.Session, h.Request+1
		_, _, err := wire.ParseReply(exchange(h.AppendFrame(nil, body)))
		return err == nil
	}
	if err == nil && login.Client.Is012() {
		for _, shown := range []*tls.Certificate{nil, by.certificate} {
			exchange = c.dialIggy((node+1)%len(c.nodes), credential{certificate: shown}, wire.HeaderSize, sizeOf)
			if ask(wire.CommandBindSession, wire.BindRequest{Version: login.Client, SessionRef: wire.SessionRef{Client: h.Client, Session: session.Session}, Secret: login.Secret}.Append(nil)) {
				break
			}
		}
	}
	return func() bool { return ask(wire.CommandGetMe, nil) }
}
