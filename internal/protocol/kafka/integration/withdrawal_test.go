package integration

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/testenv"
)

// credentialsOf creates a user with every kind of credential. "a>b" is the credential b that a has made.
func (c *securedCluster) credentialsOf(user string) map[string]credential {
	c.do(rootPassword, "POST /users", `{"username":%q,"password":"secret","status":"active"}`, user)
	all := map[string]credential{
		"password":    {user: user, password: "secret"},
		"issued":      {issued: c.issuer.token(user, time.Hour)},
		"certificate": {certificate: certify(c.T, user, c.ca)},
		"granted":     {token: c.do(rootPassword, "POST /v1/users/"+user+"/tokens", `{"name":"granted"}`)},
	}
	for _, maker := range []string{"password", "issued", "certificate", "granted", "granted>token"} {
		all[maker+">token"] = c.newToken(all[maker], "of "+maker, time.Hour/time.Duration(2+strings.Count(maker, ">")))
	}
	for _, maker := range []string{"password", "granted", "granted>token"} {
		all[maker+">login"] = c.logIn(all[maker])
	}
	all["password>login>renewed"] = credential{login: c.do(credential{}, "POST /users/refresh-token", `{"token":%q}`, all["password>login"].login)}
	return all
}

// withdrawal is a way to take access away. The lists have prefixes of the names of credentialsOf.
type withdrawal struct {
	name    string
	run     func(user string, all map[string]credential)
	refused string // These sign in no more.
	ended   string // These lose their open connections.
}

func withdrawals(c *securedCluster) []withdrawal {
	const everything, logins = "password issued certificate granted", "password$ password>login granted>login granted>token>login"
	const madeByLogins = logins + " password> issued> certificate>"
	asRoot := func(line, body string) func(string, map[string]credential) {
		return func(user string, _ map[string]credential) { c.do(rootPassword, fmt.Sprintf(line, user), "%s", body) }
	}
	admin := kadm.NewClient(c.kafkaAsRoot())
	return []withdrawal{
		{"deleted", asRoot("DELETE /users/%s", ""), everything, everything},
		{"inactive", asRoot("PUT /users/%s", `{"status":"inactive"}`), everything, everything},
		{"changed", asRoot("PUT /users/%s/password", `{"current_password":"secret","new_password":"other"}`), logins, everything},
		{"reset", asRoot("PUT /v1/users/%s/password", `{"password":"other"}`), madeByLogins, everything},
		{"token-deleted", asRoot("DELETE /v1/users/%s/tokens/granted", ""), "granted", "granted"},
		{"own-token-deleted", func(_ string, all map[string]credential) {
			c.do(all["password"], "DELETE /personal-access-tokens/of granted", "")
		}, "granted>token", "granted>token"},
		{"token-deletes-itself", func(_ string, all map[string]credential) {
			c.do(all["granted"], "DELETE /personal-access-tokens/granted", "")
		}, "granted", "granted"},
		{"token-replaced", func(_ string, all map[string]credential) {
			c.do(all["granted>token"], "DELETE /personal-access-tokens/granted", "")
		}, "granted$ granted>login", "granted$ granted>login"},
		{"logged-out", func(_ string, all map[string]credential) { c.do(all["password>login"], "DELETE /users/logout", "") }, "password>login", ""},
		{"scram-deleted", func(user string, _ map[string]credential) {
			for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
				done, err := admin.AlterUserSCRAMs(c.Context(), []kadm.DeleteSCRAM{{User: user, Mechanism: m}}, nil)
				c.must(errors.Join(err, done.Error()))
			}
		}, madeByLogins, everything},
		{"scram-rotated", func(user string, _ map[string]credential) {
			c.must(setSCRAM(c.Context(), admin, user, "other", kadm.ScramSha256))
		}, "password$", ""},
	}
}

func isListed(name, prefixes string) bool {
	return slices.ContainsFunc(strings.Fields(prefixes), func(prefix string) bool { return strings.HasPrefix(name+"$", prefix) })
}

// wantLogins signs in with each credential and protocol at a node, and returns the connections.
func (c *securedCluster) wantLogins(when string, node int, all map[string]credential, refused string) map[[2]string]func() bool {
	open := map[[2]string]func() bool{}
	for name, by := range all {
		for protocol, isServed := range c.connect(node, by) {
			if open[[2]string{name, protocol}] = isServed; isServed() == isListed(name, refused) {
				c.Errorf("%s: %s over %s at node %d is served: %t", when, name, protocol, node, isListed(name, refused))
			}
		}
	}
	return open
}

// The acknowledgement of a withdrawal means that it holds at every node.
func TestAccessEndsWithItsCredential(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newSecuredCluster(t)
	ways, credentials := withdrawals(c), map[string]map[string]credential{}
	for _, w := range ways {
		credentials[w.name] = c.credentialsOf(w.name)
	}
	c.restart(func(*config.Config) {}) // What has made a token is remembered.
	c.awaitMetadata()
	for _, w := range ways {
		all := credentials[w.name]
		var open []map[[2]string]func() bool
		for node := range c.nodes {
			open = append(open, c.wantLogins("before "+w.name, node, all, ""))
		}
		w.run(w.name, all)
		c.awaitMetadata()
		for node := range c.nodes {
			for of, isServed := range open[node] {
				ended := w.ended
				if of[1] == "HTTP" { // Each request is a login.
					ended = w.refused
				}
				if isServed() == isListed(of[0], ended) {
					t.Errorf("%s: the open connection of %v at node %d is served: %t", w.name, of, node, isListed(of[0], ended))
				}
			}
		}
		c.wantLogins(w.name, 1, all, w.refused)
	}
	c.restart(func(cfg *config.Config) { cfg.Metadata.ClientsTableMax = 16 }) // The client table forgets what it had.
	c.awaitMetadata()
	for _, w := range ways {
		c.wantLogins(w.name+" and a restart", 2, credentials[w.name], w.refused)
	}
}

// awaitMetadata waits until all nodes are current. An acknowledgement waits only a second for that, which a busy machine exceeds.
func (c *securedCluster) awaitMetadata() {
	for node := range c.nodes {
		c.call(node, rootPassword, "GET /v1/me", "")
	}
}

func TestAccessEndsAtTheExpiry(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newSecuredCluster(t)
	all := c.credentialsOf("ann")
	all["saved login"] = c.newToken(all["issued"], auth.SavedLoginName, 10*time.Minute)
	for _, maker := range []string{"issued", "certificate", "granted>token", "granted>token>login", "saved login"} {
		for _, body := range []string{`{"name":"longer"}`, `{"name":"longer","expires_in":"200d"}`} {
			if status, _ := c.call(1, all[maker], "POST /v1/users/ann/tokens", body); status != 400 {
				t.Errorf("%s makes the token %s: %d", maker, body, status)
			}
		}
	}
	const life = 15 * time.Second
	brief := map[string]credential{"issued": {issued: c.issuer.token("ann", life)}, "token": c.newToken(all["password"], "brief", life)}
	brief["token>login"] = c.logIn(brief["token"])
	for of, isServed := range c.wantLogins("before the expiry", 1, brief, "") {
		for start := time.Now(); isServed(); time.Sleep(100 * time.Millisecond) {
			if time.Since(start) > 8*life {
				t.Fatalf("%v outlives its expiry", of)
			}
		}
	}
	c.restart(func(*config.Config) {})
	c.awaitMetadata()
	c.wantLogins("expired", 2, brief, "issued token")
}

// The access tokens that they have made stay, or a rotation of keys would be an outage.
func TestAccessEndsWithItsAuthority(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const withdrawn = "issued$ certificate$"
	c := newSecuredCluster(t)
	all := c.credentialsOf("ann")
	c.awaitMetadata()
	var open []map[[2]string]func() bool
	for node := range c.nodes {
		open = append(open, c.wantLogins("before", node, all, ""))
	}
	ca, issuer := certify(t, "ca", nil), newProvider(t)
	writeCertificate(t, filepath.Join(c.dir, "ca.pem"), ca)
	c.issuer.successor.Store(issuer)
	for node := range c.nodes {
		for _, by := range []credential{{issued: issuer.token("ann", time.Hour)}, {certificate: certify(t, "ann", ca)}} {
			for status := 0; status != 200; time.Sleep(50 * time.Millisecond) {
				status, _ = c.call(node, by, "GET /v1/me", "")
			}
		}
	}
	for node := range c.nodes {
		for of, isServed := range open[node] {
			for start := time.Now(); isListed(of[0], withdrawn) && isServed(); time.Sleep(100 * time.Millisecond) {
				for _, n := range c.nodes {
					n.Node.CheckCertificates()
				}
				if time.Since(start) > 2*time.Minute {
					t.Fatalf("the open connection of %v at node %d outlives its authority", of, node)
				}
			}
			if !isListed(of[0], withdrawn) && !isServed() {
				t.Errorf("the open connection of %v at node %d has ended", of, node)
			}
		}
	}
	c.restart(func(*config.Config) {})
	c.awaitMetadata()
	c.wantLogins("after a restart", 1, all, withdrawn)
}

func TestNoLogoutIsForgotten(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const table = 16
	c := newSecuredCluster(t, func(cfg *config.Config) { cfg.Metadata.ClientsTableMax = table })
	logOut := func() credential {
		login := c.logIn(rootPassword)
		c.do(login, "DELETE /users/logout", "")
		return login
	}
	check := func(when string, all map[string]credential) {
		c.awaitMetadata()
		for node := range c.nodes {
			c.wantLogins(when, node, all, "out")
		}
	}
	c.awaitMetadata()
	all := map[string]credential{"in": c.logIn(rootPassword), "out": logOut()}
	for range 2 * table {
		logOut()
	}
	check("after a flood", all)
	all["in"] = credential{login: c.do(credential{}, "POST /users/refresh-token", `{"token":%q}`, all["in"].login)}
	all["in later"], all["out later"] = c.logIn(rootPassword), logOut()
	c.restart(func(*config.Config) {})
	check("after a restart", all)
}

func TestADeactivatedCertificateIsNotAnonymous(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newSecuredCluster(t)
	c.do(rootPassword, "POST /users", `{"username":"ann","password":"secret","status":"inactive"}`)
	c.restart(func(cfg *config.Config) { cfg.Kafka.AnonymousUser = auth.WellKnown })
	c.awaitMetadata()
	for name, want := range map[string]bool{"ann": false, "stranger": true} {
		if c.connectKafka(0, credential{certificate: certify(t, name, c.ca)}, false)() != want {
			t.Errorf("%s is served: %t", name, !want)
		}
	}
}

func TestALoginIsOfOneCluster(t *testing.T) {
	t.Parallel()
	sameKey := func(c *config.Config) { c.HTTP.JWT.EncodingSecret = strings.Repeat("s", 32) }
	production, rehearsal := kafkatest.Start(t, sameKey), kafkatest.Start(t, sameKey)
	production.With(rehearsal.Token).Do("GET /v1/me", "").Want(401, "another cluster")
	production.Do("POST /users/refresh-token", fmt.Sprintf(`{"token":%q}`, rehearsal.Token)).Want(401)
}

func TestAWaitingFetchEndsWithItsLogin(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Topic("t", 1)
	reader, q := n.Dial(), fetchOf(0)
	plainLogin(reader, tokenOf(n, "stolen", 0))
	q.MinBytes, q.MaxWaitMillis = 1, 50_000
	receive := reader.Send(q)
	n.Do("DELETE /personal-access-tokens/stolen", "").Want(204)
	n.Dial().Ask(produceOf(0, plainBatch(1)))
	if got := receive(); got != nil {
		t.Errorf("got %+v", got)
	}
}

func TestWhichTokensOutliveTheirMaker(t *testing.T) {
	t.Parallel()
	for _, independent := range []bool{false, true} {
		n := kafkatest.Start(t, func(c *config.Config) { c.Tokens.Independent = independent })
		bearer := func(by *kafkatest.Node, name string) *kafkatest.Node {
			return kafkatest.Wrap(t, n.With(strings.TrimPrefix(tokenOf(by, name, 0), "\x00token\x00")))
		}
		for maker, outlives := range map[string]bool{"program": independent, auth.SavedLoginName: true} {
			made := bearer(bearer(n, maker), "of "+maker)
			n.Do("DELETE /personal-access-tokens/"+maker, "").Want(204)
			if got := made.Do("GET /v1/me", ""); got.Status == 200 != outlives {
				t.Errorf("independent=%t, the token of %s: %s", independent, maker, got.Body)
			}
		}
	}
}

func TestRootPasswordIsResetAtTheStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	inDir := func(c *config.Config) { c.System.Path, c.Limits.LoginSlowdown = dir, false }
	n := kafkatest.Start(t, inDir)
	n.Do("PUT /users/0/password", `{"current_password":"iggy","new_password":"lost"}`).Want(204)
	n.Stop()
	n = kafkatest.Start(t, inDir, func(c *config.Config) { c.System.ResetRootPassword = true }) // It signs in with the configured one.
	wantAccepted(t, n, "iggy", "lost", "")
}
