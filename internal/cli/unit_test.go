package cli

import (
	"runtime"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/cli/escape"
)

func runtimeVersion() string { return runtime.Version() }

func TestParseHeader(t *testing.T) {
	for s, want := range map[string]galgo.Value{
		"k:string:a:b": galgo.StringValue("a:b"), "k:int8:-1": galgo.Int8Value(-1), "k:uint64:7": galgo.Uint64Value(7),
		"k:bool:true": galgo.BoolValue(true), "k:float64:1.5": galgo.Float64Value(1.5), "k:raw:x": galgo.RawValue([]byte("x")),
	} {
		if h, err := parseHeader(s); err != nil || h.Value.Kind != want.Kind || string(h.Value.Data) != string(want.Data) || h.Key.String() != "k" {
			t.Errorf("%s is %v, %v, want %v", s, h, err, want)
		}
	}
	for _, s := range []string{"", "k", "k:string", ":string:x", "k:int8:300", "k:nothing:1", "k:uint8:-1"} {
		if h, err := parseHeader(s); err == nil {
			t.Errorf("%q is %v, want an error", s, h)
		}
	}
}

func TestDurations(t *testing.T) {
	for µs, want := range map[uint64]string{0: "0s", 1_500_000: "1.5s", galgo.Never: "never", 1 << 60: "1152921504606846976µs"} {
		if got := durationOf(µs); got != want {
			t.Errorf("%d µs is %s, want %s", µs, got, want)
		}
	}
}

func FuzzPrintable(f *testing.F) {
	f.Add("a\x1b[31m\n\xff")
	f.Fuzz(func(t *testing.T, s string) {
		for _, r := range escape.Text(s) {
			if r < ' ' || r == 0x7f || r == 0x9b {
				t.Fatalf("%q prints as %q", s, escape.Text(s))
			}
		}
	})
}

// --version and -V work like the command, also if galgo is called iggy-server.
func TestVersionFlag(t *testing.T) {
	for _, args := range [][]string{{"galgo", "--version"}, {"galgo", "-V"}, {"iggy-server", "--version"}, {"galgo", "version"}} {
		var out, talk strings.Builder
		status := Run(t.Context(), Program{Args: args, Stdout: &out, Stderr: &talk})
		if status != 0 || !strings.Contains(out.String(), Version) {
			t.Errorf("%q: status %d, printed %q %q", args, status, out.String(), talk.String())
		}
	}
}
