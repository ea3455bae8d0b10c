package runtimetune

import (
	"bytes"
	"log/slog"
	"math"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"

	"galgo/internal/config"
	"galgo/internal/node/host"
)

// machine returns a file system with these files, and a /proc/meminfo of 8 GiB.
func machine(files map[string]string) fstest.MapFS {
	root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:        8388608 kB\nMemFree:         1 kB\n")}}
	for name, text := range files {
		root[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return root
}

func TestAllowedMemory(t *testing.T) {
	const (
		v2 = "30 24 0:26 / /sys/fs/cgroup rw,nosuid - cgroup2 cgroup2 rw\n"
		v1 = "40 36 0:36 / /sys/fs/cgroup/memory rw shared:9 - cgroup cgroup rw,memory\n41 36 0:37 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n"
	)
	for _, tc := range []struct {
		name  string
		files map[string]string
		want  int64
	}{
		{"machine", nil, 8 << 30},
		{"no limit", map[string]string{"proc/self/cgroup": "0::/a\n", "proc/self/mountinfo": v2, "sys/fs/cgroup/a/memory.max": "max\n"}, 8 << 30},
		{"own group", map[string]string{"proc/self/cgroup": "0::/a/b\n", "proc/self/mountinfo": v2, "sys/fs/cgroup/a/b/memory.max": "536870912\n"}, 512 << 20},
		{"group above", map[string]string{"proc/self/cgroup": "0::/a/b\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/memory.max": "1073741824\n"}, 1 << 30},
		{"high below max", map[string]string{"proc/self/cgroup": "0::/a\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/a/memory.max": "1073741824\n", "sys/fs/cgroup/a/memory.high": "805306368\n"}, 768 << 20},
		{"another group", map[string]string{"proc/self/cgroup": "0::/a\n", "proc/self/mountinfo": v2, "sys/fs/cgroup/b/memory.max": "1\n"}, 8 << 30},
		{"container with a name space", map[string]string{"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": v2, "sys/fs/cgroup/memory.max": "536870912\n"}, 512 << 20},
		{"outside of the name space", map[string]string{"proc/self/cgroup": "0::/../x\n", "proc/self/mountinfo": v2, "sys/fs/cgroup/memory.max": "536870912\n"}, 512 << 20},
		{"version 1", map[string]string{"proc/self/cgroup": "5:cpu:/a\n4:memory:/a\n0::/\n", "proc/self/mountinfo": v1,
			"sys/fs/cgroup/memory/a/memory.limit_in_bytes": "536870912\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"}, 512 << 20},
		{"version 1 in a container", map[string]string{"proc/self/cgroup": "4:memory:/docker/c\n",
			"proc/self/mountinfo":                        strings.Replace(v1, " / ", " /docker/c ", 1),
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "536870912\n"}, 512 << 20},
		{"more than the machine has", map[string]string{"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": v2, "sys/fs/cgroup/memory.max": "99999999999999\n"}, 8 << 30},
		{"nonsense", map[string]string{"proc/self/cgroup": "0\n\n0::\n", "proc/self/mountinfo": "x - \n - cgroup2\n" + v2, "sys/fs/cgroup/memory.max": "-1\n"}, 8 << 30},
		{"nothing", map[string]string{"proc/meminfo": ""}, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := host.AllowedMemory(machine(tc.files)); got != tc.want {
				t.Errorf("got %d MiB, want %d", got>>20, tc.want>>20)
			}
		})
	}
}

// The request budget and the Go memory limit fit into the memory that the process may use.
func TestBudgetAndLimitFitIntoMemory(t *testing.T) {
	load := func(set ...string) (config.Config, config.Sources) {
		t.Helper()
		t.Chdir(t.TempDir())
		c, s, err := config.Load(config.LoadInput{Set: set})
		if err != nil {
			t.Fatal(err)
		}
		return c, s
	}
	for _, tc := range []struct {
		name          string
		set           []string
		allowed       int64
		budget, limit int64
		warning       []string
	}{
		{"unknown", nil, 0, 2 << 30, 2816 << 20, nil},
		{"large machine", nil, 64 << 30, 2 << 30, 2816 << 20, nil},
		{"1 GiB", nil, 1 << 30, 288 << 20, 896 << 20, nil},
		{"512 MiB", nil, 512 << 20, 128 << 20, 448 << 20, nil},
		{"256 MiB", nil, 256 << 20, 48 << 20, 224 << 20, nil},
		{"too little", nil, 96 << 20, 16 << 20, 84 << 20, []string{"16 MiB", "96 MiB"}},
		{"set to little", []string{"system.memory_budget=64 MiB"}, 1 << 30, 64 << 20, 704 << 20, nil},
		{"set and fits", []string{"system.memory_budget=512 MiB"}, 1 << 30, 512 << 20, 896 << 20, nil},
		{"set and does not fit", []string{"system.memory_budget=2 GiB"}, 1 << 30, 2 << 30, 896 << 20, []string{"2 GiB", "1 GiB"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c, s := load(tc.set...)
			FitConfig(&c, &s, tc.allowed)
			if got := int64(c.System.MemoryBudget); got != tc.budget {
				t.Errorf("budget %d MiB, want %d", got>>20, tc.budget>>20)
			}
			if got := memoryLimit(c, tc.allowed); got != tc.limit {
				t.Errorf("limit %d MiB, want %d", got>>20, tc.limit>>20)
			}
			got := strings.Join(s.Warnings, "\n")
			if (got != "") != (tc.warning != nil) {
				t.Errorf("warnings %q, want some: %t", got, tc.warning != nil)
			}
			for _, part := range tc.warning {
				if !strings.Contains(got, part) {
					t.Errorf("warnings %q, want %s in them", got, part)
				}
			}
		})
	}
}

// TestMemoryLimitFollows: a limit of the container that is changed later changes that of the process.
func TestMemoryLimitFollows(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	root := machine(map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "1073741824\n",
		"proc/self/mountinfo": "30 24 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"})
	var log bytes.Buffer
	w := memoryWatch{config: config.Default(), nodes: 1, root: root, allowed: 1 << 30, log: slog.New(slog.NewTextHandler(&log, nil))}
	w.check()
	if got := debug.SetMemoryLimit(-1); got != math.MaxInt64 || log.Len() > 0 {
		t.Fatalf("limit %d and log %s without a change", got, &log)
	}
	root["sys/fs/cgroup/memory.max"] = &fstest.MapFile{Data: []byte("536870912\n")}
	w.check()
	if got := debug.SetMemoryLimit(-1); got != 448<<20 || !strings.Contains(log.String(), "512 MiB") {
		t.Errorf("limit %d MiB, want 448; log %s", got>>20, &log)
	}
}
