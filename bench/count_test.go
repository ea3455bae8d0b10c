package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestCheckFailsFromATenthMore(t *testing.T) {
	key := recordKey{"amd64-avx2", "fleet-small"}
	recorded := record{key: 1000, {"arm64", "fleet-small"}: 10}
	for instructions, wantsNote := range map[int64]bool{1099: false, 901: false, 900: true} {
		var out strings.Builder
		must(t, recorded.check(record{key: instructions}, "f", &out))
		if strings.Contains(out.String(), "-record f") != wantsNote {
			t.Errorf("for %d it printed %q", instructions, &out)
		}
	}
	wantError(t, recorded.check(record{key: 1100}, "f", io.Discard), "fleet-small has 1100 instructions, +10.0 % against the recorded 1000")
}

func TestCheckNeedsARecordOfItsPlatformAndRows(t *testing.T) {
	o := options{checkFile: filepath.Join(t.TempDir(), "counts.txt")}
	_, err := o.openRecord("arm64", []row{{name: "a"}})
	wantError(t, err, "no count of a on arm64")
	must(t, record{{"amd64", "a"}: 7, {"arm64", "b"}: 8}.write(o.checkFile))
	_, err = o.openRecord("arm64", []row{{name: "b"}, {name: "a"}})
	wantError(t, err, "no count of a on arm64")
	recorded, err := o.openRecord("amd64", []row{{name: "a"}})
	if err != nil || len(recorded) != 2 || recorded[recordKey{"amd64", "a"}] != 7 {
		t.Errorf("got %v, %v; want what was written", recorded, err)
	}
}

func TestRecordRefusesBadLines(t *testing.T) {
	for _, line := range []string{"amd64 b", "amd64 b 0", "amd64 b 1,000", "amd64 b 1 2", "amd64 a 2"} {
		_, err := parseRecord("amd64 a 1\n" + line)
		wantError(t, err, "line 2")
	}
}

// The gate of a release would otherwise be the first to notice a new or a renamed row.
func TestEachCountedRowIsRecorded(t *testing.T) {
	counted, err := countable(rows, "")
	must(t, err)
	_, err = (&options{checkFile: "counts.txt"}).openRecord("amd64-avx2", counted)
	must(t, err)
}

func TestCountable(t *testing.T) {
	chosen, err := choose("commits,latency")
	must(t, err)
	_, err = countable(chosen, "commits,latency")
	wantError(t, err, "latency cannot be counted")
	kept, err := countable(chosen, "commits")
	if err != nil || len(kept) != 1 {
		t.Errorf("%d rows, %v; want only that of 100 groups", len(kept), err)
	}
}

func TestOnlyCountedRequestsAreResent(t *testing.T) {
	for _, c := range []struct {
		counting    bool
		first, want error
	}{{true, kerr.NotLeaderForPartition, nil}, {true, kerr.CorruptMessage, kerr.CorruptMessage}, {false, kerr.NotLeaderForPartition, kerr.NotLeaderForPartition}} {
		nodes := &cluster{options: &options{count: c.counting}}
		err := nodes.resend(t.Context(), c.first, func() error { return nil })
		if err != c.want {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestPlatformOf(t *testing.T) {
	for features, want := range map[string]string{"amd64-sse3-avx-avx2-bmi": "amd64-avx2", "amd64-avx-avx2-bmi-fma": "amd64-avx2", "amd64-sse3-avx": "amd64"} {
		got := platformOf("amd64", "--7-- Arch and hwcaps: AMD64, LittleEndian, "+features+"\n")
		if got != want {
			t.Errorf("%s: got %s, want %s", features, got, want)
		}
	}
}

func TestCountNamesMissingValgrind(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	b := &bench{options: options{galgo: os.Args[0]}}
	wantError(t, b.countRows(t.Context(), nil, io.Discard), "install the package valgrind")
}
