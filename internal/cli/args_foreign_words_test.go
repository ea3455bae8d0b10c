package cli

import (
	"strings"
	"testing"
)

func TestWordsOfOtherToolsLeadToOurs(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "user create svc secret-1")
	for line, says := range map[string]string{
		"topic copy s.a s.b":                     "galgo topic import",
		"produce s.a -f a.csv":                   "--file",
		"produce s.a -Z":                         "--tombstone",
		"user create app --password secret-1":    "the second argument",
		"user password svc secret-2":             "reset-password",
		"user password svc --new-password words": "reset-password",
	} {
		wantExit(t, environ, line, ExitUsage, says)
	}
	wantExit(t, environ, "user password svc forgotten secret-2", ExitDenied, "reset-password")
	wantExit(t, environ, "token create svc", ExitOK, "It has your permissions")
}

// The steps build on each other. Each has the output, or for a table a part of it.
func TestWordsOfOtherToolsAreObeyed(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, step := range []struct{ line, stdin, prints string }{
		{"topic create s.a --partitions 2 -r 1 -c compaction=true -o json", "", `*"partitions_count":2`},
		{"topic --create --topic plain --partitions 1", "", "*plain"},
		{"topic add-partitions s.a --num 2", "", ""},
		{"topic --alter --topic s.a --partitions 5", "", ""},
		{"-o json topic --describe --topic s.a", "", `*"partitions_count":5`},
		{"topic describe s.a -o words", "", "*End Offset"},
		{"topic describe s.a", "", "*key_hash"},
		{"topic ls -o words", "", "*yes\n"},
		{"topic produce s.a -k ada --partition 4", "1\n", ""},
		{`produce s.a --partition 4 -f %k=%v\n`, "bob=2\n", ""},
		{"produce --topic s.a --partition 4 --property parse.key=true --property key.separator=:", "eve:3\n", ""},
		{"topic consume s.a -e -f %p%k", "", "4ada4bob4eve"},
		{"consume s.a --partition 3 --partition 4 --from -2 -e -K % -D ;", "", "bob%2;eve%3;"},
		{"consume s.a --from 2020-01-01 -e --key eve -J", "", `*"offset":2`},
		{"consume --topic s.a --from-beginning -c 1 --property print.key=true --property print.offset=true", "", "Offset:0\tada\t1\n"},
		{"consume s.a -g g -n 2", "", "1\n2\n"},
		{"group --reset-offsets --group g --topic s.a --to-earliest", "", "*"},
		{"consume s.a -g g -n 1", "", "3\n"},
		{"group --reset-offsets --group g --topic s.a --to-datetime 2020-01-01T00:00:00.000 --execute", "", "*"},
		{"consume s.a -g g -n 1", "", "1\n"},
		{"security user create svc secret-1", "", "*"},
		{"user grant svc -g read_servers -s s#a:poll_messages", "", ""},
		{"-u svc -p secret-1 consume s.a -n 1", "", "1\n"},
		{"-u svc -p secret-1 -o json consume s.a --partition 4 --from 1 -e", "", `*"offset":1`},
		{"consume s.a -u svc -p secret-1 --partition 4 -e --to 2 -K : -f %k", "", "adabob"},
		{"group --reset-offsets --group g --topic s.a --to-earliest", "", "*"},
		{"consume s.a -g g -n 1", "", "2\n"},
		{"produce plain x -z zstd -H a:1 -H at:https://h/?q=1 -H n:uint32:7", "", ""},
		{"consume plain -e -f %h", "", "a=1,at=https://h/?q=1,n=7"},
		{"consume s.* s.a -e", "", "1\n2\n3\n"},
		{"group seek g --topic s.a:3,4 --to end -o json", "", `*[{"partition_id":3`},
		{"consume -r lai -e", "", "x\n"},
		{"consume --include pl.*|s -e", "", "x\n"},
		{"cluster info -o json", "", "*{"},
	} {
		r := run(strings.Fields(step.line), environ, step.stdin)
		if part, isPart := strings.CutPrefix(step.prints, "*"); r.status != 0 || !strings.Contains(r.stdout, part) || !isPart && r.stdout != part {
			t.Fatalf("%s: %+v, want %q", step.line, r, step.prints)
		}
	}
	wantExit(t, environ, "topic update s.a --partitions 4", ExitUsage, "the topic has 5")
	wantExit(t, environ, "consume s.a --property print.keys=true", ExitUsage, "--format")
	wantExit(t, environ, "topic purge --topic s a", ExitUsage, "beside --topic")
	wantExit(t, environ, "consume s.a --partition 100", ExitNotFound, "no partition 100")
	wantExit(t, environ, "consume other.* -e", ExitNotFound, "no topic matches")
	wantExit(t, environ, "-t wrong consume s.a -e", ExitDenied, "")
	wantExit(t, environ, "group --delete --group s.a --group g", ExitUsage, "given twice")
	for _, line := range []string{"consume --token hush", "consume s.a --property basic.auth.user.info=u:hush", "consume s.a -Xsasl.password=hush"} {
		if r := run(strings.Fields(line), environ, ""); r.status == 0 || strings.Contains(r.stderr, "hush") {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestFlagThatNamesDataIsNotOverridden(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{
		"produce s.a --file a --file b", "produce s.a -k a --key b", "produce s.a --partition 1 --partition 2", "consume s.a -g a --group b", "consume s.a --from 1 --from 2",
		"topic purge --topic s.a --topic s.b", "restore --topic s.a --topic s.b", "group lag --group a --group b", "audit --user a --user b", "token list --user a --user b",
		"message poll s a 0 --offset 1 --offset 2", "topic create s.a --retention 1d --set message_expiry=2d",
	} {
		wantExit(t, environ, line, ExitUsage, "is given twice")
	}
	wantExit(t, environ, "topic create s.a --retention 1d --retention 2d -o json -o table", ExitOK, "the last one counts")
}

func TestSeveralTopicsAreDeleted(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, name := range []string{"s.a", "s.b", "s.c", "x", "y"} {
		must(t, environ, "topic create "+name)
	}
	wantExit(t, environ, "topic delete s.a s.missing", ExitNotFound, "nothing is deleted")
	wantExit(t, environ, "topic delete x y", ExitNotFound, "--topic before each")
	for _, line := range []string{"s.a s.b", "--topic x --topic y", "s.a s.c --if-exists", "s.a --if-exists"} {
		must(t, environ, "topic delete "+line)
	}
	if r := run([]string{"topic", "list", "-o", "json"}, environ, ""); r.stdout != "[]\n" {
		t.Errorf("left: %+v", r)
	}
}

func TestADoubtfulSelectionChangesNothing(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.a --partitions 2 --compact")
	for line, says := range map[string]string{
		"topic trim s.a -p 0 --offset end":   "write --partition",
		"topic delete s a b --if-exists":     "is a stream",
		"topic delete s.* --if-exists":       "no patterns",
		"group seek g --to end --partition=": "is empty",
	} {
		wantExit(t, environ, line, ExitUsage, says)
	}
	file := fileWithText(t, "in.json", `{"partition":0,"offset":0,"sent_at":"2026-02-01T00:00:00Z","key":"k","text":"new"}
{"partition":1,"offset":0,"sent_at":"2026-01-01T00:00:00Z","key":"k","text":"old"}`)
	wantExit(t, environ, "topic import s.a --by-key "+file, ExitError, "nothing is imported", "newer message in partition 0")
}
