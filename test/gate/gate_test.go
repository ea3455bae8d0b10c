//go:build linux

package gate

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const stubParts = `
mkdir .ci; cp "$REAL/.ci/run" .ci; echo 'print/TOOLCHAIN:' >Makefile
echo 'prepare_machine() { :; }' >.ci/machine.sh
cat >.ci/parts.sh <<'END'
gate_parts=(cheap short) all_parts=(cheap dear/1 dear/2 dearest)
act() { echo "ran $1"; eval "${DURING:-}"; [ "${FAILS:-}" != $1 ]; echo "a later command"; }
part_cheap() { act cheap; }
part_short() { act short; }
part_dear() { act "dear/$1"; }
part_dearest() { act dearest; }
END
`

// stubMachine has the real machine.sh. Its installers only say what they were asked for, and then have the programs.
const stubMachine = `
cp "$REAL/.ci/machine.sh" "$REAL/.ci/skips.txt" .ci
cat >>.ci/parts.sh <<'END'
declare -A needs=([cheap]='shellcheck actionlint' [short]='jq network' [dear]='jq kcat helm network')
END
cat >>.ci/machine.sh <<'END'
has() { [[ " go apt-get micromamba ${HAS:-} " == *" $1 "* ]]; }
is_root() { [ -z "${GUEST:-}" ]; }
allows_network() { is_root; }
go() { :; }
apt-get() { if [ $1 = install ]; then HAS+=" ${*:5}"; printf 'ran apt:%s\n' "${@:5}" >&3; fi; }
micromamba() { mkdir -p "$5"; echo "ran conda:${5##*/}"; }
HAS+=" shellcheck actionlint helm"
END
`

// stubMake has the real parts, and prints how they call make.
const stubMake = `
cd "$REAL"; source .ci/parts.sh; seed=1 cache=cache
make() { if [ "$1" = -s ]; then command make "$@"; else echo "make $*"; fi; }
`

func shell(t *testing.T) func(line string) (string, error) {
	for _, program := range []string{"bash", "make"} {
		_, err := exec.LookPath(program)
		if err != nil {
			t.Skip(err)
		}
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir, cache := t.TempDir(), t.TempDir()
	return func(line string) (string, error) {
		cmd := exec.Command("bash", "-ec", line)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "XDG_CACHE_HOME=" + cache, "REAL=" + root}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
}

// A step is a line for the shell, and what it runs, with FAIL at the end if it fails.
type step struct{ line, want string }

func play(t *testing.T, steps []step) {
	sh, ran := shell(t), regexp.MustCompile(`(?m)^ran (\S+)`)
	for _, s := range steps {
		out, err := sh(s.line)
		var got []string
		for _, found := range ran.FindAllStringSubmatch(out, -1) {
			got = append(got, found[1])
		}
		if err != nil {
			got = append(got, "FAIL")
		}
		if strings.Join(got, " ") != s.want {
			t.Fatalf("%s: got %q, want %q\n%s", s.line, got, s.want, out)
		}
	}
}

func TestWhichPartsRun(t *testing.T) {
	play(t, []step{
		{stubParts, ""},
		{".ci/run; .ci/run", "cheap short cheap short"},
		{"FAILS=cheap .ci/run", "cheap FAIL"},
		{".ci/run short", "short"},
		{`GOFLAGS=-short TESTS=x DURING='[[ $GOFLAGS != *short* && -z ${TESTS:-} ]]' .ci/run cheap`, "cheap"},
		{`DURING='[ $TEST_SEED = 1 ]' .ci/run cheap`, "cheap"},

		{"FAILS=dear/2 .ci/run --all --resume", "cheap dear/1 dear/2 FAIL"},
		{".ci/run", "cheap short"},
		{".ci/run --all --resume dear", "dear/2"},
		{".ci/run --all --resume", "dearest"},
		{".ci/run --all --resume >out; cat out; grep -x 'All 4 parts have passed.' out", ""},
		{"FAILS=dear/1 .ci/run --all dear/1 || .ci/run --all --resume", "dear/1 dear/1"},
		{`DURING='kill $$' .ci/run --all cheap || .ci/run --all --resume`, "cheap cheap"},
		{".ci/run --all dear/2 dear", "dear/2 dear/1"},
		{`DURING='[ $TEST_SEED -gt 1 ]' .ci/run --all`, "cheap dear/1 dear/2 dearest"},
		{`DURING='[ $TEST_SEED = 7 ]' .ci/run --all --seed 7 dear`, "dear/1 dear/2"},
		{`DURING='[ $TEST_SEED = 7 ]' .ci/run --all cheap`, "cheap"},
		{`DURING='[ $TEST_SEED = 7 ]' .ci/run --all --resume`, "dearest"},
		{".ci/run --all --resume --seed=8 cheap >out; cat out; grep -x 'Left .*: dear/1 dear/2 dearest' out", "cheap"},

		{".ci/run dearest", "FAIL"},
		{".ci/run --all dea", "FAIL"},
		{".ci/run --all dear/3", "FAIL"},
		{".ci/run --all ''", "FAIL"},
		{".ci/run --all --seed", "FAIL"},
		{".ci/run --resume", "FAIL"},
		{"rm -r bin; touch bin; .ci/run --all", "FAIL"},
	})
}

func TestWhatIsInstalled(t *testing.T) {
	play(t, []step{
		{stubParts + stubMachine, ""},
		{".ci/run --all dearest", "dearest"},
		{".ci/run cheap; .ci/run cheap", "conda:linters-1 cheap cheap"},
		{`DURING='[ $TEST_NETWORK = required ] && ! grep namespaces $TEST_SKIPS' .ci/run short`, "apt:jq short"},
		{"HAS=jq .ci/run --all dear/1", "apt:kcat conda:helm-4 dear/1"},
		{"GUEST=yes .ci/run short", "FAIL"},
		{`GUEST=yes HAS=jq DURING='grep namespaces $TEST_SKIPS' .ci/run short`, "short"},
		{"GUEST=yes HAS='jq kcat' .ci/run --all dear/1", "FAIL"},
	})
}

// A misspelt argument would match no case of its function, and the part would pass.
func TestEachPartDoesSomething(t *testing.T) {
	out, err := shell(t)(stubMake + `
		go() { echo galgo/test; }; npm() { :; }; shellcheck() { :; }; actionlint() { :; }; bin/galgo() { :; }
		for part in "${gate_parts[@]}" "${all_parts[@]}"; do
			[[ $("part_${part%%/*}" "${part#*/}") == *make* ]] || { echo "$part calls no target"; exit 1; }
		done
		for name in "${!needs[@]}"; do type "part_$name" >/dev/null; done`)
	if err != nil {
		t.Errorf("%v; correct .ci/parts.sh\n%s", err, out)
	}
}
