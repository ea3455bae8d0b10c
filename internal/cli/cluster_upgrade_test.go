package cli

import (
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/clienttest"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/storage/disk/memdisk"
)

// startBeforeUpgrade starts a node at the level of the previous release, and restarts it after some commands, as a rolling
// upgrade does.
func startBeforeUpgrade(t *testing.T, lines ...string) (n *apitest.Node, environ []string) {
	d, home := memdisk.New(memdisk.Options{}), t.TempDir()
	start := func(levelMax int) {
		n = apitest.StartOn(t, d, func(c *config.Config) { c.Cluster.LevelMax = levelMax })
		environ = []string{"GALGO_HOME=" + home, "GALGO_ADDRESS=" + n.Node.Bound().TCP, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}
	}
	start(int(schema.LevelServed))
	for _, line := range lines {
		must(t, environ, line)
	}
	n.Stop()
	start(0)
	return n, environ
}

// withTolerated makes a user who reads the statistics with half of the ACLs that they need.
var withTolerated = []string{"acl enforce --off", "user create app secret", "acl add app describe --cluster"}

const statsAsApp = "-u app -p secret stats"

func wantLevel(t *testing.T, n *apitest.Node, want schema.Level) {
	t.Helper()
	l, err := n.Client().Level(t.Context())
	if err != nil || l.Level != int(want) {
		t.Fatalf("the level is %d, %v; want %d", l.Level, err, want)
	}
}

func TestEveryWayToUpgradeStopsAtLostAccess(t *testing.T) {
	t.Parallel()
	const lost = "the reads of the server's state"
	for name, accept := range map[string]func(*testing.T, *apitest.Node, []string){
		"command": func(t *testing.T, _ *apitest.Node, environ []string) {
			wantExit(t, environ, "cluster upgrade --accept-lost-access", ExitOK, "is at level 7")
		},
		"v1": func(_ *testing.T, n *apitest.Node, _ []string) {
			n.Do("POST /v1/cluster/upgrade", `{"accept_lost_access":true}`).Want(204)
		},
		"Go": func(t *testing.T, n *apitest.Node, _ []string) {
			noError(t, n.Client().Admin().UpgradeClusterWith(t.Context(), client.Upgrade{AcceptLostAccess: true}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, environ := startBeforeUpgrade(t, withTolerated...)
			wantExit(t, environ, "cluster upgrade", ExitError, "User app would lose", lost, "--accept-lost-access")
			if r := n.Do("POST /v1/cluster/upgrade", ""); r.Status < 400 || !strings.Contains(r.Body, `\"app\" loses the reads`) {
				t.Errorf("/v1 responds with %d: %s", r.Status, r.Body)
			}
			err := n.Client().Admin().UpgradeCluster(t.Context())
			if code, _ := galgo.CodeOf(err); code != galgo.CodeFeatureUnavailable || !strings.Contains(err.Error(), `"app" loses `+lost) {
				t.Errorf("the Go client returns %v", err)
			}
			wantLevel(t, n, schema.LevelServed)
			must(t, environ, statsAsApp)
			if r := run([]string{"cluster", "upgrade"}, environ, "y\n"); r.status == 0 || !strings.Contains(r.stdout, "galgo acl add User:app DescribeConfigs --cluster") {
				t.Errorf("without a terminal, the command exits with %d, and prints %q", r.status, r.stdout)
			}

			accept(t, n, environ)
			wantLevel(t, n, schema.LevelKnown)
			wantExit(t, environ, statsAsApp, ExitDenied)
			wantExit(t, environ, "acl enforce --off", ExitError, "cannot be switched off")
		})
	}
}

func TestOnlyAManagerOfUsersAcceptsLostAccess(t *testing.T) {
	t.Parallel()
	n, environ := startBeforeUpgrade(t, append([]string{"user create ops secret -g m_srv"}, withTolerated...)...)
	r := run(strings.Fields("-u ops -p secret cluster upgrade"), environ, "")
	if r.status == 0 || !strings.Contains(r.stderr, "could lose access") || strings.Contains(r.stderr, `"app"`) {
		t.Errorf("exit %d: %s; want a refusal that names no user", r.status, r.stderr)
	}
	wantExit(t, environ, "-u ops -p secret cluster upgrade --accept-lost-access", ExitDenied, "manage_users")
	wantLevel(t, n, schema.LevelServed)
}

func TestAnUpgradeThatCostsNothingAsksNothing(t *testing.T) {
	t.Parallel()
	n, environ := startBeforeUpgrade(t, "acl enforce --off", "user create app secret -g r_srv", "acl add app write --topic s.t")
	for _, reached := range []string{"4", "6"} {
		wantExit(t, environ, "cluster upgrade --level "+reached, ExitOK, "is at level 6")
	}
	wantLevel(t, n, schema.LevelServed)
	wantExit(t, environ, "topic create s.t --set idle.groups.hold=true", ExitError, "galgo cluster upgrade")
	n.Do("POST /v1/cluster/upgrade", "").Want(204)
	wantLevel(t, n, schema.LevelKnown)
	wantExit(t, environ, "cluster upgrade", ExitOK, "is at level 7")
	n.Do("GET /v1/acls/enforcement", "").Want(200, `"enforced":true`)
}

func TestUpgradeAtANodeOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	s, environ := start(t)
	s.Script(wire.CommandGetLevel, clienttest.OK([]byte(`{"level":6,"highest_known":6,"highest_allowed":6}`)))
	wantExit(t, environ, "cluster upgrade", ExitError, "this node is not upgraded yet")
}
