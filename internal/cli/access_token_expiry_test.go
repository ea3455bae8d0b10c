package cli

import (
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/storage/disk/memdisk"
)

func TestExpiringTokenIsNamedOnlyToThoseWhoMayListIt(t *testing.T) {
	t.Parallel()
	d, dir := memdisk.New(memdisk.Options{}), t.TempDir()
	inDir := func(c *config.Config) { c.System.Path = dir }
	n := apitest.StartOn(t, d, inDir)
	environ := []string{"GALGO_ADDRESS=" + n.Node.Bound().TCP}
	must(t, environ, "user create billing secret")
	must(t, environ, "user create monitor secret -g read_servers,read_users")
	token := strings.TrimSpace(must(t, environ, "token create invoices 3d --user billing").stdout)
	n.With(token).Do("GET /v1/me", "").Want(200)
	if strings.Contains(n.Do("GET /v1/overview", "").Body, "token_expires") {
		t.Error("a new token is a problem")
	}
	n.Stop()

	n = apitest.StartOn(t, d, inDir) // The node no longer knows the token's age.
	environ = []string{"GALGO_ADDRESS=" + n.Node.Bound().TCP}
	must(t, environ, "me --token "+token)
	for login, named := range map[string]bool{"": true, " -u monitor -p secret": false} {
		r := must(t, environ, "cluster status"+login)
		said := r.stdout + r.stderr
		if !strings.Contains(said, "access token that is in use expires at") || strings.Contains(said, "invoices") != named || strings.Contains(said, "billing") != named {
			t.Errorf("cluster status%s says %s", login, said)
		}
	}
	overview := n.SignIn("monitor", "secret").Do("GET /v1/overview", "").Want(200, "token_expires").Body
	metrics := n.Do("GET /metrics", "").Want(200, "\ngalgo_token_expiry_timestamp_seconds ", `code="token_expires",level="warning",unhealthy="false"} 1`).Body
	if strings.Contains(overview+metrics, "invoices") || strings.Contains(overview, `"token":`) {
		t.Errorf("the token is named in %s or the metrics", overview)
	}
}
