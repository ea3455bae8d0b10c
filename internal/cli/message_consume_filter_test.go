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
	wantExit(t, environ, consume+"--field n=1", ExitError, "offset 4 of partition 0, n=1 reads JSON that is malformed", "failed on them: 1")
	for _, filter := range []string{"--field n=1", "--field n!=1", "--field n>0", "--filter value.n==1"} {
		wantExit(t, environ, consume+"--group none "+filter, ExitError, "stopped before offset 4 of partition 0 of s.a", "galgo group seek")
	}
	wantKeys("--group none", "e")
}

func TestAFilterDoesNotCommitPastAValueThatCannotBeDecoded(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	schema := " --schema-file " + fileWithText(t, "n.avsc", `{"type":"record","name":"r","fields":[{"name":"n","type":"string"}]}`)
	must(t, environ, "topic create s.a")
	must(t, environ, `produce s.a {"n":"one"} --key a`+schema)
	must(t, environ, "produce s.a \x7f --key b")
	must(t, environ, `produce s.a {"n":"one"} --key c`+schema)
	const consume = "consume s.a --to end --format %k --group "
	for group, filter := range map[string]string{"field": "--field n=one", "grep": "--grep one", "filter": `--filter value.n=="one"`} {
		wantExit(t, environ, consume+group+" "+filter+schema, ExitError, "stopped before offset 1")
		rest := must(t, environ, consume+group).stdout
		if rest != "bc" {
			t.Errorf("after %s the group gets %q, want bc", filter, rest)
		}
	}
	// These flags need no value, so they can judge the message.
	for group, filter := range map[string]string{"key": "--key a", "header": "--header h=1"} {
		wantExit(t, environ, consume+group+" "+filter+schema, ExitError, "could not be decoded: 1")
		rest := must(t, environ, consume+group).stdout
		if rest != "" {
			t.Errorf("after %s the group gets %q, want nothing", filter, rest)
		}
	}
}
