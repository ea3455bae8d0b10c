//go:build linux

package gate

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

const setup = `
mkdir .ci src; cp "$REAL/.ci/run" "$REAL/.ci/inputs.sh" .ci
echo 'lacking=(${LACKS:-}); prepare_machine() { :; }' >.ci/machine.sh
cat >.ci/checks.sh <<'END'
gate_checks=(cheap dear) all_checks=(cheap dear rare) common_inputs=Makefile
declare -A inputs=([dear]='src
	*.txt')
act() { echo "ran $1"; eval "${DURING:-}"; [ "${FAILS:-}" != $1 ]; echo "a later command"; }
check_cheap() { act cheap; }
check_dear() { act dear; }
sampled=(dear)
check_sample() { act "sample_$key"; }
check_rare() { act rare; }
END
echo 'toolchain:' >Makefile; echo 1 >src/a; echo '*.tmp' >.gitignore
git init -q; git add .; git -c user.name=test -c user.email=test commit -qm first
`

func shell(t *testing.T) func(line string) (string, error) {
	for _, program := range []string{"bash", "git", "make"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir, home := t.TempDir(), t.TempDir()
	return func(line string) (string, error) {
		cmd := exec.Command("bash", "-ec", line)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "REAL=" + root}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
}

func TestWhichChecksRun(t *testing.T) {
	testenv.Long(t)
	sh := shell(t)
	for _, c := range []struct{ line, want string }{
		{setup, ""},
		{".ci/run --since HEAD", "cheap"},
		{"FAILS=cheap .ci/run", "cheap FAIL"},
		{"FAILS=dear .ci/run", "cheap dear FAIL"},
		{"LACKS=network .ci/run; .ci/run --since HEAD", "cheap dear cheap dear"},
		{".ci/run --since HEAD", "cheap"},
		{"LACKS=network .ci/run", "cheap dear"},
		{".ci/run", "cheap dear"},
		{"touch other src/x.tmp src/a; .ci/run", "cheap"},
		{`git clone -q . ~/clone; ~/clone/.ci/run`, "cheap"},
		{"FAILS=dear .ci/run dear", "dear FAIL"},
		{"~/clone/.ci/run --since HEAD; ~/clone/.ci/run; .ci/run", "cheap dear cheap dear cheap dear"},
		{"rm other; FAILS=dear .ci/run --all dear || ~/clone/.ci/run --all --resume dear; .ci/run --all --resume dear", "dear dear dear"},
		{`GOFLAGS=-short DURING='[[ $GOFLAGS != *short* ]]' .ci/run`, "cheap"},
		{"XDG_CACHE_HOME=$PWD/Makefile .ci/run", "FAIL"},
		{"echo 2 >src/a; .ci/run", "cheap dear"},
		{".ci/run --since=HEAD", "cheap dear"},
		{"touch 'new ä.txt'; .ci/run", "cheap dear"},
		{"rm src/a; .ci/run", "cheap dear"},
		{"echo >>Makefile; .ci/run", "cheap dear"},
		{"echo 3 >src/a; DURING='echo 4 >src/a' .ci/run dear; echo 3 >src/a; .ci/run", "dear cheap dear"},

		{"echo 5 >src/a; FAILS=rare .ci/run --all", "cheap dear rare FAIL"},
		{".ci/run", "cheap"},
		{".ci/run --all --resume", "rare"},
		{".ci/run --all", "cheap dear rare"},
		{"echo >>other; .ci/run --all dear; .ci/run --all --resume", "dear cheap rare"},
		{`DURING='[ $TEST_SEED = 1 ]' .ci/run`, "cheap"},
		{`DURING='[ $TEST_SEED -gt 1 ]' .ci/run --all rare`, "rare"},
		{`DURING='[ $TEST_SEED = 7 ]' .ci/run --all --seed 7 rare`, "rare"},
		{`DURING='[ $TEST_SEED = 7 ]' .ci/run --all --resume`, "cheap dear"},
		{".ci/run --all --resume --seed 8 rare", "rare"},
		{"FAILS=dear .ci/run --since HEAD dear || .ci/run", "dear cheap dear"},
		{"chmod +x src/a; .ci/run", "cheap dear"},
		{`DURING='kill $$' .ci/run dear || .ci/run`, "dear cheap"},
		{`echo 6 >src/a; DURING='[ "$(changed_own_inputs dear)" = src/a ]' .ci/run dear`, "dear"},
		{`echo >>Makefile; DURING='changed_own_inputs dear || echo ran whole' .ci/run dear`, "dear whole"},
		{".ci/run --key a; .ci/run --key b cheap; .ci/run --key=c sample", "cheap sample_a cheap sample_b sample_c"},
		{"FAILS=sample_a .ci/run --key a || .ci/run", "cheap sample_a cheap dear"},

		{".ci/run rare", "FAIL"},
		{".ci/run --all --key a", "FAIL"},
		{".ci/run --since nothing", "FAIL"},
		{".ci/run --all --seed", "FAIL"},
		{".ci/run --resume", "FAIL"},
		{"rm -rf .git; .ci/run; .ci/run", "cheap dear cheap dear"},
	} {
		out, err := sh(c.line)
		var got []string
		for _, ran := range regexp.MustCompile(`(?m)^ran (\w+)`).FindAllStringSubmatch(out, -1) {
			got = append(got, ran[1])
		}
		if err != nil {
			got = append(got, "FAIL")
		}
		if strings.Join(got, " ") != c.want {
			t.Fatalf("%s: got %q, want %q\n%s", c.line, got, c.want, out)
		}
	}
}

// After a directory has moved, a check would otherwise never run again for it.
func TestInputsExist(t *testing.T) {
	if out, err := shell(t)(`cd "$REAL"; source .ci/checks.sh; ls -d ${inputs[*]} $common_inputs >/dev/null`); err != nil {
		t.Errorf("%v; correct the inputs in .ci/checks.sh\n%s", err, out)
	}
}

func TestWhichAreasRunInFull(t *testing.T) {
	sh := shell(t)
	for changed, want := range map[string]string{
		"internal/broker/fetch/a.go internal/broker/testdata/b internal/vsr/c.go": "./internal/broker/... ./internal/protocol/kafka/integration ./internal/vsr/... ./internal/engine",
		"galgo.go client/galgotest/a.go test/gate/b.go internal/gone/c.go":        ". ./client/... ./test/gate/...",
		"": "all",
	} {
		out, err := sh(`cd "$REAL"; source .ci/checks.sh; all=false named=(); files='` + changed + `'
			changed_own_inputs() { [ -n "$files" ] && printf '%s\n' $files; }
			set -o pipefail; changed_areas long | with_guards || echo all`)
		if got := strings.Join(strings.Fields(out), " "); err != nil || got != want {
			t.Errorf("after a change of %q: %q, %v; want %q", changed, got, err, want)
		}
	}
}
