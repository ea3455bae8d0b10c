package integration

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

func anonymousAs(user string) func(*config.Config) {
	return func(c *config.Config) { c.Kafka.AnonymousUser = user }
}

func withPassword(name, password string) kgo.Opt {
	return kgo.SASL(plain.Auth{User: name, Pass: password}.AsMechanism())
}

func plainLogin(c *kafkatest.Conn, token string) int16 {
	c.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	return c.Ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte(token)}).(*kmsg.SASLAuthenticateResponse).ErrorCode
}

func isServed(c *kafkatest.Conn) bool { return c.Ask(&kmsg.MetadataRequest{Version: 12}) != nil }

// A client whose login fails does not continue as the anonymous user.
func TestLogins(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	var made struct{ Token string }
	n.Do("POST /personal-access-tokens", `{"name":"kafka","expiry":0}`).Want(200).Into(&made)
	for token, want := range map[string]int16{
		"\x00iggy\x00iggy": 0, "iggy\x00iggy\x00iggy": 0, "\x00token\x00" + made.Token: 0,
		"\x00iggy\x00wrong": 58, "\x00token\x00wrong": 58, "other\x00iggy\x00iggy": 58, "iggy": 58,
	} {
		c := n.Dial()
		if got := plainLogin(c, token); got != want || isServed(c) != (want == 0) {
			t.Errorf("%q: code %d, want %d", token, got, want)
		}
	}
	holder := n.Dial()
	plainLogin(holder, "\x00token\x00"+made.Token)
	if n.Do("DELETE /personal-access-tokens/kafka", "").Want(204); isServed(holder) {
		t.Error("served after the token was deleted")
	}
	for password, want := range map[string]bool{"iggy": true, "wrong": false} {
		c := n.Dial()
		c.Ask(&kmsg.SASLHandshakeRequest{Mechanism: "PLAIN"})
		c.Write(kbin.AppendBytes(nil, []byte("\x00iggy\x00"+password)))
		if _, err := io.ReadFull(c, make([]byte, 4)); (err == nil) != want || isServed(c) != want {
			t.Errorf("bare token with %s: %v", password, err)
		}
	}
}

func TestUnauthenticatedClientsAreRefused(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, anonymousAs(config.Default().Kafka.AnonymousUser))
	answers := func() (all []kmsg.Response) {
		for _, q := range everyVersion(n) {
			all = append(all, n.Dial().Ask(q))
		}
		return all
	}
	before := answers()
	if err := n.Kafka(withPassword("iggy", "iggy"), kgo.AllowAutoTopicCreation()).ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(answers(), before) {
		t.Error("an answer tells of what is stored")
	}
	if err := n.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Error(err)
	}
	n.Do("GET /v1/overview", "").Want(200, "kafka.anonymous_user")
}

func TestRightsOfAWriter(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, anonymousAs("writer"))
	if isServed(n.Dial()) {
		t.Error("served as a user that does not exist")
	}
	root := kadm.NewClient(n.Kafka(withPassword("iggy", "iggy")))
	for _, name := range []string{"open.t", "secret.t"} {
		if _, err := root.CreateTopic(t.Context(), 1, 1, nil, name); err != nil {
			t.Fatal(err)
		}
	}
	n.Do("POST /users", `{"username":"writer","password":"secret","status":"active","permissions":{"global":{},"streams":{"0":{"send_messages":true}}}}`).Want(200)
	writer := kadm.NewClient(n.Kafka())
	if all, err := writer.ListTopics(t.Context()); err != nil || len(all) != 1 || !all.Has("open.t") {
		t.Errorf("%v, %v", all, err)
	}
	_, created := writer.CreateTopic(t.Context(), 1, 1, nil, "open.new")
	_, deleted := writer.DeleteTopic(t.Context(), "open.t")
	_, described := writer.DescribeTopicConfigs(t.Context(), "open.t")
	_, listed := writer.ListTopics(t.Context(), "secret.t")
	grown, _ := writer.UpdatePartitions(t.Context(), 2, "open.t")
	for i, err := range []error{created, deleted, described, listed, grown.Error()} {
		if !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("request %d: %v", i, err)
		}
	}
	c := n.Dial()
	if plainLogin(c, "\x00writer\x00secret"); !isServed(c) {
		t.Fatal("not supported")
	}
	n.Do("PUT /users/writer/password", `{"current_password":"secret","new_password":"other"}`).Want(204)
	if isServed(c) {
		t.Error("served after the password was replaced")
	}
}

func TestOverTLS(t *testing.T) {
	n := kafkatest.Start(t, func(c *config.Config) { c.Kafka.TLS.Enabled = true })
	if err := n.Kafka(kgo.DialTLSConfig(&tls.Config{InsecureSkipVerify: true})).Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func tokenOf(n *kafkatest.Node, name string, life time.Duration) string {
	var made struct{ Token string }
	n.Do("POST /personal-access-tokens", fmt.Sprintf(`{"name":%q,"expiry":%d}`, name, life.Microseconds())).Want(200).Into(&made)
	return "\x00token\x00" + made.Token
}

func loginWithLifetime(c *kafkatest.Conn, token string) *kmsg.SASLAuthenticateResponse {
	c.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	return c.Ask(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte(token)}).(*kmsg.SASLAuthenticateResponse)
}

func TestClientIsToldWhenItsTokenExpires(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Do("POST /users", `{"username":"ann","password":"secret","status":"active"}`).Want(200)
	c := n.Dial()
	for _, life := range []time.Duration{time.Hour, 48 * time.Hour} {
		got := loginWithLifetime(c, tokenOf(n, life.String(), life))
		if told := time.Duration(got.SessionLifetimeMillis) * time.Millisecond; got.ErrorCode != 0 || told > life || told < life/2 {
			t.Fatalf("a token for %v: %+v", life, got)
		}
	}
	if n.Do("DELETE /personal-access-tokens/1h0m0s", "").Want(204); !isServed(c) {
		t.Error("the connection has ended with its first token")
	}
	if got := loginWithLifetime(c, "\x00ann\x00secret"); got.ErrorCode == 0 || isServed(c) {
		t.Errorf("the connection has changed its user: %+v", got)
	}
	if got := loginWithLifetime(n.Dial(), "\x00ann\x00secret"); got.ErrorCode != 0 || got.SessionLifetimeMillis != 0 {
		t.Errorf("a password: %+v", got)
	}
	if got := loginWithLifetime(n.Dial(), tokenOf(n, "gone", time.Microsecond)); got.ErrorCode == 0 || !strings.Contains(*got.ErrorMessage, "expired") {
		t.Errorf("an expired token: %+v", got)
	}
}
