package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

const sampleTests = `package sample
import ("os"; "testing"; "time")
func TestMain(m *testing.M) { if m.Run(); os.Getenv("LEAK") != "" { println("a leak"); os.Exit(3) } }
func TestWaitsItsTurn(t *testing.T) { t.Parallel() }
func TestPasses(t *testing.T) { t.Log("chatter") }
func TestFails(t *testing.T) { t.Error("got 1, want 2") }
func TestSkips(t *testing.T) { t.Run("part", func(t *testing.T) { t.Log("chatter"); t.Skip("no helm") }) }
func TestCrashes(t *testing.T) { go panic("boom"); time.Sleep(time.Hour) }
`

func TestVerdictsOfRealRuns(t *testing.T) {
	testenv.Long(t)
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod": "module sample\n", "sample_test.go": sampleTests, "broken/b_test.go": "package b\nvar _ = missing\n",
		"helm": "\nTestSkips/part: no helm$\r\n", "etcd": "no etcd\n\n", "invalid": "(",
	} {
		os.MkdirAll(filepath.Dir(name), 0o755)
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		args, skips, leak, leftOut string
		passes                     bool
		want                       []string
	}{
		{args: "-run Passes|Skips", passes: true, want: []string{"Skipped (no helm):\n  sample: TestSkips (in part)", "2 passed, 0 failed, 1 skipped"}},
		{args: "-run Passes", leftOut: "big", passes: true, want: []string{"big: the whole package", "1 passed, 0 failed, 1 skipped"}},
		{args: "-run Skips", skips: "helm", passes: true},
		{args: "-run Skips", skips: "etcd", want: []string{"TestSkips/part was skipped: no helm", "1 passed, 1 failed, 0 skipped"}},
		{args: "-run Passes", skips: "invalid"},
		{args: "-run Passes", skips: "absent"},
		{args: "-run Passes|Fails", want: []string{"got 1, want 2", "FAILED: sample TestFails", "1 passed, 1 failed"}},
		{args: "-run Turn|Crashes", want: []string{"panic: boom", "FAILED: sample TestCrashes", "0 passed, 1 failed"}},
		{args: "-run Passes", leak: "yes", want: []string{"a leak", "FAILED: sample\n"}},
		{args: "-run Nothing", want: []string{"0 passed, 0 failed"}},
		{args: "./broken", want: []string{"undefined: missing", "FAILED: sample/broken"}},
	} {
		t.Setenv("LEAK", c.leak)
		var out strings.Builder
		err := run(&out, c.skips, strings.Fields(c.leftOut), strings.Fields("go test -json -vet=off -count=1 "+c.args))
		ok := (err == nil) == c.passes && !strings.Contains(out.String(), "chatter")
		for _, text := range c.want {
			ok = ok && strings.Contains(out.String(), text)
		}
		if !ok {
			t.Errorf("%+v: %v\n%s", c, err, &out)
		}
	}
}
