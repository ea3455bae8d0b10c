package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"galgo/internal/node"
	"galgo/internal/sys/freeport"
)

func TestHealthFindsTheNode(t *testing.T) {
	ports, err := freeport.Take(1)
	noError(t, err)
	admin := freeport.Loopback(ports[0])
	wantExit(t, nil, "health "+admin, ExitError, "Is a node running")
	startWith(t, func(o *node.Options) { o.Config.Admin.Address = admin })
	must(t, nil, "health --live "+admin)
	must(t, nil, "health --live --set admin.address="+admin)
	environ := []string{fmt.Sprint("GALGO_ADMIN_ADDRESS=0.0.0.0:", ports[0])}
	if r := must(t, environ, "health"); r.stdout != "ready: serving\n" {
		t.Errorf("printed %q", r.stdout)
	}
	// A server of this cluster would get --replica-id.
	must(t, environ, "health --config testdata/roster.toml")
	must(t, environ, "health --config testdata/roster.toml --set cluster.nodes.0.ip=10.0.0.1") // And this one its secret.
	wantExit(t, nil, "health", ExitError, "admin.address is not set")
	wantExit(t, nil, "health --set nonsense=1", ExitError, "nonsense")
}

func TestHealthSaysWhatTheNodeWaitsFor(t *testing.T) {
	serve := func(status int, body string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(status)
			io.WriteString(w, strings.ReplaceAll(body, "PATH", r.URL.Path))
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	waiting := serve(http.StatusServiceUnavailable, `{"ok":false,"phase":"starting","waits_for":["PATH"]}`)
	for flag, want := range map[string]string{"": "not ready: starting\nwaits for /readyz\n", "--live": "not live: starting\nwaits for /livez\n"} {
		if r := run(strings.Fields("health "+waiting+" "+flag), nil, ""); r.status != 1 || r.stdout != want {
			t.Errorf("exit %d, %q, want 1 and %q", r.status, r.stdout, want)
		}
	}
	isolated := serve(http.StatusServiceUnavailable, `{"ok":false,"phase":"serving","waits_for":["a quorum"]}`)
	if r := run([]string{"health", isolated}, nil, ""); r.status != 1 || r.stdout != "not ready\nwaits for a quorum\n" {
		t.Errorf("exit %d, %q", r.status, r.stdout)
	}
	if r := must(t, nil, "health "+serve(http.StatusOK, `{"ok":true,"phase":"serving","warnings":["full"]}`)); r.stdout != "ready: serving\nwarning: full\n" {
		t.Errorf("printed %q", r.stdout)
	}
	wantExit(t, nil, "health "+serve(http.StatusOK, "<html>"), ExitError, "not a galgo health report")
}
