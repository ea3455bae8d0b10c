package cli

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

// twoServers has the relays prod and staging, and a profile.
type twoServers struct {
	t             *testing.T
	prod, staging *relay
	home          string
}

// sessionSecret is the token that a scripted server creates.
const sessionSecret = "dG9rZW4="

func newTwoServers(t *testing.T) *twoServers {
	return &twoServers{t, startRelay(t), startRelay(t), t.TempDir()}
}

func (s *twoServers) expand(text string) string {
	return strings.NewReplacer("PROD_CA", s.prod.caFile, "PROD_KEY", s.prod.keyFile, "STAGING_CA", s.staging.caFile, "PROD", s.prod.address, "STAGING", s.staging.address).Replace(text)
}

// run runs a line that may begin with variables, as in a shell.
func (s *twoServers) run(line string) result {
	words := strings.Fields(s.expand(line))
	i := slices.IndexFunc(words, func(word string) bool { return !strings.Contains(word, "=") })
	return run(words[i:], append([]string{"GALGO_HOME=" + s.home}, words[:i]...), "")
}

func (s *twoServers) prepare(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		r := s.run(line)
		if r.status != 0 {
			s.t.Fatalf("%s: exit %d: %s", line, r.status, r.stderr)
		}
	}
	s.prod.take()
	s.staging.take()
}

// secretsSent lists what the relays have recorded, as in "prod gets flag-secret over TLS".
func (s *twoServers) secretsSent() (all []string) {
	for name, r := range map[string]*relay{"prod": s.prod, "staging": s.staging} {
		for way, text := range r.take() {
			for _, secret := range []string{"context-secret", "other-secret", sessionSecret, "prod-secret", "staging-secret", "unpaired-secret", "flag-secret", clientCertificate} {
				if strings.Contains(text, secret) {
					all = append(all, name+" gets "+secret+" "+way)
				}
			}
		}
	}
	slices.Sort(all)
	return all
}

// want runs a line that must succeed, and send exactly these secrets.
func (s *twoServers) want(line string, sent ...string) {
	s.t.Helper()
	r := s.run(line)
	got := s.secretsSent()
	if r.status != 0 || !slices.Equal(got, sent) {
		s.t.Errorf("%s: exit %d, %q, want %q: %s", line, r.status, got, sent, r.stderr)
	}
}

func (s *twoServers) wantRefusal(line, remedy string) {
	s.t.Helper()
	r := s.run(line)
	got := s.secretsSent()
	if r.status != int(ExitUsage) || got != nil || !strings.Contains(r.stderr, s.expand(remedy)) {
		s.t.Errorf("%s: exit %d, %q, want a refusal with %q: %s", line, r.status, got, remedy, r.stderr)
	}
}

// advertise makes prod name nodes at the addresses of relays.
func (s *twoServers) advertise(relays ...*relay) {
	var m wire.ClusterMetadata
	for i, r := range relays {
		host, port, _ := net.SplitHostPort(r.address)
		number, _ := strconv.Atoi(port)
		m.Nodes = append(m.Nodes, wire.ClusterNode{Name: fmt.Sprint("n", i), Address: host, TCP: uint16(number)})
	}
	s.prod.server.Script(wire.CommandGetClusterMetadata, clienttest.OK(m.Append(nil)))
}

const (
	createProd  = "context create prod -a PROD --tls-ca-file PROD_CA -u ann -p context-secret"
	logInToProd = "login -a PROD --tls-ca-file PROD_CA -u ann -p flag-secret"
)

func combinations(lists ...[]string) []string {
	lines := []string{""}
	for _, list := range lists {
		var longer []string
		for _, line := range lines {
			for _, part := range list {
				longer = append(longer, line+" "+part)
			}
		}
		lines = longer
	}
	return lines
}

func TestNoSecretIsInTheClearOrAtTheWrongServer(t *testing.T) {
	t.Parallel()
	lines := combinations(
		[]string{"", "GALGO_CONTEXT=prod"},
		[]string{
			"", "GALGO_ADDRESS=STAGING", "GALGO_TLS=false GALGO_USERNAME=ann", "GALGO_TLS_CA_FILE=STAGING_CA", "GALGO_TOKEN=unpaired-secret",
			"GALGO_ADDRESS=STAGING GALGO_USERNAME=ann GALGO_PASSWORD=staging-secret", "GALGO_ADDRESS=STAGING GALGO_TLS_CA_FILE=STAGING_CA GALGO_TOKEN=staging-secret",
			"GALGO_ADDRESS=PROD GALGO_TLS_CA_FILE=PROD_CA GALGO_TOKEN=prod-secret",
		},
		[]string{"me", "cluster status", "logout"},
		[]string{"-a PROD", "-a STAGING", "-a STAGING,PROD", "-a STAGING -u ann", "-a PROD --tls-insecure", "-a PROD --tls-ca-file STAGING_CA", "--context prod", ""},
	)
	for name, saving := range map[string][]string{
		"password": {createProd, "context use prod"},
		"token":    {"context create prod -a PROD --tls-ca-file PROD_CA -t context-secret", "context use prod"},
		"login":    {"context create prod -a PROD", logInToProd, "context use prod"},
		"both":     {createProd, "context use prod", "login"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newTwoServers(t)
			s.advertise(s.staging) // The port of prod is forwarded, and the one that it knows for itself is taken here.
			s.staging.server.Script(wire.CommandGetClusterMetadata, clienttest.OK(wire.ClusterMetadata{}.Append(nil)))
			s.prepare(saving...)
			saved := []string{"prod gets context-secret over TLS", "prod gets " + sessionSecret + " over TLS"}
			paired := []string{"prod gets prod-secret over TLS", "staging gets staging-secret over TLS", "staging gets staging-secret in the clear"}
			if s.tryAll(lines, slices.Concat(saved, paired)) < len(lines)/4 {
				t.Error("hardly any command has sent a secret")
			}
			// Another server has taken the address, so what was saved must not arrive there at all.
			s.prod.certificate.Store(s.staging.certificate.Load())
			s.tryAll(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.Contains(line, "cluster status") }), paired)
		})
	}
}

// tryAll runs each line on the same profile, and returns how many secrets were sent.
func (s *twoServers) tryAll(lines, allowed []string) (count int) {
	path := filepath.Join(s.home, profileName)
	profile, err := os.ReadFile(path)
	noError(s.t, err)
	for _, line := range lines {
		s.run(line)
		for _, sent := range s.secretsSent() {
			count++
			unpaired := strings.Contains(sent, "unpaired-secret") && sent != "prod gets unpaired-secret in the clear"
			forgotTLS := strings.HasSuffix(sent, inTheClear) && strings.Contains(line, "GALGO_TLS_CA_FILE")
			if !unpaired && !slices.Contains(allowed, sent) || forgotTLS {
				s.t.Errorf("%s: %s", line, sent)
			}
		}
		if strings.Contains(line, "logout") {
			noError(s.t, os.WriteFile(path, profile, 0o600))
		}
	}
	return count
}

func TestFlagsBeatVariablesAndVariablesBeatWhatIsSaved(t *testing.T) {
	t.Parallel()
	s := newTwoServers(t)
	const staging = "GALGO_ADDRESS=STAGING GALGO_TLS_CA_FILE=STAGING_CA GALGO_USERNAME=ann GALGO_PASSWORD=staging-secret "
	s.prepare(createProd, "context create viewer -a PROD --tls-ca-file PROD_CA -t other-secret", "context create plain -a STAGING -t other-secret", "context use prod")
	s.want("me", "prod gets context-secret over TLS")
	s.want("me -u bob -p flag-secret", "prod gets flag-secret over TLS")
	s.want("GALGO_TOKEN=unpaired-secret me", "prod gets unpaired-secret over TLS")
	s.want("GALGO_PASSWORD=unpaired-secret me", "prod gets unpaired-secret over TLS")
	s.want("GALGO_TOKEN=unpaired-secret me -t flag-secret", "prod gets flag-secret over TLS")
	s.want(staging+"me", "staging gets staging-secret over TLS")
	s.want(staging+"me -a PROD", "prod gets context-secret over TLS")
	s.want(staging+"--context prod me", "prod gets context-secret over TLS")
	s.want("GALGO_CONTEXT=plain me", "staging gets other-secret in the clear")
	s.want("GALGO_CONTEXT=plain me --context prod", "prod gets context-secret over TLS")
	s.want("GALGO_CONTEXT=default me -a PROD")

	s.prepare("login")
	s.want("me", "prod gets "+sessionSecret+" over TLS")
	s.want("GALGO_USERNAME=ann me", "prod gets "+sessionSecret+" over TLS")
	s.want("GALGO_TOKEN=unpaired-secret me", "prod gets unpaired-secret over TLS")
	s.want("me --context viewer", "prod gets other-secret over TLS")
	s.want("GALGO_TOKEN=unpaired-secret logout", "prod gets "+sessionSecret+" over TLS")
}

func TestRefusalsOfSecretsNameTheRemedy(t *testing.T) {
	t.Parallel()
	s := newTwoServers(t)
	s.prepare(createProd, "context use prod")
	s.wantRefusal("me --tls-insecure", "--tls-insecure changes: leave that out")
	s.wantRefusal("GALGO_TLS_CA_FILE=STAGING_CA me", "GALGO_TLS_CA_FILE changes")
	s.wantRefusal("me --tls=false", "context prod has TLS for this server: leave the flag out")
	s.wantRefusal("GALGO_TLS=true me --tls=false -a STAGING -t flag-secret", "leave out one of the two")
	s.wantRefusal("me --tls-domain localhost", "--tls-domain")
	s.wantRefusal("me -a STAGING -u ann", "context prod are for PROD")
	s.wantRefusal("me -a STAGING --context prod -t flag-secret", "give only one of them")
	s.wantRefusal("GALGO_CONTEXT=prod GALGO_ADDRESS=STAGING me", "give only one of them")
	s.wantRefusal("GALGO_ADDRESS=PROD GALGO_TOKEN=prod-secret me -a STAGING", "add it to GALGO_ADDRESS")
	s.wantRefusal("GALGO_ADDRESS=PROD GALGO_TOKEN=prod-secret mcp --url http://STAGING", "add it to GALGO_ADDRESS")
	s.wantRefusal("mcp --url http://PROD", "context prod asks for: write https://")
	s.wantRefusal("GALGO_CONTEXT=prd me", "galgo context list")
	s.wantRefusal("me --context=", "--context")
	s.wantRefusal("GALGO_TLS=on me -a STAGING -t flag-secret", "want true or false")
	s.wantRefusal("context create broken -a PROD --tls-ca-file PROD_CA.missing", "--tls-ca-file")
	s.want("me --tls-insecure -t flag-secret", "prod gets flag-secret over TLS")
}

func TestSavedTLSIsComplete(t *testing.T) {
	s := newTwoServers(t)
	t.Chdir(filepath.Dir(s.prod.caFile))
	const secure = " -a PROD --tls-ca-file file.pem --tls-domain localhost --tls-cert-file PROD_CA --tls-key-file PROD_KEY"
	s.prepare("context create prod"+secure, "login"+secure, "GALGO_ADDRESS=STAGING GALGO_TLS_CA_FILE=STAGING_CA context create staging -t other-secret")
	t.Chdir(t.TempDir())
	s.want("me -a PROD", "prod gets "+clientCertificate+" over TLS", "prod gets "+sessionSecret+" over TLS")
	s.prepare("logout -a PROD")
	s.want("me --context prod", "prod gets "+clientCertificate+" over TLS")
	s.want("me --context staging", "staging gets other-secret over TLS")
	shown := s.run("context show prod").stdout
	if !strings.Contains(shown, "ca-file="+s.prod.caFile+" domain=localhost") {
		t.Errorf("the context is shown as %s", shown)
	}
}

func TestExpiredLoginKeepsItsTLSUntilTheLogout(t *testing.T) {
	t.Parallel()
	s := newTwoServers(t)
	s.prepare(logInToProd + " 1us")
	s.want("login -a PROD -u ann -p flag-secret", "prod gets flag-secret over TLS")
	s.prod.certificate.Store(s.staging.certificate.Load())
	r := s.run("logout -a PROD")
	if r.status == 0 || !strings.Contains(r.stderr, "its token is valid until") {
		t.Errorf("a logout without its server: exit %d: %s", r.status, r.stderr)
	}
	s.want("me -a PROD -t flag-secret", "prod gets flag-secret in the clear")
}

func TestProfileOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	s := newTwoServers(t)
	old := `{"active": "prod", "sessions": {"STAGING": {"token": "` + sessionSecret + `"}},
		"contexts": {"prod": {"address": "PROD", "username": "ann", "password": "context-secret"}, "anywhere": {"token": "other-secret"}}}`
	noError(t, os.WriteFile(filepath.Join(s.home, profileName), []byte(s.expand(old)), 0o600))
	s.want("me --tls-ca-file PROD_CA", "prod gets context-secret over TLS")
	s.want("me -a STAGING", "staging gets "+sessionSecret+" in the clear")
	s.prepare("context use anywhere")
	s.want("GALGO_ADDRESS=PROD me")
}

func TestLoginFollowsOnlyToNodesOfItsCluster(t *testing.T) {
	t.Parallel()
	s := newTwoServers(t)
	s.prepare("context create prod -a PROD -t context-secret", "context use prod")
	both := []string{"prod gets context-secret in the clear", "staging gets context-secret in the clear"}
	for _, c := range []struct {
		nodes []*relay
		want  []string
	}{{[]*relay{s.staging}, both[:1]}, {[]*relay{s.staging, s.staging}, both[:1]}, {[]*relay{s.prod, s.staging}, both}} {
		s.advertise(c.nodes...)
		for _, line := range []string{"cluster status", "cluster step-down n" + fmt.Sprint(len(c.nodes)-1)} {
			r := s.run(line)
			got := s.secretsSent()
			if !slices.Equal(got, c.want) {
				t.Errorf("%s with %d nodes: %q, want %q: %s", line, len(c.nodes), got, c.want, r.stderr)
			}
		}
	}
}

func TestRunningCommandKeepsItsServer(t *testing.T) {
	t.Parallel()
	s := newTwoServers(t)
	s.prepare(createProd, "context create staging -a STAGING", "context use prod")
	e := &env{program: Program{Environ: []string{"GALGO_HOME=" + s.home}}}
	before := e.serverAddress()
	s.prepare("context use staging")
	if before != s.prod.address || e.serverAddress() != before {
		t.Errorf("the address was %s, and is %s", before, e.serverAddress())
	}
}
