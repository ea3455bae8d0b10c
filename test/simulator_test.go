//go:build linux

package test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func TestSimulatorCommand(t *testing.T) {
	t.Parallel()
	sim := func(wantExit int, args string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), binary, strings.Fields("sim --steps 3000 "+args)...)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != wantExit {
			t.Fatalf("galgo sim %s: %v, want exit status %d\n%s", args, err, wantExit, out)
		}
		return string(out)
	}
	hashOf := func(seed string) string {
		return regexp.MustCompile(`trace hash \w+`).FindString(sim(0, "--seed "+seed))
	}
	if first, again, other := hashOf("7"), hashOf("7"), hashOf("8"); first != again || first == other {
		t.Errorf("seed 7 has %q and %q, and seed 8 %q", first, again, other)
	}
	summary := sim(0, "--seeds 1..3 --replicas 1 --faults queues,crash")
	for _, want := range []string{"3 seeds, 0 failed", "level 7: 3,", "one node: 3,", "queues: 3, mirrors: 0,"} {
		if !strings.Contains(summary, want) {
			t.Errorf("three seeds do not print %q:\n%s", want, summary)
		}
	}
	if out := sim(2, "--faults flood"); !strings.Contains(out, `unknown fault "flood"`) {
		t.Errorf("a wrong fault prints:\n%s", out)
	}
}
