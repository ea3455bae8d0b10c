package cli

import (
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/clienttest"
	"galgo/client/galgotest"
	"galgo/internal/api/adminapi"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/protocol/iggy/wire"
)

// startWithApp starts a node at a level, with the topic s.t and the user app.
func startWithApp(t *testing.T, level int) (*apitest.Node, []string) {
	n := apitest.Start(t, func(c *config.Config) { c.Cluster.LevelMax = level })
	environ := []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + n.Node.Bound().TCP, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}
	for _, line := range []string{"stream create s", "topic create s t 1", "user create app secret"} {
		must(t, environ, line)
	}
	return n, environ
}

// runSuggested runs the indented commands in a text, as a shell would split them.
func runSuggested(t *testing.T, environ []string, text string, want int) {
	t.Helper()
	commands := strings.Split(text, "  galgo ")[1:]
	if len(commands) != want {
		t.Fatalf("got %d commands, want %d:\n%s", len(commands), want, text)
	}
	for _, rest := range commands {
		line, _, _ := strings.Cut(rest, "\n")
		words, err := exec.Command("bash", "-c", `printf '%s\0' `+line).Output()
		if r := run(strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00"), environ, ""); err != nil || r.status != 0 {
			t.Fatalf("galgo %s: %v, exit %d: %s", line, err, r.status, r.stderr)
		}
	}
}

func TestACLCommands(t *testing.T) {
	t.Parallel()
	n, environ := startWithApp(t, int(schema.LevelServed))
	for _, step := range []struct {
		line   string
		status Exit
		says   string
	}{
		{"acl check app read --topic s.t", ExitRefused, "lacks the ACL"},
		{"acl add app read,write --topic s. --prefix", ExitOK, "User:app"},
		{"acl check User:app poll_messages --topic s.t", ExitOK, `Read on topic prefix "s."`},
		{"acl check app s_msg --stream s", ExitOK, "Write on topic prefix"},
		{"acl check app poll_messages", ExitRefused, "only a part"},
		{"acl check app manage_topic --topic s.t", ExitRefused, "only a part"},
		{"user grant app read_stream s", ExitOK, "read_stream"},
		{"acl check app p_msg --topic s.t", ExitOK, "read_stream on the stream"},
		{"acl add * read --topic s.t --deny --host 10.0.0.0/8", ExitOK, "deny"},
		{"acl check app p_msg --stream s --host 10.1.1.1", ExitRefused, "Deny Read"},
		{"acl check app p_msg --topic s.t", ExitRefused, "depends on the host"},
		{"acl check app read --topic s.t --host 127.0.0.1", ExitOK, "allowed"},
		{"acl check iggy p_msg --topic s.t", ExitOK, "root"},
		{"acl list app", ExitOK, "10.0.0.0/8"},
		{"acl remove app read,delete --topic s. --prefix", ExitNotFound, "nothing is removed"},
		{"acl remove app read --topic s. --prefix", ExitOK, "Removed 1 ACL"},
		{"acl remove app read --topic s. --prefix", ExitNotFound, "galgo user revoke"},
		{"acl add app read --topic s.*", ExitUsage, "use a prefix"},
		{"acl add app read --topic s.t --deny --host localhost", ExitUsage, "names are not resolved"},
		{"acl add iggy read --topic s.t --deny", ExitUsage, "root"},
		{"acl add app read --topic a+b. --prefix", ExitUsage, "_x.a_2bb."},
		{"acl add ap read --group g", ExitOK, "no user has this name"},
		{"acl add app reed --group g", ExitUsage, "is no operation"},
		{"acl add app read", ExitUsage, "--topic"},
		{"acl add app read --group g --host=", ExitUsage, "--host is empty"},
		{"acl check app p_msg --group g", ExitUsage, "such as Read"},
		{"acl check bob read --group g", ExitNotFound, "no user"},
		{"-u app -p secret acl check app write --topic s.t", ExitOK, "allowed"},
		{"-u app -p secret acl check bob read --topic s.t", ExitDenied, "read_users"},
		{"-u app -p secret acl add app all --cluster", ExitDenied, "manage_users"},
	} {
		if r := run(strings.Fields(step.line), environ, ""); r.status != int(step.status) || !strings.Contains(r.stdout+r.stderr, step.says) {
			t.Errorf("galgo %s: exit %d, want %d and %q:\n%s%s", step.line, r.status, step.status, step.says, r.stdout, r.stderr)
		}
	}
	n.Do("GET /v1/audit", "").Want(200, `Deny Read on topic \"s.t\" from host \"10.0.0.0/8\"`, `"granted":"s:read_stream"`, `"refused"`)

	const acls = `{"acls":[{"principal":"User:app","operation":"Describe","resource":"cluster","name":"kafka-cluster"}]}`
	n.Do("POST /v1/acls", acls).Want(200, acls)
	n.Do("GET /v1/acls?user=app&q=cluster", "").Want(200, "kafka-cluster", `"enforced":true`)
	n.Do("GET /v1/users/app/access?operation=read_users&resource=cluster", "").Want(200, `"allowed":true`)
	n.Do("POST /v1/acls/remove", acls).Want(200)
	n.Do("POST /v1/acls/remove", acls).Want(404)

	var made struct{ Token string }
	n.Do("POST /v1/users/iggy/tokens", `{"name":"ci"}`).Want(201).Into(&made)
	must(t, environ[:2:2], "acl add app read --group by-token --token="+made.Token)
}

func TestACLsArePaged(t *testing.T) {
	t.Parallel()
	admin := galgotest.Start(t).Client().Admin()
	for _, principal := range []string{"User:a", "User:ab", "User:*"} {
		var acls []client.ACL
		for i := range 700 {
			acls = append(acls, client.ACL{Principal: principal, Operation: "read", Resource: "group", Name: fmt.Sprint(i)})
		}
		if _, err := admin.AddACLs(t.Context(), acls...); err != nil {
			t.Fatal(err)
		}
	}
	if all, err := admin.ACLs(t.Context(), ""); len(all) != 2100 {
		t.Errorf("got %d ACLs and %v, want 2100", len(all), err)
	}
	err := admin.GrantPermissions(t.Context(), galgo.NamedID("a"), galgo.AllPermissions())
	if !isMissing(err) {
		t.Errorf("a grant to a name with only ACLs gives %v, want no such user", err)
	}
}

func TestEnforcingACLsShowsWhoIsRefused(t *testing.T) {
	t.Parallel()
	n, environ := startWithApp(t, int(schema.LevelServed))
	const stats = "-u app -p secret stats"
	for _, line := range []string{"acl enforce --off", "acl add app describe --cluster", stats} {
		must(t, environ, line)
	}
	wantOutput(t, environ, "acl report", "galgo acl add User:app DescribeConfigs --cluster")
	n.Do("GET /v1/acls/enforcement", "").Want(200, `"enforced":false`, "DescribeConfigs")
	shown := must(t, environ, "acl enforce").stdout
	wantExit(t, environ, stats, ExitDenied)
	runSuggested(t, environ, shown, 1)
	must(t, environ, stats)
	n.Do("PUT /v1/acls/enforcement", `{}`).Want(400)
	n.Do("GET /v1/audit", "").Want(200, `"acls_enforced":"true"`, `"acls_enforced":"false"`)
}

func TestRemovingPermissionsNamesWhatRemains(t *testing.T) {
	t.Parallel()
	_, environ := startWithApp(t, int(schema.LevelServed))
	must(t, environ, "acl enforce --off")
	must(t, environ, "acl add app read,write --topic s.t --topic s.other")
	runSuggested(t, environ, must(t, environ, "user revoke app poll_messages s.t").stderr, 1)
	wantExit(t, environ, "acl check app read --topic s.t", ExitRefused)

	const odd = "o'$x;\x1b#:"
	for _, line := range []string{"stream create " + odd, "user create " + odd + " secret -g r_srv -s s.t:p_msg,s_msg -s 1:m_str"} {
		must(t, environ, line)
	}
	before := must(t, environ, "user get -o json "+odd).stdout
	must(t, environ, "acl add "+odd+" read --group "+odd)
	said := must(t, environ, "user permissions --none "+odd).stderr
	wantExit(t, environ, "acl check "+odd+" read_servers", ExitRefused)
	runSuggested(t, environ, said, 2)
	if after := must(t, environ, "user get -o json "+odd).stdout; after != before || !strings.Contains(said, "Removed: read_servers on everything") {
		t.Errorf("after the commands of\n%s\nthe user is %s, want %s", said, after, before)
	}
}

func TestConcurrentGrantsAllTakeEffect(t *testing.T) {
	t.Parallel()
	n, environ := startWithApp(t, 0)
	for range 5 {
		must(t, environ, "user permissions app -s s.t:p_msg")
		var all sync.WaitGroup
		all.Go(func() { wantExit(t, environ, "user revoke app p_msg s.t", ExitOK) })
		all.Go(func() { wantExit(t, environ, "user grant app s_msg s.t", ExitOK) })
		n.Do("PATCH /v1/users/app/grants", `{"grant":[{"rights":["read_servers"]}]}`).Want(204)
		all.Wait()
		n.Do("GET /v1/users/app", "").Want(200, `["read_servers"]`, `["send_messages"]`)
	}
}

func TestGrantsOfCommandsAndOfHTTPAddUp(t *testing.T) {
	t.Parallel()
	n, environ := startWithApp(t, 0)
	must(t, environ, "user grant app r_srv,r_usr")
	n.Do("PATCH /v1/users/app/grants", `{"grant":[{"rights":["p_msg"]}],"revoke":[{"rights":["r_usr"]}]}`).Want(204)
	n.Do("GET /v1/users/app", "").Want(200, `["read_servers","poll_messages"]`)
	n.Do("PATCH /v1/users/bob/grants", `{"grant":[{"rights":["p_msg"]}]}`).Want(404)
}

func TestARevocationDoesNotTrustItsRead(t *testing.T) {
	t.Parallel()
	s, environ := start(t)
	s.Script(wire.CommandGetUser, clienttest.OK(schema.UserDetails{UserInfo: schema.UserInfo{ID: 1, Status: galgo.UserActive, Username: "ann"}}.Append(nil)))
	s.Script(wire.Command(adminapi.AlterPermissions.Command), clienttest.Deny(galgo.CodeUnauthorized))
	wantExit(t, environ, "user revoke ann poll_messages", ExitDenied)
}

func TestAPollerUsesWhatWasPreparedForIt(t *testing.T) {
	t.Parallel()
	const asApp = "--username app --password secret "
	_, environ := startWithApp(t, int(schema.LevelServed))
	for _, line := range []string{"user grant app p_msg s.t", "message send s t a b", "group create s t ledger"} {
		must(t, environ, line)
	}
	r := must(t, environ, "offset set ledger s t 0 0")
	runSuggested(t, environ, strings.ReplaceAll(r.stdout+r.stderr, "USER", "app"), 1)
	must(t, environ, asApp+"offset set ledger s t 0 1")
	wantExit(t, environ, asApp+"topic get s t", ExitDenied)
	for args, want := range map[string]string{"s t ledger --end": `"to_offset":2`, "s.t ledger --first": `"to_offset":0`} {
		if r := must(t, environ, asApp+"group seek -o json "+args); !strings.Contains(r.stdout, want) {
			t.Errorf("%s: %s, want %s", args, r.stdout, want)
		}
	}
}
