package cli

import (
	"path/filepath"
	"strings"
	"testing"
)

func startWithNestedNames(t *testing.T) []string {
	environ := startNode(t)
	for _, name := range []string{"a", "a.b", "a.b.c"} {
		must(t, environ, "topic create "+name)
		must(t, environ, "produce "+name+" in-"+name+"!")
		must(t, environ, "group create "+name+" g")
	}
	return environ
}

// Each line reaches the topic that it names, or is refused with a spelling that does.
func TestCommandsTellNestedNamesApart(t *testing.T) {
	t.Parallel()
	environ, dir := startWithNestedNames(t), t.TempDir()
	must(t, environ, "user create app --no-password")
	for name, twoWords := range map[string]string{"a": "kafka a", "a.b": "a b", "a.b.c": "a b.c"} {
		own, file := "in-"+name+"!", filepath.Join(dir, name)
		stream, topic, _ := strings.Cut(twoWords, " ")
		for _, line := range [][2]string{
			{"topic get @ -o json", `"full_name":"` + name + `"`},
			{"consume @ --from start --to end", own},
			{"message poll @ 0 --first", own},
			{"message send @ more", ""},
			{"topic export @ " + file, ""},
			{"topic import @ " + file + " --append", ""},
			{"topic update @ --retention 3d", ""},
			{"partition list @", ""},
			{"offset set me @ 0 0", ""},
			{"offset list @", "me"},
			{"offset get me @ 0", "me 0 3 0"},
			{"offset delete me @ 0", ""},
			{"queue create @ q", name + " q "},
			{"queue update @ q --attempts 7", name + " q 30s 7"},
			{"queue get @ q", name + " q 30s 7"},
			{"queue list @", name + " q 4"},
			{"work @ --queue w --count 1 -- cat", own},
			{"queue delete @ w", ""},
			{"queue seek @ q --to end --yes", "0 0 4"},
			{"queue dead @ q", ""},
			{"queue retry @ q --all", ""},
			{"queue discard @ q --all", ""},
			{"queue delete @ q", ""},
			{"group create @ h", " h "},
			{"group seek @ h --to end", ""},
			{"group lag @ h", stream + " " + topic + " h 0 0"},
			{"group seek h --topic @ --to start", ""},
			{"group lag @ h", stream + " " + topic + " h 0 4"},
			{"group delete @ h", ""},
			{"group get @ g", "g"},
			{"group list @", "g"},
			{"group lag @", stream + " " + topic + " g 0 4"},
			{"group lag @ g", stream + " " + topic + " g 0 4"},
			{"user grant app poll_messages @", ""},
			{"user get app", "On " + name + " poll_messages"},
			{"acl check app poll_messages --topic @", "allowed"},
			{"user revoke app poll_messages @", ""},
			{"acl add app read --topic @", "literal " + name + " *"},
			{"acl remove app read --topic @", ""},
			{"partition create @ 2", ""},
			{"partition delete @ 1", ""},
			{"segment delete @ 0 1", ""},
			{"topic trim @ --partition 0 --offset 1", name + " 0 1 1"},
			{"topic get @ -o json", `"messages":3,"partitions_count":2`},
			{"topic purge @", ""},
			{"topic get @ -o json", `"messages":0,"partitions_count":2`},
		} {
			words := strings.Replace(line[0], "@", name, 1)
			r := run(strings.Fields(words), environ, "")
			if r.status != 0 && name == "a" && strings.Contains(r.stderr, twoWords) {
				words = strings.Replace(line[0], "@", twoWords, 1)
				r = run(strings.Fields(words), environ, "")
			}
			if got := strings.Join(strings.Fields(r.stdout), " "); r.status != 0 || !strings.Contains(got, line[1]) {
				t.Fatalf("galgo %s: exit %d, and %q; want %q in it: %s", words, r.status, got, line[1], r.stderr)
			}
		}
		if left := must(t, environ, "user get app").stdout; strings.Contains(left, "poll_messages") {
			t.Errorf("after a revoke on %s: %s", name, left)
		}
	}
	must(t, environ, "topic delete a")
	must(t, environ, "topic delete a.b")
	wantOutput(t, environ, "topic list", "Max Topic Size (B) a.b.c 2 0")
}

func TestANameWithTwoMeaningsIsRefused(t *testing.T) {
	t.Parallel()
	environ := startWithNestedNames(t)
	for _, line := range []string{"user create app --no-password", "topic create b", "group create a b"} {
		must(t, environ, line)
	}
	for line, spellings := range map[string][]string{
		"user grant app poll_messages a":             {"kafka a ", "'a.*' "},
		"user revoke app poll_messages a":            {"kafka a ", "'a.*' "},
		"user create other --no-password -s a:p_msg": {"'kafka#a' ", "'a.*' "},
		"group lag a --over 0":                       {"kafka a ", "'a.*' "},
		"group lag a b":                              {"a.b ", "kafka a b "},
		"message poll a 0 --first":                   {"kafka a 0 ", "a b "},
		"topic delete a b":                           {"a.b ", "--topic a --topic b "},
	} {
		wantExit(t, environ, line, ExitUsage, spellings...)
	}
	wantExit(t, environ, "user grant app poll_messages a.*", ExitOK, "on stream a: poll_messages")
	wantExit(t, environ, "user grant app -s kafka#a:s_msg", ExitOK, "on topic a: send_messages")
	wantExit(t, environ, "user grant app -s a:r_top#b:r_top", ExitOK, "on stream a: read_topics")
	wantOutput(t, environ, "group lag a.*", "a b g 0 1", "a b.c g 0 1")
	wantOutput(t, environ, "topic list a.*", " b ", " b.c ")
	wantOutput(t, environ, "stream get a.*", " a ")
	wantExit(t, environ, "stream delete a.*", ExitNotFound, "a.*")
	wantExit(t, environ, "user grant app poll_messages none.*", ExitNotFound, "none")

	must(t, environ, "group create b b")
	wantExit(t, environ, "group lag b --over 0", 1, "Group b is 1 message behind in 2 topics")
	must(t, environ, "topic create b.DLT")
	wantExit(t, environ, "group lag b --over 0", ExitUsage, "--group b ", "'b.*' ")
}

func TestANameWithoutADotIsATopicUnlessAStreamHasIt(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create orders")
	wantExit(t, environ, "message send orders eu hello", ExitNotFound, "write kafka orders.") // The stream orders may be gone.
	must(t, environ, "message send kafka orders hello")
	must(t, environ, "topic export orders "+filepath.Join(t.TempDir(), "export"))
	wantOutput(t, environ, "message poll orders 0 --first", "hello")
	wantExit(t, environ, "topic update orders eu --retention 1h", ExitNotFound, "write kafka orders.")
	must(t, environ, "topic create orders.DLT")
	wantExit(t, environ, "message send orders hello", ExitNotFound, "For the topic, write kafka orders.")
	must(t, environ, "message send orders DLT dead")
	wantOutput(t, environ, "topic list", "orders 1 1", "orders.DLT 1 1")
}

// What user permissions prints as the way back must name the stream, also beside a topic of its name.
func TestTheUndoOfPermissionsNamesTheStream(t *testing.T) {
	t.Parallel()
	environ := startWithNestedNames(t)
	must(t, environ, "user create app --no-password -s a.*:p_msg")
	_, undo, _ := strings.Cut(must(t, environ, "user permissions app --none").stderr, "  galgo ")
	must(t, environ, strings.ReplaceAll(undo, "'", ""))
	wantOutput(t, environ, "user get app -o words", "On stream a poll_messages")
}
