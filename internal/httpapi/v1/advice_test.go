package v1

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"galgo/internal/telemetry"
)

func TestDamageIsAProblem(t *testing.T) {
	var o overview
	o.addWarning(&telemetry.Warning{Level: slog.LevelWarn, Message: "poll could not be read"})
	if len(o.Problems) != 1 || !strings.Contains(o.Problems[0].Next, "galgo verify") {
		t.Errorf("got %+v", o.Problems)
	}
}

func TestAdviceIsOnRecordsThatTheServerWrites(t *testing.T) {
	names, _ := filepath.Glob("../../*/*.go")
	var sources []byte
	for _, name := range names {
		if text, err := os.ReadFile(name); err == nil && !strings.HasSuffix(name, "_test.go") {
			sources = append(sources, text...)
		}
	}
	for _, a := range advices {
		for _, begin := range a.records {
			if !bytes.Contains(sources, []byte(`"`+begin)) {
				t.Errorf("no record begins with %q", begin)
			}
		}
	}
}
