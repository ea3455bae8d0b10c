package cli

import (
	"bytes"
	"math"
	"runtime"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/message/record"
)

func runtimeVersion() string { return runtime.Version() }

func TestParseHeader(t *testing.T) {
	stored := func(s string) ([]byte, error) {
		headers, err := parseHeaders([]string{s})
		if err != nil {
			return nil, err
		}
		m, _, err := record.Encode(nil, &galgo.Record{Headers: headers})
		return m.UserHeaders, err
	}
	k := galgo.StringValue("k")
	for s, want := range map[string]galgo.Value{
		"k:string:a:b": galgo.StringValue("a:b"), "k:int8:-1": galgo.Int8Value(-1), "k:uint64:007": galgo.Uint64Value(7),
		"k:bool:T": galgo.BoolValue(true), "k:float64:1.5": galgo.Float64Value(1.5), "k:raw:x": galgo.RawValue([]byte("x")),
		"k:float64:NaN": galgo.Float64Value(math.NaN()), "k:float32:+Inf": galgo.Float32Value(float32(math.Inf(1))), "k:string:\xff": galgo.RawValue([]byte{0xff}),
		"k=b": galgo.StringValue("b"), "k=http://a:80/?b=c": galgo.StringValue("http://a:80/?b=c"), "k:string:a=b": galgo.StringValue("a=b"), "k:uint8=1": galgo.Uint8Value(1),
	} {
		got, err := stored(s)
		if err != nil || !bytes.Equal(got, fields(k, want)) {
			t.Errorf("%s is %x, %v, want %v", s, got, err, want)
		}
	}
	for _, s := range []string{"", "k", "=v", "k:string", ":string:x", "k:int8:300", "k:nothing:1", "k:uint8:-1"} {
		got, err := stored(s)
		if err == nil {
			t.Errorf("%q is %x, want an error", s, got)
		}
	}
}

func TestDurations(t *testing.T) {
	for µs, want := range map[uint64]string{0: "0s", 1_500_000: "1.5s", galgo.Never: "never", 1 << 60: "1152921504606846976µs"} {
		if got := human.PlainDuration(µs); got != want {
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

// --version and -V work like the command.
func TestVersionFlag(t *testing.T) {
	for _, args := range [][]string{{"galgo", "--version"}, {"galgo", "-V"}, {"galgo", "version"}} {
		var out, talk strings.Builder
		status := Run(t.Context(), Program{Args: args, Stdout: &out, Stderr: &talk})
		if status != 0 || !strings.Contains(out.String(), Version) {
			t.Errorf("%q: status %d, printed %q %q", args, status, out.String(), talk.String())
		}
	}
}
