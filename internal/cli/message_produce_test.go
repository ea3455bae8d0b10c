package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func mustRun(t *testing.T, environ []string, stdin string, args ...string) result {
	t.Helper()
	r := run(args, environ, stdin)
	if r.status != 0 {
		t.Fatalf("galgo %q: status %d: %s", args, r.status, r.stderr)
	}
	return r
}

func TestProduceTakesFilesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	environ, dir := startNode(t), t.TempDir()
	for i, tt := range []struct {
		file, content, flags, want, fails string
	}{
		{file: "a.txt", content: "one\r\n\r\ntwo\r\n", want: "|one\n|two\n"},
		{file: "a.txt", content: string(utf16LE("Zürich\r\nBern\r\n")), want: "|Zürich\n|Bern\n"},
		{file: "a.log", content: "ada\t1\t2\n\t3\n", flags: `-K \t`, want: "ada|1\t2\n|3\n"},
		{file: "a.jsonl", content: `{"id":7,"c":{"n":"Zo\u00eb"}}`, flags: "--key-field c.n", want: `Zoë|{"id":7,"c":{"n":"Zo\u00eb"}}` + "\n"},
		{file: "a.json", content: "[\n {\"a.b\": 12.50},\n {\"a\": {\"b\": true}}\n]", flags: "--key-field a.b", want: "12.50|{\"a.b\": 12.50}\ntrue|{\"a\": {\"b\": true}}\n"},
		{file: "A.CSV", content: "\ufeffOrders of March\r\n\r\nid;note\r\n007;\"two\r\nlines\"\r\n;\r\n8;1,5\r\n", flags: "--key-field id",
			want: `007|{"id":"007","note":"two\nlines"}` + "\n" + `8|{"id":"8","note":"1,5"}` + "\n"},
		{file: "a.dat", content: "1|x\n", flags: "--csv-separator | --csv-columns n,v", want: `|{"n":"1","v":"x"}` + "\n"},
		{file: "a.png", content: "\x89PNG\r\n\x00", flags: "--format whole --key logo", want: "logo|\x89PNG\r\n\x00\n"},
		{file: "a.txt", content: "a:1\n \t\nb: \n", flags: "-K :", want: "a|1\nb| \n"},
		{file: "a.txt", content: " \n", flags: "--encoding binary", want: "| \n"},
		{file: "keys", content: "ada\nbob\n", flags: "--tombstone --force", want: "ada|\nbob|\n"},

		{file: "a.csv", content: "ID,n\n1,2\n", flags: "--key-field id", fails: `line 2: there is no field "id" for --key-field; the record has "ID", "n"`},
		{file: "a.json", content: "{\"id\":1}\n{\"id\":null}\n", flags: "--key-field id", fails: `line 2: the field "id" is null`},
		{file: "a.json", content: "{\"id\":1}\n{\"id\":\n", fails: "line 2"},
		{file: "export", content: "id,n\n1,2\n", flags: "--key-field id", fails: "for CSV give --format csv"},
		{file: "a.txt", content: "a:1\nb\n", flags: "-K :", fails: `line 2: there is no ":"`},
		{file: "a.txt", content: "ok\nZ\xfcrich\n", fails: "--encoding"},
		{file: "a.txt", content: "{\n \"id\": 1\n}\n", fails: "give --format json"},
	} {
		topic, file := fmt.Sprint("s.t", i), filepath.Join(dir, tt.file)
		noError(t, os.WriteFile(file, []byte(tt.content), 0o600))
		must(t, environ, "topic create "+topic)
		r := run(append([]string{"produce", topic, "--file", file}, strings.Fields(tt.flags)...), environ, "")
		if (r.status != 0) != (tt.fails != "") || !strings.Contains(r.stderr, tt.fails) {
			t.Errorf("%q with %q: status %d, %q; want %q", tt.content, tt.flags, r.status, r.stderr, tt.fails)
		}
		if got := must(t, environ, "consume "+topic+` --to end --format %k|%v\n`).stdout; got != tt.want {
			t.Errorf("%q with %q is stored as %q, want %q", tt.content, tt.flags, got, tt.want)
		}
	}
}

func TestProduceRefusesToWrapWholeMessages(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{"topic create s.a", "topic create s.b", "produce s.a x --key k"} {
		must(t, environ, line)
	}
	for _, line := range []string{"consume s.a --to end -o json", "topic export s.a"} {
		printed := must(t, environ, line).stdout
		if r := run([]string{"produce", "s.b"}, environ, printed); r.status == 0 || !strings.Contains(r.stderr, "galgo topic import") {
			t.Errorf("produce takes the output of %s with status %d: %s", line, r.status, r.stderr)
		}
		mustRun(t, environ, printed, "produce", "s.b", "--format", "json")
	}
}

func TestProduceWarnsOfKeysThatWillSurprise(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.plain")
	must(t, environ, "topic create s.state --compact")
	for _, tt := range []struct{ line, stdin, warning string }{
		{"produce s.plain --tombstone --force", "ada\n", ""},
		{"produce s.state --tombstone", "ada\n", ""},
		{"produce s.state --format csv --key-field id", "id,n\n1,2\n,3\n,4\n", "The key is empty in 2 messages"},
		{"produce s.plain", "no key\n", ""},
	} {
		said := mustRun(t, environ, tt.stdin, strings.Fields(tt.line)...).stderr
		if tt.warning == "" && !strings.HasPrefix(said, "Stored") || !strings.Contains(said, tt.warning) {
			t.Errorf("%s says %q, want the warning %q", tt.line, said, tt.warning)
		}
	}
}

func TestATombstoneTakesAnyKey(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.a --compact")
	for _, key := range []string{"doc.go", "-"} {
		mustRun(t, environ, "other\n", "produce", "s.a", "--tombstone", "--key", key)
	}
	if got := must(t, environ, "consume s.a --to end --format %k;").stdout; got != "doc.go;-;" {
		t.Errorf("the keys are %q", got)
	}
}

func TestAnInterruptedProduceSaysWhatIsStored(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.a")
	ctx, interrupt := context.WithCancel(t.Context())
	stdin, typed := io.Pipe()
	defer typed.Close()
	var stderr bytes.Buffer
	ended := make(chan int)
	go func() {
		ended <- Run(ctx, Program{Args: strings.Fields("galgo produce s.a"), Environ: environ, Stdin: stdin, Stdout: io.Discard, Stderr: &stderr})
	}()
	fmt.Fprint(typed, "whole\nhalf")
	must(t, environ, "consume s.a -n 1")
	interrupt()
	if status := <-ended; status != int(ExitInterrupted) || stderr.String() != "galgo: interrupted before the end of the input\ns.a has stored 1 message of the input\n" {
		t.Errorf("status %d: %s", status, &stderr)
	}
}

func TestProduceKeepsTheOrderOfEachKey(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create shop.orders 4")
	var input strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&input, "k%d:%05d\n", i%50, i)
	}
	if r := mustRun(t, environ, input.String(), "produce", "shop.orders", "-K", ":", "-o", "json"); !strings.Contains(r.stdout, `"messages":20000`) {
		t.Errorf("produce prints %s", r.stdout)
	}
	lines := strings.Fields(must(t, environ, `consume shop.orders --from start --to end --format %k/%p/%v\n`).stdout)
	last, partitions := map[string][]string{}, map[string]bool{}
	for _, line := range lines {
		f := strings.Split(line, "/")
		if before := last[f[0]]; before != nil && (before[1] != f[1] || before[2] >= f[2]) {
			t.Fatalf("%s follows %v", line, before)
		}
		last[f[0]], partitions[f[1]] = f, true
	}
	if len(lines) != 20_000 || len(partitions) != 4 {
		t.Errorf("%d messages in %d partitions", len(lines), len(partitions))
	}
}

func TestConsumeFromAPlaceToAPlace(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{
		"topic create s.a 2", "topic create s.b", "topic create s.copy 2", "produce s.a m0 m1 m2 m3 --partition 0 -H trace=7 -H n:uint32:1",
		"produce s.a other --partition 1 --key k", "produce s.b --tombstone --force --key gone",
	} {
		must(t, environ, line)
	}
	for flags, want := range map[string]string{
		"s.a --to end":                                           "m0 m1 m2 m3 other",
		"s.a --partition 0 --from 1 --to 3":                      "m1 m2",
		"s.a --from -1 --to end":                                 "m3 other",
		"s.a --from end --to end":                                "",
		"s.a --from 1h --to now --grep M2":                       "m2",
		"s.a --to yesterday":                                     "",
		"s.a --partition 0 -n 2":                                 "m0 m1",
		"s.a --to end --key k":                                   "other",
		`s.a --header n=1 -n 1 --format %h;%h{trace}%%\x21`:      "trace=7,n=1;7%!",
		`s.a s.b --from -1 --to end --format %t/%p/%o\n`:         "s.a/0/3 s.a/1/0 s.b/0/0",
		`s.b --to end -o words --format %v --from earliest -n 9`: "(tombstone gone) of",
	} {
		if got := strings.Join(slices.Sorted(slices.Values(strings.Fields(must(t, environ, "consume "+flags).stdout))), " "); got != want {
			t.Errorf("consume %s prints %q, want %q", flags, got, want)
		}
	}
	mustRun(t, environ, must(t, environ, "consume s.a --to end -o json").stdout, "topic", "import", "s.copy")
	wantOutput(t, environ, `consume s.copy --to end --format %p/%k/%v/%h\n`, "0//m3/trace=7,n=1", "1/k/other/")

	mustRun(t, environ, "", "produce", "s.b", "\x1b[2J")
	if got := must(t, environ, "consume s.b --from 1 --to end -o words").stdout; strings.Contains(got, "\x1b") {
		t.Errorf("a terminal gets %q", got)
	}
	// A group starts once, also in a partition that is empty then.
	must(t, environ, "topic create s.quiet")
	const member = "consume s.quiet --group g --from end --to end"
	must(t, environ, member)
	must(t, environ, "produce s.quiet meanwhile")
	wantOutput(t, environ, member, "meanwhile")

	wantExit(t, environ, "consume s.a --from 5 --to end", ExitOK, "the longest ends at 4")
	wantExit(t, environ, "consume s a", ExitNotFound, "STREAM.TOPIC")
	wantExit(t, environ, "produce s.none x", ExitNotFound, "galgo topic create s.none")
	wantExit(t, environ, "consume s.a --partition 2", ExitNotFound, "it has 2")
	wantExit(t, environ, "produce s.a x --partition 2", ExitNotFound, "it has 2")
	for line, says := range map[string]string{
		"consume s.a --from soon": "A place is", "consume s.a --from 1767225600": "offset:1767225600", "consume s.a --format %x": "%x is not a field",
		"consume s.a --format value": "with a field", "-p 0 consume s.a": "--partition", "consume s.a --group g --partition 0": "either",
		"produce s.a doc.go": "--file doc.go", "produce s.a x --key a -K :": "exclude", "produce s.a --format xml": "want lines",
	} {
		wantExit(t, environ, line, ExitUsage, says)
	}
}

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, errors.New("the disk is full") }

func TestAGroupCommitsOnlyWhatWasPrinted(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.a")
	must(t, environ, "produce s.a m0 m1 m2 m3")
	var stderr bytes.Buffer
	p := Program{Args: strings.Fields("galgo consume s.a --group g"), Environ: environ, Stdout: failingWriter{}, Stderr: &stderr}
	if status := Run(t.Context(), p); status != 1 || !strings.Contains(stderr.String(), "the disk is full") {
		t.Errorf("status %d: %s", status, &stderr)
	}
	for _, step := range [][2]string{{"-n 1", "m0\n"}, {"--to end", "m1\nm2\nm3\n"}, {"--to end", ""}} {
		if got := must(t, environ, "consume s.a --group g "+step[0]).stdout; got != step[1] {
			t.Errorf("with %s the group prints %q, want %q", step[0], got, step[1])
		}
	}

	// A member that waits prints a new message at once, commits it without further ones, and ends well when it is interrupted.
	ctx, interrupt := context.WithCancel(t.Context())
	output, pipe := io.Pipe()
	p.Stdout = pipe
	ended := make(chan int)
	go func() { ended <- Run(ctx, p) }()
	must(t, environ, "produce s.a m4")
	line := make([]byte, 3)
	if _, err := io.ReadFull(output, line); err != nil || string(line) != "m4\n" {
		t.Errorf("got %q, %v", line, err)
	}
	for run(strings.Fields("group lag --group g --over 0"), environ, "").status != 0 {
	}
	interrupt()
	if status := <-ended; status != 0 {
		t.Errorf("status %d: %s", status, &stderr)
	}
}

func TestAnInterruptEndsAMemberWhoseOutputIsBlocked(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.a")
	must(t, environ, "produce s.a m0 m1")
	ctx, interrupt := context.WithCancel(t.Context())
	output, pipe := io.Pipe()
	defer output.Close()
	var stderr bytes.Buffer
	ended := make(chan int)
	go func() {
		ended <- Run(ctx, Program{Args: strings.Fields("galgo consume s.a --group g"), Environ: environ, Stdout: pipe, Stderr: &stderr})
	}()
	_, err := output.Read(make([]byte, 1))
	noError(t, err)
	interrupt()
	if status := <-ended; status != int(ExitInterrupted) || !strings.Contains(stderr.String(), "the output is blocked") {
		t.Errorf("status %d: %s", status, &stderr)
	}
	if got := must(t, environ, "consume s.a --group g --to end").stdout; got != "m0\nm1\n" {
		t.Errorf("the next member prints %q", got)
	}
}

func TestProduceAndConsumeTakeOnlyTheirOwnPermission(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{
		"topic create s.a 2", "user create writer secret-1 -s s.a:send_messages", "user create reader secret-2 -s s.a:poll_messages",
		"produce s.a hello --key ada -u writer -p secret-1",
	} {
		must(t, environ, line)
	}
	wantOutput(t, environ, "consume s.a --to end -u reader -p secret-2", "hello")
	wantExit(t, environ, "produce s.a hello -u reader -p secret-2", ExitDenied, "send_messages")
	wantExit(t, environ, "consume s.a -u writer -p secret-1", ExitDenied, "poll_messages")
}
