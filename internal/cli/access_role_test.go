package cli

import (
	"strings"
	"testing"
)

func TestRoleCommands(t *testing.T) {
	t.Parallel()
	_, environ := startWithApp(t, 0)
	const app = "-u app -p secret "
	for _, step := range []struct {
		line   string
		status Exit
		says   string
	}{
		{"user grant app consumer later.topic", ExitOK, "no consumer group"},
		{"user grant app consumer later.topic --group billing", ExitOK, "User app is consumer of later.topic, with the group billing."},
		{"user grant app consumer later.topic --group billing", ExitOK, "Nothing is changed"},
		{"topic create later.topic", ExitOK, ""},
		{"topic delete later.topic", ExitOK, ""},
		{"topic create later.topic", ExitOK, ""},
		{"produce later.topic first", ExitOK, ""},
		{"consume later.topic --group other --to end", ExitOK, "first"},
		{app + "consume later.topic --group billing --to end", ExitOK, "first"},
		{app + "group seek billing --to start", ExitOK, "come again"},
		{app + "group seek later.topic other --to start", ExitDenied, ""},
		{app + "group delete billing", ExitDenied, "the role admin"},
		{app + "produce later.topic second", ExitDenied, "galgo user grant"},
		{"user get app", ExitOK, "consumer of later.topic"},
		{"acl add app read --topic later.secret --deny", ExitOK, ""},
		{"user grant app worker later.secret --queue q", ExitOK, "is not allowed: the ACL Deny Read"},
		{"user grant app viewer", ExitOK, "viewer of *"},
		{"user revoke app consumer later.topic --group billing", ExitOK, "Read on the topic later.topic is still allowed"},
		{app + "audit", ExitDenied, ""}, // It would name the topic that is denied.
		{"user grant app consumr a.b", ExitUsage, "is no role"},
		{"user grant app consumer a b", ExitUsage, "one topic"},
		{"user grant app consumer a.b -g billing", ExitUsage, "--group"},
		{"user grant app worker", ExitUsage, "needs a topic"},
		{"user grant bob viewer", ExitNotFound, "no user bob"},
		{app + "user grant app admin", ExitDenied, "manage_users"},
	} {
		r := run(strings.Fields(step.line), environ, "")
		if r.status != int(step.status) || !strings.Contains(r.stdout+r.stderr, step.says) {
			t.Errorf("galgo %s: exit %d, want %d and %q:\n%s%s", step.line, r.status, step.status, step.says, r.stdout, r.stderr)
		}
	}
	for _, prefix := range []string{"shop.*", "shop.orders*", "wordcount-*"} {
		if r := must(t, environ, "user grant app consumer "+prefix+" --group billing*"); strings.Contains(r.stdout+r.stderr, "not allowed") {
			t.Errorf("the grant on %s says: %s%s", prefix, r.stdout, r.stderr)
		}
	}
	offsets := must(t, environ, "offset list later topic").stdout
	must(t, environ, "user revoke app viewer")
	must(t, environ, "user grant app producer later.topic")
	shown := must(t, environ, app+"offset list later topic").stdout
	if !strings.Contains(offsets, "other") || strings.Contains(shown, "other") {
		t.Errorf("root sees\n%sand a producer\n%swant the group only for root", offsets, shown)
	}
}

func TestAReaderSharesAGroupButNoCommandMovesItForThem(t *testing.T) {
	t.Parallel()
	_, environ := startWithApp(t, 0)
	const app = "-u app -p secret "
	for _, line := range []string{"topic create shared.topic", "produce shared.topic first second", "consume shared.topic --group theirs --count 1", "user permissions app -g read_topics"} {
		must(t, environ, line)
	}
	for _, line := range []string{"group seek theirs --to end", "group seek theirs --to start"} {
		wantExit(t, environ, app+line, ExitDenied, "the role consumer")
	}
	if got := must(t, environ, app+"consume shared.topic --group theirs --to end").stdout; !strings.Contains(got, "second") || strings.Contains(got, "first") {
		t.Errorf("the group has moved, and yields %q", got)
	}
	if got := must(t, environ, app+"me").stdout; !strings.Contains(got, "app") {
		t.Errorf("galgo me names no user:\n%s", got)
	}
}
