//go:build linux

package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// SignIn.java and sign_in.py have these values too.
const (
	signInUser       = "app"
	signInTopic      = "orders"
	signInPartitions = 3
)

const signInPassword, signInIssuer, signInAudience = "right-password", "https://id.example.com", "galgo"

// attempt is one sign-in. A client lists the topics, sends the name of the attempt to each partition, and reads it back in
// the group of that name. Its outcome is "refused", or says which topics it saw and from which partitions it read the name.
type attempt struct {
	name      string
	mechanism string // of SASL, or "certificate"
	secret    string // a password, or the file of a token or a certificate
	want      string
}

// runSignIn lets each client sign in in each way, with a right credential and then with a wrong one.
func runSignIn(p *programRun) {
	issuerKey, keysURL := p.startIssuer()
	const issuer = "GALGO_HTTP_JWT_TRUSTED_ISSUERS_0_"
	ca := p.runner.authority
	p.startCluster(3, "sasl-tls", "GALGO_KAFKA_SCRAM=true", "GALGO_KAFKA_TLS_CLIENT_AUTH=optional", "GALGO_KAFKA_TLS_CLIENT_CA_FILE="+ca.file,
		issuer+"ISSUER="+signInIssuer, issuer+"AUDIENCE="+signInAudience, issuer+"JWKS_URL="+keysURL, issuer+"USERNAME_CLAIM=sub")
	p.galgo = p.dial(p.cluster.addresses("sasl-tls", p.cluster.nodes[0]),
		kgo.DialTLSConfig(&tls.Config{RootCAs: ca.pool}), kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()))
	p.galgo.create(signInTopic, signInPartitions)
	p.galgo.create("hidden", 1) // A client that lists this topic acts as another user.
	p.createSignInUser()

	// Both CAs have the same name, because clients do not offer a certificate whose CA the server has not asked for.
	otherCA, err := newAuthority(p.dir)
	p.check(err)
	credentials := []struct{ mechanism, right, wrong string }{
		{"PLAIN", signInPassword, "wrong-password"},
		{"SCRAM-SHA-256", signInPassword, "wrong-password"},
		{"SCRAM-SHA-512", signInPassword, "wrong-password"},
		{"OAUTHBEARER", p.writeToken("right.jwt", issuerKey), p.writeToken("wrong.jwt", p.newIssuerKey())},
		{"certificate", p.writeCertificate("right.pem", ca), p.writeCertificate("wrong.pem", otherCA)},
	}
	catalog := kafkaCatalog()
	confluent := catalog[slices.IndexFunc(catalog, func(c *published) bool { return c.language == "confluent-kafka" })]
	p.check(confluent.install(p.ctx, p.runner.cache))
	var sent []string
	for _, client := range []struct {
		name string
		try  func([]attempt) (outcomes []string)
	}{
		{"Java " + kafkaPrograms.version, p.signInWith("java", p.java("SignIn")...)},
		{confluent.name(), p.signInWith("python", filepath.Join(confluent.dir, "bin/python"), filepath.Join(confluent.dir, "sign_in.py"))},
		{"franz-go", p.signInWithFranz},
	} {
		var attempts []attempt
		var mechanisms []string
		for _, c := range credentials {
			name := signInUser + "-" + strings.Fields(client.name)[0] + "-" + c.mechanism
			attempts = append(attempts, attempt{name, c.mechanism, c.right, "saw orders, read 0 1 2"}, attempt{name + "-wrong", c.mechanism, c.wrong, "refused"})
			mechanisms, sent = append(mechanisms, c.mechanism), append(sent, slices.Repeat([]string{name}, signInPartitions)...)
		}
		outcomes := client.try(attempts)
		for _, a := range attempts {
			if !slices.Contains(outcomes, a.name+": "+a.want) {
				p.failf("want %q for %s, got:\n%s", a.want, a.name, strings.Join(outcomes, "\n"))
			}
		}
		p.report("%s sent and read with %s, and was refused with a wrong credential of each kind", client.name, strings.Join(mechanisms, ", "))
	}
	p.galgo.awaitValues(signInTopic, sent)
}

// createSignInUser creates the user without permissions, and gives it ACLs for the topic and for the groups that begin with its name.
func (p *programRun) createSignInUser() {
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics(signInTopic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead, kadm.OpWrite),
		kadm.NewACLs().Groups(signInUser + "-").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead),
	} {
		acls.Allow("User:" + signInUser)
		p.eventually("the ACLs are stored", func() error {
			results, err := p.galgo.admin.CreateACLs(p.ctx, acls)
			for _, r := range results {
				err = errors.Join(err, r.Err)
			}
			return err
		})
	}
	create := p.command(p.cluster.program, "user", "create", signInUser, signInPassword)
	create.Env = p.galgoEnv()
	p.execute("user", create)
}

func (p *programRun) newIssuerKey() jose.JSONWebKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	p.check(err)
	return jose.JSONWebKey{Key: key, KeyID: "1", Algorithm: string(jose.ES256), Use: "sig"}
}

// startIssuer serves the public part of a new key, as an identity provider does.
func (p *programRun) startIssuer() (key jose.JSONWebKey, url string) {
	key = p.newIssuerKey()
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	p.check(err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(keys) }))
	p.cleanup(server.Close)
	return key, server.URL
}

// writeToken returns the file of a JWT that names the user.
func (p *programRun) writeToken(name string, key jose.JSONWebKey) string {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	p.check(err)
	token, err := jwt.Signed(signer).Claims(jwt.Claims{
		Issuer: signInIssuer, Audience: jwt.Audience{signInAudience}, Subject: signInUser, Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour)),
	}).Serialize()
	p.check(err)
	return p.write(name, token)
}

// writeCertificate returns the file of a key and a certificate that names the user.
func (p *programRun) writeCertificate(name string, ca *authority) string {
	text, err := ca.clientCertificate(signInUser)
	p.check(err)
	return p.write(name, string(text))
}

// signInWith returns a function that makes all attempts in one process. The arguments of the program are the addresses, the
// CA's file, and the name, mechanism and secret of each attempt. It prints "NAME: OUTCOME" for each.
func (p *programRun) signInWith(name string, program ...string) func([]attempt) []string {
	return func(attempts []attempt) []string {
		args := slices.Concat(program, []string{p.galgo.bootstrap, p.runner.authority.file})
		for _, a := range attempts {
			args = append(args, a.name, a.mechanism, a.secret)
		}
		lines := strings.Split(p.execute(name, p.command(args...)), "\n")
		return slices.DeleteFunc(lines, func(line string) bool { return !strings.HasPrefix(line, signInUser+"-") })
	}
}

func (p *programRun) signInWithFranz(attempts []attempt) (outcomes []string) {
	for _, a := range attempts {
		outcomes = append(outcomes, a.name+": "+p.franzOutcome(a))
	}
	return outcomes
}

func (p *programRun) franzOutcome(a attempt) string {
	ctx, cancel := context.WithTimeout(p.ctx, conditionMax)
	defer cancel()
	k := p.dial(strings.Split(p.galgo.bootstrap, ","), p.franzCredentials(a)...)
	topics, err := k.topics("")
	var alert *net.OpError // This is how crypto/tls reports that the server has refused the handshake.
	if errors.Is(err, kerr.SaslAuthenticationFailed) || errors.As(err, &alert) && alert.Op == "remote error" {
		return "refused"
	} else if err != nil {
		return err.Error()
	}
	c := k.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumerGroup(a.name), kgo.ConsumeTopics(signInTopic), kgo.FetchMaxWait(100*time.Millisecond))
	defer c.Close()
	for partition := range int32(signInPartitions) {
		if err := c.ProduceSync(ctx, &kgo.Record{Topic: signInTopic, Partition: partition, Value: []byte(a.name)}).FirstErr(); err != nil {
			return "send: " + err.Error()
		}
	}
	var read []string
	for len(read) < signInPartitions {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return "read: " + err.Error()
		}
		for r := range fetches.RecordsAll() {
			if string(r.Value) == a.name {
				read = append(read, fmt.Sprint(r.Partition))
			}
		}
	}
	if err := c.CommitUncommittedOffsets(ctx); err != nil {
		return "commit: " + err.Error()
	}
	return "saw " + strings.Join(topics, " ") + ", read " + strings.Join(sorted(read), " ")
}

func (p *programRun) franzCredentials(a attempt) (options []kgo.Opt) {
	config := &tls.Config{RootCAs: p.runner.authority.pool}
	switch a.mechanism {
	case "PLAIN":
		options = append(options, kgo.SASL(plain.Auth{User: signInUser, Pass: a.secret}.AsMechanism()))
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(scram.Auth{User: signInUser, Pass: a.secret}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(scram.Auth{User: signInUser, Pass: a.secret}.AsSha512Mechanism()))
	case "OAUTHBEARER":
		token, err := os.ReadFile(a.secret)
		p.check(err)
		options = append(options, kgo.SASL(oauth.Auth{Token: strings.TrimSpace(string(token))}.AsMechanism()))
	case "certificate":
		certificate, err := tls.LoadX509KeyPair(a.secret, a.secret)
		p.check(err)
		config.Certificates = []tls.Certificate{certificate}
	}
	return append(options, kgo.DialTLSConfig(config))
}
