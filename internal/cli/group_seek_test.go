package cli

import (
	"context"
	"os"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
)

// nextOf returns the first payload that a group gets of partition 0, without taking it.
func nextOf(t *testing.T, environ []string) string {
	t.Helper()
	dir := t.TempDir() + "/f"
	must(t, environ, "message poll orders events 0 -g workers --output-file "+dir)
	return readFile(t, dir)
}

func TestGroupSeek(t *testing.T) {
	t.Parallel()
	environ := live(t, 3)
	must(t, environ, "message send orders events -p 0 a b c d e")
	must(t, environ, "message send orders events -p 1 x")
	cases := []struct{ to, next, zero, one string }{
		{"--end", "", `"from_offset":0,"to_offset":5,"messages_again":0,"messages_passed_over":5`, `"from_offset":0,"to_offset":1,`},
		{"--first", "a", `"from_offset":5,"to_offset":0,"messages_again":5,"messages_passed_over":0`, `"from_offset":1,"to_offset":0,`},
		{"--offset 3", "d", `"from_offset":0,"to_offset":3,`, `"from_offset":0,"to_offset":1,`},
		{"--by -2", "b", `"from_offset":3,"to_offset":1,`, `"from_offset":1,"to_offset":0,`},
		{"--by 1 --partition 0", "c", `"from_offset":1,"to_offset":2,`, ""},
		{"--by -99", "a", `"from_offset":2,"to_offset":0,`, `"from_offset":0,"to_offset":0,`},
		{"--by 99", "", `"from_offset":0,"to_offset":5,`, `"from_offset":0,"to_offset":1,`},
		{"--timestamp 1h", "a", `"from_offset":5,"to_offset":0,`, `"from_offset":1,"to_offset":0,`},
		{"--timestamp 2100-01-01", "", `"from_offset":0,"to_offset":5,`, `"from_offset":0,"to_offset":1,`},
		{"--to start", "a", `"to_offset":0,`, ""},
		{"--to 3", "d", `"to_offset":3,`, ""},
		{"--to -2", "b", `"to_offset":1,`, ""},
		{"--to +1", "c", `"to_offset":2,`, ""},
		{"--to yesterday", "a", `"from_offset":2,"to_offset":0,`, ""},
		{"--to +1,000", "", `"to_offset":5,`, ""},
		{"--to -1h", "a", `"from_offset":5,"to_offset":0,`, ""},
		{"--to end", "", `"to_offset":5,`, ""},
	}
	for _, tc := range cases {
		line := "group seek orders events workers -o json " + tc.to
		before := nextOf(t, environ)
		preview := must(t, environ, line+" --dry-run")
		if got := nextOf(t, environ); got != before {
			t.Fatalf("%s --dry-run: the group goes on at %q, want %q as before", tc.to, got, before)
		}
		r := must(t, environ, line)
		if r.stdout != preview.stdout || !strings.Contains(r.stdout, tc.zero) || !strings.Contains(r.stdout, tc.one) {
			t.Errorf("%s: %s, want %s and %s, as in the preview %s", tc.to, r.stdout, tc.zero, tc.one, preview.stdout)
		}
		if got := nextOf(t, environ); got != tc.next {
			t.Errorf("%s: the group goes on at %q, want %q", tc.to, got, tc.next)
		}
	}
	if r := must(t, environ, "group seek orders events workers --by -2"); !strings.Contains(r.stdout, "2 come again") {
		t.Errorf("the table is %s, want 2 messages that come again", r.stdout)
	}
}

func TestGroupSeekRefuses(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	cases := map[string]Exit{
		"group seek orders events workers":                         ExitUsage,
		"group seek orders events workers --first --end":           ExitUsage,
		"group seek orders events workers --by many":               ExitUsage,
		"group seek orders events workers --first --partition x":   ExitUsage,
		"group seek orders events workers --first --partition 7":   ExitNotFound,
		"group seek orders events nobody --first":                  ExitNotFound,
		"group seek orders events nobody --first --dry-run":        ExitNotFound,
		"group seek orders nothing workers --first":                ExitNotFound,
		"offset set -k consumer-group nobody orders events 0 0":    ExitNotFound,
		"offset delete -k consumer-group workers orders events 0 ": ExitNotFound,
	}
	for line, want := range cases {
		if r := run(strings.Fields(line), environ, ""); r.status != int(want) {
			t.Errorf("galgo %s: exit %d, want %d: %s", line, r.status, want, r.stderr)
		}
	}
}

func TestOffsetsOfAGroupAreWrittenWithoutMembersOnly(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "message send orders events -p 0 a b c")
	must(t, environ, "offset set -k consumer-group workers orders events 0 0")
	if got := nextOf(t, environ); got != "b" {
		t.Errorf("with offset 0 stored the group goes on at %q, want b", got)
	}
	c, err := client.Dial(context.Background(), strings.TrimPrefix(environ[0], "GALGO_ADDRESS="), client.WithPassword("iggy", "iggy"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.JoinConsumerGroup(context.Background(), galgo.NamedID("orders"), galgo.NamedID("events"), galgo.NamedID("workers")); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"group seek orders events workers --end", "offset set -k consumer-group workers orders events 0 2", "offset delete -k consumer-group workers orders events 0"} {
		if r := run(strings.Fields(line), environ, ""); r.status != int(ExitError) || !strings.Contains(r.stderr, "group workers") || !strings.Contains(r.stderr, "stop them") {
			t.Errorf("galgo %s with a member: exit %d, %s, want the group and what to do", line, r.status, r.stderr)
		}
	}
	if err := c.LeaveConsumerGroup(context.Background(), galgo.NamedID("orders"), galgo.NamedID("events"), galgo.NamedID("workers")); err != nil {
		t.Fatal(err)
	}
	must(t, environ, "offset delete -k consumer-group workers orders events 0")
	if got := nextOf(t, environ); got != "a" {
		t.Errorf("without an offset the group goes on at %q, want a", got)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestGroupSeekWithTheGroupFirst(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "message send orders events a b c")
	for line, want := range map[string]string{"workers --to 1": "b", "workers orders events --to 2": "c"} {
		must(t, environ, "group seek "+line)
		if got := nextOf(t, environ); got != want {
			t.Errorf("%s: the group goes on at %q, want %q", line, got, want)
		}
	}
	wantExit(t, environ, "group seek nobody --to end", ExitNotFound, "nobody", "no such consumer group")
	wantExit(t, environ, "group seek workers --to soon", ExitUsage, "want start, end")
	wantExit(t, environ, "group seek workers --to end --first", ExitUsage, "exactly one")
	wantExit(t, environ, "group seek workers --to 1769860800", ExitUsage, "--offset 1769860800 or --timestamp")
	for _, line := range []string{"stream create workers", "topic create workers orders 1", "group create workers orders events", "group create workers orders workers"} {
		must(t, environ, line)
	}
	wantExit(t, environ, "group seek workers --to end", ExitUsage, "in orders.events and in workers.orders")
	wantOutput(t, environ, "group seek workers --all-topics --to end --dry-run", "orders.events 0", "workers.orders 0")
	wantExit(t, environ, "group seek workers orders events --to end", ExitUsage, "write name:STREAM")
	must(t, environ, "group seek name:workers orders events --to end")
}
