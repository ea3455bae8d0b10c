package cli

import (
	"errors"
	"strings"
	"testing"

	"galgo"
)

func TestKeysAreKept(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.must("topic create s keyed 1")
	x.must("message send s keyed --message-key zoe hello")
	x.write(x.must("topic export s keyed").stdout)
	x.must("topic import s to " + x.file)
	const poll = "message poll s to 0 --first --show-headers"
	if got := x.must(poll + " --output json").stdout; !strings.Contains(got, `"key":{"text":"zoe"}`) || strings.Contains(got, "headers") {
		t.Error(got)
	}
	if words, pipe := x.must(poll+" --output words").stdout, x.must(poll).stdout; !strings.Contains(words, "zoe") || strings.Contains(pipe, "zoe") {
		t.Errorf("at a terminal:\n%s\nin a pipe:\n%s", words, pipe)
	}
}

func TestTombstonesAreSentShownAndCopied(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.must("topic create s keyed 1 --compact")
	long := strings.Repeat("k", 150_000)
	x.must("message send s keyed --message-key zoe --tombstone")
	x.must("message send s keyed --message-key " + long + " --partition-id 0 --tombstone")
	x.write(`{"key":{"text":"ada"},"tombstone":true}` + "\n" + `{"key":{"text":"bob"},"payload":{"text":""}}`)
	x.must("topic create s typed 1")
	x.must("topic import s typed " + x.file)
	x.write(x.must("topic export s keyed").stdout)
	x.must("topic import s to " + x.file)
	for topic, keys := range map[string][]string{"to": {"zoe", long}, "typed": {"ada"}} {
		poll := "message poll s " + topic + " 0 --first -m 9"
		got := x.must(poll + " --output json").stdout
		for _, key := range keys {
			if !strings.Contains(got, `"key":{"text":"`+key+`"},"tombstone":true`) {
				t.Errorf("topic %s has no tombstone of %.10s: %.500s", topic, key, got)
			}
		}
		if words, pipe := x.must(poll+" --output words").stdout, x.must(poll).stdout; strings.Count(words, "(tombstone)") != len(keys) || strings.Contains(pipe, "tombstone") {
			t.Errorf("at a terminal:\n%.500s\nin a pipe:\n%.500s", words, pipe)
		}
	}
}

func TestTombstoneNeedsAKeyAndHasNoPayload(t *testing.T) {
	for line, want := range map[string]string{"--tombstone": "needs --message-key", "--tombstone --message-key k hello": "no payload"} {
		if r := run(strings.Fields("message send s t "+line), []string{"GALGO_HOME=" + t.TempDir()}, ""); r.status != 2 || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: status %d, %s", line, r.status, r.stderr)
		}
	}
}

func TestTailNamesTheKeyOfATombstoneAtATerminal(t *testing.T) {
	for output, want := range map[string]string{outputWords: "0/0  (tombstone of zoe)\n", outputTable: "0/0  \n"} {
		var b strings.Builder
		p := new(tailFlags).printer(t.Context(), &env{program: Program{Stdout: &b}, globals: globals{output: output}})
		err := errors.Join(p.print(t.Context(), &readMessage{Record: new(galgo.NewTombstone([]byte("zoe")))}), p.flush())
		if err != nil || !strings.HasSuffix(b.String(), want) {
			t.Errorf("%q, want %q: %v", b.String(), want, err)
		}
	}
}
