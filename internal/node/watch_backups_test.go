package node

import (
	"log/slog"
	"strings"
	"testing"
)

func TestPausedRetentionIsLoggedWhileTheDiskFills(t *testing.T) {
	for _, c := range []struct {
		topics      int
		free, total uint64
		warns       bool
	}{{1, 199, 1000, true}, {1, 200, 1000, false}, {0, 1, 1000, false}, {1, 0, 0, false}} {
		var out strings.Builder
		warnOfPausedRetention(slog.New(slog.NewTextHandler(&out, nil)), c.topics, c.free, c.total)
		if strings.Contains(out.String(), "galgo restore resume-retention") != c.warns {
			t.Errorf("%+v: logged %q", c, out.String())
		}
	}
}
