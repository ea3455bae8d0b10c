package cli

import (
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
)

// allowedMemory returns how many bytes of memory the process may use: the least of what its control
// groups, the groups above them and the machine allow. It is 0 if the system does not tell. root is the
// root of the file system.
func allowedMemory(root fs.FS) int64 {
	least := machineMemory(root)
	mounts := lines(root, "proc/self/mountinfo")
	for _, line := range lines(root, "proc/self/cgroup") {
		// hierarchy:controllers:path; version 2 has hierarchy 0 and no controllers
		parts := strings.SplitN(line, ":", 3)
		if len(parts) != 3 {
			continue
		}
		switch {
		case parts[0] == "0" && parts[1] == "":
			least = min(least, groupMemory(root, mounts, "cgroup2", parts[2], "memory.max", "memory.high"))
		case hasWord(parts[1], "memory"):
			least = min(least, groupMemory(root, mounts, "cgroup", parts[2], "memory.limit_in_bytes"))
		}
	}
	if least == math.MaxInt64 {
		return 0
	}
	return least
}

func machineMemory(root fs.FS) int64 {
	for _, line := range lines(root, "proc/meminfo") {
		if f := strings.Fields(line); len(f) == 3 && f[0] == "MemTotal:" {
			if kib, err := strconv.ParseInt(f[1], 10, 64); err == nil && kib > 0 && kib < math.MaxInt64>>10 {
				return kib << 10
			}
		}
	}
	return math.MaxInt64
}

// groupMemory returns the least number in the named files of a control group and of those above it, as
// far as they are mounted.
func groupMemory(root fs.FS, mounts []string, kind, group string, names ...string) int64 {
	least := int64(math.MaxInt64)
	for _, line := range mounts {
		top, point, ok := groupMount(line, kind)
		if !ok {
			continue
		}
		below, inside := strings.CutPrefix(group, strings.TrimSuffix(top, "/"))
		if !inside || below != "" && below[0] != '/' || strings.HasPrefix(below, "/..") {
			below = "" // a container may see its own group only, at the mount
		}
		for at := path.Join("/", below); ; at = path.Dir(at) {
			for _, name := range names {
				least = min(least, limitIn(root, path.Join(point, at, name)))
			}
			if at == "/" {
				break
			}
		}
	}
	return least
}

// groupMount reads a line of mountinfo: 36 35 98:0 /top /point options - cgroup source rw,memory. It
// reports whether control groups for memory may be mounted there, and from which group on.
func groupMount(line, kind string) (top, point string, ok bool) {
	mount, system, _ := strings.Cut(line, " - ")
	m, s := strings.Fields(mount), strings.Fields(system)
	if len(m) < 5 || len(s) < 3 || s[0] != kind || kind == "cgroup" && !hasWord(s[2], "memory") {
		return "", "", false
	}
	return m[3], m[4], true
}

// limitIn reads a limit. A file that is absent or says "max" limits nothing.
func limitIn(root fs.FS, name string) int64 {
	if all := lines(root, strings.TrimPrefix(name, "/")); len(all) > 0 {
		if n, err := strconv.ParseInt(strings.TrimSpace(all[0]), 10, 64); err == nil && n > 0 {
			return n
		}
	}
	return math.MaxInt64
}

func lines(root fs.FS, name string) []string {
	b, err := fs.ReadFile(root, name)
	if err != nil {
		return nil
	}
	return strings.Split(string(b), "\n")
}

func hasWord(list, word string) bool { return strings.Contains(","+list+",", ","+word+",") }
