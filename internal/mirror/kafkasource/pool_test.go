package kafkasource

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/api/adminapi"
	"galgo/internal/mirror/source"
)

func TestConnectionErrorsSayWhatToDo(t *testing.T) {
	issuer := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if _, password, _ := r.BasicAuth(); password != "right" {
			http.Error(w, "s3cret", http.StatusUnauthorized)
		}
		fmt.Fprint(w, `{"access_token": "right"}`)
	}))
	defer issuer.Close()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw}))
	f, old := newFake(t, 1), newFake(t, 1)
	old.locked(func() { old.newest[kmsg.Metadata] = 9 })
	on(f, func(_ int, q *kmsg.SASLHandshakeRequest) kmsg.Response {
		return &kmsg.SASLHandshakeResponse{ErrorCode: map[string]int16{scram512: kerr.UnsupportedSaslMechanism.Code}[q.Mechanism], SupportedMechanisms: []string{scram256, plainLogin}}
	})
	on(f, func(_ int, q *kmsg.SASLAuthenticateRequest) kmsg.Response {
		if strings.Contains(string(q.SASLAuthBytes), "right") {
			return new(kmsg.SASLAuthenticateResponse)
		}
		return &kmsg.SASLAuthenticateResponse{ErrorCode: kerr.SaslAuthenticationFailed.Code, ErrorMessage: new(string(q.SASLAuthBytes))}
	})
	withTLS := func(auth tls.ClientAuthType) string {
		return listen(t, func(conn net.Conn) {
			f.serve(0, tls.Server(conn, &tls.Config{Certificates: issuer.TLS.Certificates, ClientAuth: auth}))
		}).String()
	}
	secure := withTLS(tls.NoClientCert)
	alias := strings.Replace(secure, "127.0.0.1", "localhost", 1)
	type settings = adminapi.MirrorSecurity
	oauth := settings{TLS: true, CA: ca, Mechanism: oauthLogin, TokenURL: issuer.URL}
	for _, c := range []struct {
		address        string
		security       settings
		password, want string
	}{
		{f.seed, settings{TLS: true}, "", "leave out --source-tls"},
		{secure, settings{}, "", "add --source-tls"},
		{secure, settings{TLS: true}, "", "unknown CA"},
		{secure, settings{TLS: true, AnyHostname: true}, "", "unknown CA"},
		{alias, settings{TLS: true, CA: ca}, "", "another host"},
		{alias, settings{TLS: true, CA: ca, AnyHostname: true}, "", ""},
		{withTLS(tls.RequireAnyClientCert), settings{TLS: true, CA: ca}, "", "--source-cert"},
		{secure, settings{TLS: true, CA: ca}, "right", ""},
		{f.seed, settings{}, "right", "--source-mechanism"}, // Only PLAIN would work, which needs TLS or the user's word.
		{f.seed, settings{Mechanism: plainLogin}, "right", ""},
		{f.seed, settings{}, "s3cret", "check the user, the password"},
		{f.seed, settings{Mechanism: scram512}, "right", `offers ["SCRAM-SHA-256" "PLAIN"]`},
		{secure, oauth, "right", ""},
		{secure, oauth, "s3cret", "status 401"},
		{old.seed, settings{}, "", "no topic ids"},
	} {
		t.Run(c.want, func(t *testing.T) {
			cfg := source.Config{Brokers: []string{c.address}, Security: c.security}
			if c.password != "" {
				cfg.Credentials = adminapi.MirrorCredentials{Username: "ada", Password: c.password}
			}
			_, err := open(t, cfg).Describe(t.Context(), nil)
			wantError(t, err, c.want)
		})
	}
}

func TestAdvertisedAddressOfAnotherCluster(t *testing.T) {
	f, other := newFake(t, 1), newFake(t, 1)
	f.locked(func() { f.id, f.brokers = "wanted", other.brokers })
	other.hasGroups()
	c := f.open()
	for range 2 {
		if d, err := c.Describe(t.Context(), nil); err != nil || d.ClusterID != "wanted" {
			t.Fatal(d, err)
		}
	}
	_, err := c.Groups(t.Context(), source.GroupQuery{})
	wantError(t, err, "advertised.listeners")
}

func TestASilentBrokerDelaysNoOther(t *testing.T) {
	f, silent := newFake(t, 1), newFake(t, 1)
	on(silent, func(int, *kmsg.ApiVersionsRequest) kmsg.Response { return nil })
	c := open(t, source.Config{Brokers: []string{silent.seed, f.seed}})
	c.silence = time.Hour
	_, err := c.Describe(t.Context(), nil)
	wantError(t, err, "")

	c.silence = 20 * time.Millisecond
	_, err = c.metadataFrom(t.Context(), broker{address: silent.seed}, nil)
	wantError(t, err, "advertised.listeners")
}

func TestASlowBrokerHoldsUpNoDescription(t *testing.T) {
	t.Parallel()
	f := newFake(t, 3)
	on(f, func(broker int, q *kmsg.MetadataRequest) kmsg.Response {
		if broker == 1 {
			return nil
		}
		return f.metadata(broker, q)
	})
	c := f.open()
	c.silence = time.Hour
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if d, err := c.Describe(ctx, []string{"orders"}); err != nil || ctx.Err() != nil || len(d.Topics) != 1 {
		t.Error(d, err, ctx.Err())
	}
}
