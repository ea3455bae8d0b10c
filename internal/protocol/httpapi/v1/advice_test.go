package v1

import (
	"bytes"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"galgo/internal/observe/logging"
)

func TestCorruptionIsAProblem(t *testing.T) {
	var o overview
	o.addWarning(logging.Warning{Level: slog.LevelWarn, Message: "cannot read messages for a poll"}, subject{})
	if len(o.Problems) != 1 || !strings.Contains(o.Problems[0].Next, "galgo verify") {
		t.Errorf("got %+v", o.Problems)
	}
}

func TestAdviceIsOnRecordsThatTheServerWrites(t *testing.T) {
	var sources []byte
	err := filepath.WalkDir("../../..", func(name string, _ fs.DirEntry, err error) error {
		// The advice itself would match every record.
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || filepath.Base(name) == "advice.go" {
			return err
		}
		text, err := os.ReadFile(name)
		sources = append(sources, text...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range advices {
		for _, begin := range a.prefixes {
			if !bytes.Contains(sources, []byte(`"`+begin)) {
				t.Errorf("no record begins with %q", begin)
			}
		}
	}
}
