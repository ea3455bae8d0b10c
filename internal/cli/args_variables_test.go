package cli

import (
	"testing"

	"galgo/internal/protocol/iggy/wire"
)

// services is what Kubernetes sets in the pods of a namespace with a Service named galgo.
var services = []string{"GALGO_PORT=tcp://10.96.0.7:8090", "GALGO_SERVICE_HOST=10.96.0.7", "GALGO_SERVICE_PORT=8090", "GALGO_PORT_8090_TCP_ADDR=10.96.0.7"}

// TestVariablesAsTheyArrive: a password from a file with its line end, or in quotes, signs in.
func TestVariablesAsTheyArrive(t *testing.T) {
	for _, password := range []string{"secret\n", "secret\r\n", `"secret"`} {
		s, environ := start(t)
		environ = append(append(environ, services...), "GALGO_USERNAME='ann'", "GALGO_PASSWORD="+password)
		if r := run([]string{"me"}, environ, ""); r.status != 0 {
			t.Fatalf("exit %d: %s", r.status, r.stderr)
		}
		login, err := wire.DecodeRegisterRequest(s.Requests(wire.CommandLoginRegister)[0].Body)
		if err != nil {
			t.Fatal(err)
		}
		if login.Password == nil || login.Password.Username != "ann" || login.Password.Password != "secret" {
			t.Errorf("password %q: signed in by %+v, want ann and secret", password, login.Password)
		}
	}
}

func TestConfigWithVariablesOfServices(t *testing.T) {
	t.Chdir(t.TempDir())
	if r := run([]string{"config"}, services, ""); r.status != 0 || r.stderr != "" {
		t.Errorf("exit %d: %s", r.status, r.stderr)
	}
}

// TestOtherVariablesAreNotChanged: only those of galgo are read as the server reads them.
func TestOtherVariablesAreNotChanged(t *testing.T) {
	e := &env{program: Program{Environ: []string{"HOME='a'"}}}
	if got := e.getenv("HOME"); got != "'a'" {
		t.Errorf("got %s, want the quotes as well", got)
	}
}
