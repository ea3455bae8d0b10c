package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestChangingSinglePermissions(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{"stream create other", "stream create shop", "topic create shop orders 1", "user create ann secret -g r_srv"} {
		must(t, environ, line)
	}
	want := func(rights string) {
		t.Helper()
		if got := must(t, environ, "user get ann -o json").stdout; !strings.HasSuffix(got, rights+"}\n") {
			t.Fatalf("got %s, want %s", got, rights)
		}
	}
	const before = `"permissions":{"global":["read_servers"],"streams":[]}`
	if status, shown := atTerminal(t, t.Context(), environ, "user permissions ann", nil); status == 0 || !strings.Contains(shown, "--none") {
		t.Errorf("exit %d, %q", status, shown)
	}
	want(before)
	for _, line := range []string{"user permissions ann -g r_usr", "user permissions ann --none"} {
		if status, shown := atTerminal(t, t.Context(), environ, line, say("n")); status == 0 || !strings.Contains(shown, "read_servers") {
			t.Errorf("%s: exit %d, %q, want a question that names the right", line, status, shown)
		}
	}
	want(before)
	if status, shown := atTerminal(t, t.Context(), environ, "user permissions ann -g r_srv,r_usr", say("n")); status != 0 {
		t.Errorf("nothing is lost: exit %d, %q", status, shown)
	}

	must(t, environ, "user revoke ann read_users")
	must(t, environ, "user grant ann poll_messages,s_msg shop orders")
	must(t, environ, "user grant ann p_msg shop")
	want(`"permissions":{"global":["read_servers"],"streams":[{"stream_id":1,"stream":"shop","rights":["poll_messages"],"topics":[{"topic_id":0,"topic":"orders","rights":["poll_messages","send_messages"]}]}]}`)
	if r := must(t, environ, "user revoke ann p_msg,s_msg shop orders"); !strings.Contains(r.stderr, "still has poll_messages on stream shop") {
		t.Errorf("the wider right is not named: %q", r.stderr)
	}
	must(t, environ, "user revoke ann p_msg shop")
	want(before)
	for line, status := range map[string]Exit{"user grant ann p_msg nowhere": ExitNotFound, "user grant ann read_users shop": ExitUsage, "user grant bob p_msg": ExitNotFound} {
		if r := run(strings.Fields(line), environ, ""); r.status != int(status) {
			t.Errorf("%s: exit %d, %q, want %d", line, r.status, r.stderr, status)
		}
	}

	must(t, environ, "user permissions ann --none")
	want(`"username":"ann"`)
}

func TestTextsAreEscaped(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	const name = "a\x1b[2J\u009b\u202ez"
	for _, args := range [][]string{
		{"stream", "create", name}, {"stream", "create", name}, {"stream", "list"}, {"stream", "list", "-o", "json"}, {"stream", "create", "b\u202e"},
		{"topic", "create", name, name, "1"}, {"topic", "create", name, name, "1"}, {"message", "send", name, name, "\u202e"},
		{"message", "poll", name, name, "0", "--first"}, {"message", "poll", name, name, "0", "--first", "-o", "json"}, {"--" + name},
	} {
		r := run(args, environ, "")
		if shown := r.stdout + r.stderr; strings.ContainsAny(shown, "\x1b\u009b\u202e") || shown == "" {
			t.Errorf("%q shows %q", args, shown)
		}
	}
	if got := must(t, environ, "stream get 0 -o json").stdout; !strings.Contains(got, `"a\u001b[2J\u009b\u202ez"`) {
		t.Errorf("JSON has another name: %s", got)
	}
}

func TestPathsOfFlagsAndArguments(t *testing.T) {
	t.Chdir(t.TempDir())
	home := t.TempDir()
	environ := append(startNode(t), "HOME="+home, "GALGO_HOME=~/profile")
	if err := os.WriteFile(filepath.Join(home, "in"), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"stream create shop", "topic create shop orders 1", "message send shop orders --input-file=~/in",
		"message poll shop orders 0 --first --output-file=$HOME/out", "topic export shop orders ~/export", "login",
	} {
		must(t, environ, line)
	}
	for _, name := range []string{"out", "export", "profile/profile.json"} {
		if _, err := os.Stat(filepath.Join(home, name)); err != nil {
			t.Error(err)
		}
	}
	if r := run([]string{"verify", home, "$NOWHERE/data"}, environ, ""); r.status != int(ExitUsage) || !strings.Contains(r.stderr, "not set") {
		t.Errorf("exit %d, %q", r.status, r.stderr)
	}
}
