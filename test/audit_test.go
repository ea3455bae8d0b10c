//go:build linux

package test

import (
	"fmt"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

func TestAuditRecordsSurviveACrashOfAllNodesAndTheLossOfOne(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3)
	f.start()
	for at := range f {
		f.eventually(at, fmt.Sprint("topic create s.t", at), "")
	}
	f.eventually(0, "produce s.t0 m", "")
	f.eventually(0, "group create s t0 g", "")
	f.eventually(0, "group seek s t0 g --to end", "")
	f.eventually(0, "group seek s t0 g --to start", "")
	for _, s := range f {
		s.kill()
	}
	f.start()
	f[0].kill()
	for at := range f {
		f.eventually(1, fmt.Sprint("audit --user iggy --topic s.t", at), "create topic")
	}
	if out, _ := f.run(2, "audit --group g"); strings.Count(out, "store offset") != 1 || strings.Count(out, "seek to start") != 1 || strings.Contains(out, "missing") {
		t.Errorf("want two seeks, and nothing missing:\n%s", out)
	}
}
