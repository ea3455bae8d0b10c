package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"galgo/client/clienttest"
	"galgo/internal/cli/human"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// openTerminal returns both ends of a terminal: that of the person, and that of the program.
func openTerminal(t *testing.T) (person, program *os.File) {
	t.Helper()
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no terminals here: %v", err)
	}
	t.Cleanup(func() { person.Close() })
	if err := unix.IoctlSetPointerInt(int(person.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(person.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	program, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Close() })
	return person, program
}

// atTerminal runs a command on a terminal, and calls reply if it asks for confirmation. It returns
// the exit status and the output.
func atTerminal(t *testing.T, ctx context.Context, environ []string, line string, reply func(person io.Writer)) (int, string) {
	t.Helper()
	person, program := openTerminal(t)
	ended := make(chan int, 1)
	go func() {
		ended <- Run(ctx, Program{Args: append([]string{"galgo"}, strings.Fields(line)...), Environ: environ, Stdin: program, Stdout: io.Discard, Stderr: program})
		fmt.Fprint(program, "\x00") // the end of what is shown
	}()
	var shown bytes.Buffer
	for b := make([]byte, 1); ; {
		if _, err := person.Read(b); err != nil {
			t.Fatalf("galgo %s: %v after %q", line, err, shown.String())
		}
		if b[0] == 0 {
			return <-ended, shown.String()
		}
		shown.Write(b)
		if strings.HasSuffix(shown.String(), "[y/N] ") {
			reply(person)
		}
	}
}

func say(text string) func(io.Writer) {
	return func(person io.Writer) { fmt.Fprintln(person, text) }
}

func TestDeletingAsksAtATerminal(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{
		"stream create shop", "topic create shop invoices 5", "message send shop invoices -p 4 one two three",
		"group create shop invoices workers", "user create ann secret", "pat create ci",
	} {
		must(t, environ, line)
	}
	for _, tc := range []struct{ line, asks string }{
		{"partition delete shop invoices 3", "the last 3 of 5 partitions of topic shop.invoices, partitions 2 to 4: 3 messages, "},
		{"segment delete shop invoices 4 1", "up to 1 sealed segment, the oldest, of partition 4 of topic shop.invoices, which has 1 segment with 3 messages, "},
		{"group delete shop invoices workers", "consumer group workers of topic shop.invoices and its offsets"},
		{"user delete 1", "user ann with its access tokens"},
		{"pat delete ci", "the access tokens ci"},
		{"topic purge shop invoices", "all messages and offsets of topic shop.invoices: 5 partitions, 3 messages, "},
		{"stream purge shop", "all messages and offsets of stream shop: 1 topic, 3 messages, "},
		{"topic delete 0 0", "topic shop.invoices: 5 partitions, 3 messages, "},
		{"stream delete 0", "stream shop: 1 topic, 3 messages, "},
	} {
		for _, reply := range []string{"", "n", "delete"} {
			if status, shown := atTerminal(t, t.Context(), environ, tc.line, say(reply)); status != int(ExitError) || !strings.Contains(shown, "This deletes "+tc.asks) || !strings.Contains(shown, "nothing is deleted") {
				t.Errorf("galgo %s, answer %q: exit %d, %q, want %q and nothing deleted", tc.line, reply, status, shown, tc.asks)
			}
		}
	}
	if status, shown := atTerminal(t, t.Context(), environ, "partition delete shop invoices 3", say("y")); status != 0 || !strings.Contains(shown, "has 3 fewer partitions: partitions 2 to 4.") {
		t.Errorf("answer y: exit %d, %q", status, shown)
	}
	if status, shown := atTerminal(t, t.Context(), environ, "partition delete shop invoices 3", say("y")); status != int(ExitUsage) || !strings.Contains(shown, "topic invoices has 2 partitions") {
		t.Errorf("3 of 2 partitions: exit %d, %q", status, shown)
	}
	if status, shown := atTerminal(t, t.Context(), environ, "topic delete shop invoices --yes", say("n")); status != 0 || strings.Contains(shown, "[y/N]") {
		t.Errorf("--yes: exit %d, %q", status, shown)
	}
	must(t, environ, "stream delete shop")
}

// An interrupt ends the prompt, and nothing is deleted.
func TestInterruptedQuestion(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "stream create shop")
	ctx, interrupt := context.WithCancel(t.Context())
	if status, shown := atTerminal(t, ctx, environ, "stream delete shop", func(io.Writer) { interrupt() }); status != int(ExitInterrupted) {
		t.Errorf("exit %d, %q, want %d", status, shown, ExitInterrupted)
	}
	must(t, environ, "stream get shop")
}

func TestHumanReadableAmounts(t *testing.T) {
	for n, want := range map[uint64]string{0: "0 topics", 1: "1 topic", 999: "999 topics", 10_000: "10,000 topics", 1_234_567: "1,234,567 topics"} {
		if got := human.Count(n, "topic"); got != want {
			t.Errorf("%d: %s, want %s", n, got, want)
		}
	}
	for n, want := range map[uint64]string{0: "0 B", 999: "999 B", 1000: "1.0 kB", 999_960: "1.0 MB", 1_234_567: "1.2 MB", 1<<64 - 1: "18.4 EB"} {
		if got := human.Size(n); got != want {
			t.Errorf("%d: %s, want %s", n, got, want)
		}
	}
}

func TestLegacyShorthandIsExplainedOnATerminal(t *testing.T) {
	_, environ := start(t)
	for flag, details := range map[string]bool{"-p": true, "--partition-id": false} {
		status, shown := atTerminal(t, t.Context(), environ, "message send orders events hello "+flag+" 0", nil)
		if status != 0 || strings.Contains(shown, "--password") != details {
			t.Errorf("%s: exit %d, %q", flag, status, shown)
		}
	}
}

func TestTopicThatCannotBeCountedCanBeDeletedAtATerminal(t *testing.T) {
	t.Parallel()
	s, environ := start(t)
	topic := topicDetails()
	topic.AddMark(schema.MarkCatchingUp)
	s.Script(wire.CommandGetTopic, clienttest.OK(topic.Append(nil)))
	if status, shown := atTerminal(t, t.Context(), environ, "topic delete orders events", say("y")); status != 0 || !strings.Contains(shown, "cannot be counted") {
		t.Errorf("exit %d, %q", status, shown)
	}
}

func TestTrimSparesMessagesFromAfterAPurgeDuringItsPrompt(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.t")
	must(t, environ, "produce s.t a b")
	status, shown := atTerminal(t, t.Context(), environ, "topic trim s.t --offset 2", func(person io.Writer) {
		must(t, environ, "topic purge s.t")
		must(t, environ, "produce s.t c d e")
		say("y")(person)
	})
	if status != int(ExitError) || !strings.Contains(shown, "nothing is deleted") {
		t.Errorf("exit %d, %q", status, shown)
	}
	atTerminal(t, t.Context(), environ, "topic trim s.t --offset 1", say("y"))
	if left := must(t, environ, "consume s.t --to end").stdout; left != "d\ne\n" {
		t.Errorf("left: %q", left)
	}
}
