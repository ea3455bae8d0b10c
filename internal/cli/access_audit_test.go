package cli

import (
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

func TestAuditAfterARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	settings := func(c *config.Config) { c.System.Path = dir }
	n := apitest.Start(t, settings)
	n.Do("POST /v1/streams", `{"name":"shop"}`).Want(201)
	n.Do("POST /v1/streams", `{"name":"other"}`).Want(201)
	n.Do("POST /v1/users", `{"name":"ann","password":"secret"}`).Want(201)
	n.SignIn("ann", "secret").Do("POST /v1/backups", "{}").Want(403)
	n.Do("GET /v1/audit?stream=shop&user=iggy&since=1h&limit=1", "").Want(200, `"stream":"shop"`)
	n.Do("GET /v1/audit?until=1h", "").Want(200, `"records":[]`)
	n.Do("GET /v1/audit?since=soon", "").Want(400, "want a time")
	n.Stop()

	n = apitest.Start(t, settings)
	environ := []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + n.Node.Bound().TCP, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}
	wantExit(t, environ, "audit --since 1h --until 2h", ExitUsage, "not later")
	wantExit(t, environ, "audit", ExitOK, "complete since")
	wantOutput(t, environ, "audit --user ann", "ann request backup refused")
	for name, stored := range map[string]string{"a": `stream="kafka" topic="a"`, "a.b": `stream="a" topic="b"`} {
		must(t, environ, "topic create "+name)
		wantOutput(t, environ, "audit --limit 1 --topic "+name, stored)
	}
	wantOutput(t, environ, "audit --stream shop.*", `stream="shop"`)
	if out := must(t, environ, "audit --stream shop --since 1h").stdout; strings.Count(out, "create") != 1 {
		t.Errorf("want the creation of one stream:\n%s", out)
	}
}
