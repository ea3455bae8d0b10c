package cli

import "testing"

func TestConsumeSaysWhatItsFilterCouldNotCheck(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.a")
	mustRun(t, environ, "", "produce", "s.a", "-K", "/", `a/{"n":1}`, `b/{"n":2}`, `c/{"n":"x"}`, `d/{"n":4}`)
	const consume = "consume s.a --to end --format %k "
	wantKeys := func(flags, want string) {
		t.Helper()
		if got := must(t, environ, consume+flags).stdout; got != want {
			t.Errorf("%s prints %q, want %q", flags, got, want)
		}
	}
	wantKeys("--field n!=2", "acd")
	wantKeys("--key a --key d", "ad")
	wantKeys("--grep 1 --grep x", "ac")
	wantKeys("--filter value.n>1 --filter offset!=2", "bd")
	wantExit(t, environ, consume+"--filter n>1", ExitUsage, "write value.n")
	wantExit(t, environ, consume+"--filter value.n>1", ExitError, "at offset 2 of partition 0")
	wantExit(t, environ, consume+"--field m=1", ExitOK, "has the field m")

	wantExit(t, environ, consume+"--group typo --filter value.m==1", ExitOK, "has not committed")
	wantKeys("--group typo", "abcd")
	wantExit(t, environ, consume+"--group mixed --filter value.n>1", ExitError, "stopped before")
	wantKeys("--group mixed", "cd")
	wantExit(t, environ, consume+"--group first --filter value.n", ExitError, "stopped before")
	wantKeys("--group first", "abcd")
	wantKeys("--group none --header rare=1", "")
	wantKeys("--group none", "")

	mustRun(t, environ, "", "produce", "s.a", "-K", "/", `e/{"a":NaN,"n":1}`)
	wantExit(t, environ, consume+"--field n=1", ExitOK, "offset 4 of partition 0, n=1 reads JSON that is malformed", "failed on them: 1")
	wantExit(t, environ, consume+"--field n!=1 --group none", ExitError, "galgo group seek")
	wantExit(t, environ, consume+"--field n=1 --group none", ExitOK, "failed on them: 1")
	wantKeys("--group none", "")
}
