package config

import (
	"slices"
	"strings"
	"testing"
)

const (
	someSecret = "cluster.auth.shared_secret=0123456789abcdef0123456789abcdef"
	sharedPair = "tls.cert_file=all.crt tls.key_file=all.key "
	// twoMachines is a cluster whose links other machines can reach.
	twoMachines = "cluster.enabled=true replica_id=0 http.enabled=false quic.enabled=false websocket.enabled=false " +
		"cluster.nodes.0.name=a cluster.nodes.0.ip=10.0.0.1 cluster.nodes.0.ports.tcp=1 cluster.nodes.0.ports.tcp_replica=2 " +
		"cluster.nodes.1.name=b cluster.nodes.1.ip=10.0.0.2 cluster.nodes.1.ports.tcp=1 cluster.nodes.1.ports.tcp_replica=2 cluster.nodes.1.replica_id=1 "
	peerPair = " cluster.tls.cert_file=a.crt cluster.tls.key_file=a.key "
)

func settings(dir, words string) LoadInput { return LoadInput{Dir: dir, Set: strings.Fields(words)} }

func wantValues(t *testing.T, c Config, given, want string) {
	t.Helper()
	for pair := range strings.FieldsSeq(want) {
		name, value, _ := strings.Cut(pair, "=")
		got := valueText(byName[name].at(&c))
		if got != value {
			t.Errorf("with %s: %s is %q, want %q", given, name, got, value)
		}
	}
}

func TestWhatIsGivenTurnsAProtectionOn(t *testing.T) {
	for given, want := range map[string]string{
		"system.encryption.key_file=k":                                  "system.encryption.enabled=true system.logging.file_enabled=false",
		"encryption.key=" + others["system.encryption.key"]:             "system.encryption.enabled=true",
		"system.encryption.key_file=k encryption.enabled=false":         "system.encryption.enabled=false system.logging.file_enabled=true",
		"system.encryption.key_file=k system.logging.file_enabled=true": "system.logging.file_enabled=true",

		twoMachines + someSecret:                                 "cluster.auth.enabled=true cluster.tls.enabled=false",
		twoMachines + "cluster.auth.secret_file=s":               "cluster.auth.enabled=true",
		twoMachines + someSecret + " cluster.auth.enabled=false": "cluster.auth.enabled=false",
		twoMachines + "cluster.auth.enabled=false":               "cluster.auth.enabled=false",
		twoMachines + "cluster.nodes.0.ip=127.0.0.1":             "cluster.auth.enabled=false",
		twoMachines + someSecret + peerPair:                      "cluster.tls.enabled=true",
		someSecret:                                               "cluster.auth.enabled=false cluster.enabled=false",

		"kafka.tls.cert_file=c kafka.tls.key_file=k":                     "kafka.tls.enabled=true kafka.tls.self_signed=false tcp.tls.enabled=false",
		"http.tls.cert_file=c http.tls.key_file=k":                       "http.tls.enabled=true",
		"quic.certificate.cert_file=c quic.certificate.key_file=k":       "quic.certificate.self_signed=false",
		"tcp.tls.cert_file=c tcp.tls.key_file=k tcp.tls.enabled=false":   "tcp.tls.enabled=false",
		"websocket.tls.client_ca_file=ca":                                "websocket.tls.enabled=true websocket.tls.client_auth=required",
		"tcp.tls.client_ca_file=ca tcp.tls.client_auth=optional":         "tcp.tls.enabled=true tcp.tls.client_auth=optional",
		sharedPair + "tls.enabled=false":                                 "tcp.tls.enabled=false quic.certificate.self_signed=true",
		sharedPair + "tls.enabled=false kafka.tls.enabled=true":          "tcp.tls.enabled=false kafka.tls.cert_file=all.crt",
		sharedPair + "http.tls.cert_file=c http.tls.key_file=k":          "http.tls.key_file=k tcp.tls.key_file=all.key",
		sharedPair + "tls.client_ca_file=ca http.tls.enabled=false":      "http.tls.enabled=false http.tls.client_auth=none tcp.tls.client_auth=required",
		sharedPair + "tls.client_ca_file=ca http.tls.client_auth=none":   "http.tls.enabled=true http.tls.client_ca_file= kafka.tls.client_ca_file=ca",
		sharedPair + "tls.client_ca_file=ca tls.client_auth=optional":    "quic.certificate.client_auth=optional",
		sharedPair + "tls.client_ca_file=ca tls.client_username=subject": "kafka.tls.client_username=subject",
		sharedPair: "tcp.tls.enabled=true websocket.tls.enabled=true http.tls.enabled=true kafka.tls.enabled=true " +
			"tcp.tls.self_signed=false quic.certificate.self_signed=false quic.certificate.cert_file=all.crt cluster.tls.enabled=false",
	} {
		c, _ := mustLoad(t, settings(t.TempDir(), given))
		wantValues(t, c, given, want)
	}
}

func TestAnIncompleteProtectionIsRefused(t *testing.T) {
	for given, want := range map[string]string{
		"system.encryption.older_keys=" + others["system.encryption.key"]: "system.encryption.key",
		twoMachines: "cluster.auth.enabled = false",
		twoMachines + "cluster.nodes.0.ip=a.example":                         "0.0.0.0:2",
		twoMachines + "cluster.auth.enabled=false" + peerPair:                "want cluster.auth.enabled too",
		twoMachines + someSecret + peerPair + "cluster.tls.self_signed=true": "would leave unused",
		"tls.enabled=true":                         "tls.cert_file",
		"tls.cert_file=c":                          "tls.key_file",
		"tls.client_ca_file=ca":                    "tls.cert_file",
		"kafka.tls.key_file=k":                     "kafka.tls.cert_file",
		sharedPair + "tls.client_auth=required":    "tls.client_ca_file",
		sharedPair + "tcp.tls.cert_file=other.crt": "tcp.tls.key_file",
	} {
		wantText(t, onlyProblem(t, settings(t.TempDir(), given)), want)
	}
}

// A new key that names a secret or a certificate must turn something on, or be known to need no switch.
func TestEveryCredentialHasAProtection(t *testing.T) {
	withoutSwitch := []string{"root", "http.jwt", "schemas.registry", "store", "quic.certificate"}
	for _, k := range activeKeys() {
		turnsOn := slices.ContainsFunc(protections, func(p protection) bool { return slices.Contains(p.by, k.name) })
		if (k.secret || strings.HasSuffix(k.name, "_file")) && !turnsOn && !slices.Contains(withoutSwitch, section(k.name)) {
			t.Errorf("%s has no row in protections", k.name)
		}
	}
}

func TestAProtectionLocksNobodyOutByItself(t *testing.T) {
	const ownPair = "tcp.tls.cert_file=c tcp.tls.key_file=k "
	for _, tt := range []struct{ last, now, undecided string }{
		{twoMachines + "cluster.auth.enabled=false", twoMachines + someSecret, peerAuthSetting},
		{twoMachines + someSecret, twoMachines + someSecret + peerPair, peerTLSSetting},
		{ownPair + "tcp.tls.enabled=false", ownPair, "tcp.tls.enabled"},
		{twoMachines + someSecret, twoMachines + someSecret, ""},
		{twoMachines + someSecret, twoMachines + someSecret + peerPair + "cluster.tls.allow_unverified=true", ""},
		{"", twoMachines + someSecret, ""},
		{"", ownPair, ""},
		{sharedPair + "tcp.tls.enabled=false", sharedPair, ""},
	} {
		dir := t.TempDir()
		last, _ := mustLoad(t, settings(dir, tt.last))
		err := WriteCurrent(last.CurrentPath(), CurrentTOML(last, Bound{}))
		if err != nil {
			t.Fatal(err)
		}
		in := settings(dir, tt.now)
		if tt.undecided == "" {
			mustLoad(t, in)
			continue
		}
		wantText(t, onlyProblem(t, in), tt.undecided, "set the switch to true", "or to false")
		mustLoad(t, settings(dir, tt.now+" "+tt.undecided+"=true"))
		mustLoad(t, settings(dir, tt.now+" "+tt.undecided+"=false"))
		in.Flags = map[string]string{flagFresh: "true"}
		mustLoad(t, in)
	}
}

func TestTheCertificateOfTheCommandsIsNotThatOfTheListeners(t *testing.T) {
	ofCommands := []string{"GALGO_TLS_CERT_FILE=client.crt", "GALGO_TLS_KEY_FILE=client.key"}
	in := LoadInput{Env: ofCommands, OtherEnv: []string{"GALGO_TLS_CERT_FILE", "GALGO_TLS_KEY_FILE"}}
	wantText(t, onlyProblem(t, in), "GALGO_SERVER_TLS_CERT_FILE", "tls.enabled = false")
	in.Env = append(ofCommands, "GALGO_SERVER_TLS_CERT_FILE=all.crt", "GALGO_SERVER_TLS_KEY_FILE=all.key")
	c, _ := mustLoad(t, in)
	wantValues(t, c, "both", "tcp.tls.cert_file=all.crt")
	wantText(t, onlyProblem(t, LoadInput{Env: []string{"GALGO_TLS_CLIENT_CA_FILE=ca"}}), "did you mean GALGO_SERVER_TLS_CLIENT_CA_FILE?")
}
