package cli

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
)

// follower is a galgo tail that runs until stop.
type follower struct {
	t      *testing.T
	lines  *bufio.Scanner
	cancel context.CancelFunc
	status chan int
	errs   bytes.Buffer
}

func startTail(t *testing.T, environ []string, flags string) *follower {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	in, out := io.Pipe()
	t.Cleanup(func() { cancel(); in.Close() })
	f := &follower{t: t, lines: bufio.NewScanner(in), cancel: cancel, status: make(chan int, 1)}
	go func() {
		f.status <- Run(ctx, Program{Args: append([]string{"galgo", "tail", "orders", "events"}, strings.Fields(flags)...), Environ: environ, Stdin: strings.NewReader(""), Stdout: out, Stderr: &f.errs})
		out.Close()
	}()
	return f
}

// want reads lines, each of which has the text that is wanted.
func (f *follower) want(texts ...string) {
	f.t.Helper()
	for _, text := range texts {
		if !f.lines.Scan() {
			f.t.Fatalf("the output ends before %q: exit %d: %s", text, <-f.status, f.errs.String())
		}
		if !strings.Contains(f.lines.Text(), text) {
			f.t.Fatalf("line %q, want one with %q", f.lines.Text(), text)
		}
	}
}

func (f *follower) stop() {
	f.t.Helper()
	f.cancel()
	for f.lines.Scan() {
		f.t.Errorf("line %q is too many", f.lines.Text())
	}
	if status := <-f.status; status != 0 || f.errs.Len() > 0 {
		f.t.Errorf("interrupted: exit %d, %s, want 0 and nothing", status, f.errs.String())
	}
}

func TestTail(t *testing.T) {
	t.Parallel()
	environ := live(t, 3)
	for i, message := range []string{"m0", "m1", "m2", "m3", "m4"} {
		must(t, environ, "message send orders events -p "+string(rune('0'+i%3))+" "+message)
	}
	since := startTail(t, environ, "--since 1h")
	since.want("0/0  m0", "1/0  m1", "2/0  m2", "0/1  m3", "1/1  m4")
	last := startTail(t, environ, "-n 2 -o json")
	last.want(`{"partition_id":0,"offset":1,`, `"payload":{"text":"m4"}`)
	match := startTail(t, environ, "-n 9 --grep 3")
	match.want("m3")
	must(t, environ, "message send orders events -p 2 m5")
	must(t, environ, "message send orders events -p 0 m33")
	since.want("m5", "m33")
	last.want("m5", "m33")
	match.want("m33")
	must(t, environ, "partition create orders events 1")
	must(t, environ, "message send orders events -p 3 m6")
	since.want("3/0  m6")
	last.want("m6")
	since.stop()
	last.stop()
	match.stop()
	if r := must(t, environ, "group lag orders events workers -o json"); strings.Count(r.stdout, `"lag":0`) != 0 {
		t.Errorf("tail has read messages for the group: %s", r.stdout)
	}
}

// What a tail without flags prints was sent after it began, and so after one of its lines.
func TestTailBeginsWithNewMessages(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "message send orders events old")
	f := startTail(t, environ, "")
	sent, stop := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(sent)
		for {
			select {
			case <-stop:
				return
			default:
				run(strings.Fields("message send orders events new"), environ, "")
			}
		}
	}()
	f.want("new")
	close(stop)
	<-sent
	f.cancel()
	for f.lines.Scan() {
	}
	<-f.status
}

func TestTailAfterAPurge(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "message send orders events a b c")
	f := startTail(t, environ, "-n 1")
	f.want("0/2  c")
	must(t, environ, "topic purge orders events")
	must(t, environ, "message send orders events d")
	f.want("0/0  d")
	f.stop()
}

func TestTailRefuses(t *testing.T) {
	_, environ := start(t)
	for _, flags := range []string{"--since nonsense", "--since 1h -n 3", "-n 100001", "-n -1"} {
		if r := run(append([]string{"tail", "orders", "events"}, strings.Fields(flags)...), environ, ""); r.status != int(ExitUsage) {
			t.Errorf("tail %s: exit %d, want %d: %s", flags, r.status, ExitUsage, r.stderr)
		}
	}
}
