//go:build linux

package test

import (
	"fmt"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

// galgo dev limits its heap as a server does, and its nodes divide the memory of their process.
func TestDevInLittleMemory(t *testing.T) {
	testenv.Long(t)
	for _, nodes := range []int{1, 3} {
		cmd := devProcess(t, fmt.Sprint("--nodes=", nodes), "--", "sh", "-c", `curl -s -u iggy:iggy "$GALGO_HTTP_URL/metrics"`)
		join := fmt.Sprintf(`echo $$ > '%s/cgroup.procs' && exec "$@"`, newMemoryGroup(t, nodes*256<<20))
		cmd.Path, cmd.Args, cmd.Stderr = "/bin/sh", append([]string{"sh", "-c", join, "sh"}, cmd.Args...), t.Output()
		out, err := cmd.Output()
		check(t, err)
		for metric, mebibytes := range map[string]int{"go_gc_gomemlimit_bytes": nodes * 224, "galgo_memory_budget_limit_bytes": 48} {
			_, rest, _ := strings.Cut(string(out), "\n"+metric+" ")
			got, _, _ := strings.Cut(rest, "\n")
			if got != fmt.Sprint(float64(mebibytes<<20)) {
				t.Errorf("%d nodes: %s is %q, want %d MiB", nodes, metric, got, mebibytes)
			}
		}
	}
}
