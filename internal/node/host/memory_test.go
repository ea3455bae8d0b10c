package host

import (
	"fmt"
	"testing"
	"testing/fstest"
)

func TestMemoryOfAContainer(t *testing.T) {
	const v2, v1 = "30 24 0:26 / /cg rw - cgroup2 cgroup2 rw\n", "40 36 0:36 / /cg rw - cgroup cgroup rw,memory\n"
	for name, tc := range map[string]struct {
		files map[string]string
		want  string
	}{
		"no limit": {map[string]string{"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": v2, "cg/memory.max": "max\n", "cg/memory.current": "7\n"}, "8192 4096"},
		"version 2": {map[string]string{"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": v2, "cg/memory.max": "1000\n", "cg/memory.current": "990\n",
			"cg/memory.stat": "anon 960\ninactive_file 20\nactive_file 10\n"}, "1000 40"},
		"version 1": {map[string]string{"proc/self/cgroup": "4:memory:/\n", "proc/self/mountinfo": v1, "cg/memory.limit_in_bytes": "1000\n",
			"cg/memory.usage_in_bytes": "990\n", "cg/memory.stat": "inactive_file 1\ntotal_inactive_file 20\ntotal_active_file 10\n"}, "1000 40"},
		"version 1, with a limit above the container": {map[string]string{"proc/self/cgroup": "4:memory:/\n", "proc/self/mountinfo": v1,
			"cg/memory.limit_in_bytes": "9223372036854771712\n", "cg/memory.usage_in_bytes": "990\n", "cg/memory.stat": "hierarchical_memory_limit 1000\n"}, "1000 10"},
		"the pod is fuller": {map[string]string{"proc/self/cgroup": "0::/a\n", "proc/self/mountinfo": v2, "cg/a/memory.max": "1000\n", "cg/a/memory.current": "100\n",
			"cg/memory.max": "2000\n", "cg/memory.current": "2001\n"}, "2000 0"},
		"the machine is fuller": {map[string]string{"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": v2, "cg/memory.max": "8000\n", "cg/memory.current": "1\n"}, "8192 4096"},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal: 8 kB\nMemAvailable: 4 kB\n")}}
		for file, text := range tc.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := fmt.Sprint(scarcestMemory(root)); got != tc.want {
			t.Errorf("%s: total and available are %s, want %s", name, got, tc.want)
		}
	}
}

func TestTheDataLimitCounts(t *testing.T) {
	for soft, want := range map[string]int64{"536870912": 336 << 20, "unlimited": 0} {
		root := fstest.MapFS{"proc/self/limits": {Data: []byte("Max file size   1   1   bytes\nMax data size             " + soft + "            unlimited            bytes\n")}}
		if got := AllowedMemory(root); got != want {
			t.Errorf("%s: got %d, want %d", soft, got, want)
		}
	}
}
