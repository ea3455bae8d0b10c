package host

import (
	"fmt"
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
)

// AllowedMemory returns how many bytes of memory the process may use: the lowest limit of its
// cgroups, their ancestors, ulimit -d and the machine. It is 0 if that is unknown. root is the root of the
// file system.
func AllowedMemory(root fs.FS) int64 {
	least := min(machineMemory(root), dataLimit(root))
	for _, g := range memoryGroups(root) {
		least = min(least, g.limit(root))
	}
	if least == math.MaxInt64 {
		return 0
	}
	return least
}

// scarcestMemory returns the total and available bytes of the machine or cgroup that has the least
// available. Both are 0 if that is unknown.
func scarcestMemory(root fs.FS) (total, available uint64) {
	meminfo, _ := fs.ReadFile(root, "proc/meminfo")
	total, available = field(meminfo, "MemTotal:")<<10, field(meminfo, "MemAvailable:")<<10
	machine := machineMemory(root)
	for _, g := range memoryGroups(root) {
		limit := g.limit(root)
		if limit >= machine {
			continue
		}
		left := uint64(limit) - min(uint64(limit), g.used(root))
		if left < available || total == 0 {
			total, available = uint64(limit), left
		}
	}
	return total, available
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

// mappedAtStart is about what the runtime and the standard library map for tables of which they touch almost nothing.
const mappedAtStart = 64 << 20

// dataLimit returns the part of RLIMIT_DATA that can be used. That limit also counts what is mapped but unused: mappedAtStart,
// and the gaps in the heap, for which a quarter of the rest is left.
func dataLimit(root fs.FS) int64 {
	for _, line := range lines(root, "proc/self/limits") {
		var soft int64
		if _, err := fmt.Sscanf(line, "Max data size %d", &soft); err == nil && soft > 0 {
			return max(soft-mappedAtStart, soft/2) / 4 * 3
		}
	}
	return math.MaxInt64
}

// cgroupVersion holds the names that differ between cgroup v1 and v2.
type cgroupVersion struct {
	filesystem string
	limits     []string
	usage      string
	statPrefix string // The prefix of the entries in memory.stat that include descendant cgroups.
}

var (
	cgroupV1 = cgroupVersion{"cgroup", []string{"memory.limit_in_bytes"}, "memory.usage_in_bytes", "total_"}
	cgroupV2 = cgroupVersion{"cgroup2", []string{"memory.max", "memory.high"}, "memory.current", ""}
)

// memoryGroup is the directory of a control group.
type memoryGroup struct {
	*cgroupVersion
	dir string
}

func (g memoryGroup) read(root fs.FS, name string) []byte {
	text, _ := fs.ReadFile(root, strings.TrimPrefix(path.Join(g.dir, name), "/"))
	return text
}

// limit is math.MaxInt64 if the files are absent or say "max".
func (g memoryGroup) limit(root fs.FS) int64 {
	// Version 1 also tells the limit of ancestors that a container cannot see, such as that of a task of ECS.
	limits := []uint64{field(g.read(root, "memory.stat"), "hierarchical_memory_limit ")}
	for _, name := range g.limits {
		limits = append(limits, field(g.read(root, name), ""))
	}
	least := int64(math.MaxInt64)
	for _, n := range limits {
		if n > 0 && n < uint64(least) {
			least = int64(n)
		}
	}
	return least
}

// used leaves out the page cache, which the kernel reclaims before it kills a process.
func (g memoryGroup) used(root fs.FS) uint64 {
	usage, stat := field(g.read(root, g.usage), ""), g.read(root, "memory.stat")
	return usage - min(usage, field(stat, g.statPrefix+"active_file ")+field(stat, g.statPrefix+"inactive_file "))
}

// memoryGroups returns the cgroups of the process and those of their ancestors that are mounted.
func memoryGroups(root fs.FS) (all []memoryGroup) {
	mounts := lines(root, "proc/self/mountinfo")
	for _, line := range lines(root, "proc/self/cgroup") {
		// hierarchy:controllers:path; version 2 has hierarchy 0 and no controllers
		parts := strings.SplitN(line, ":", 3)
		switch {
		case len(parts) != 3:
		case parts[0] == "0" && parts[1] == "":
			all = cgroupV2.appendGroups(all, mounts, parts[2])
		case hasWord(parts[1], "memory"):
			all = cgroupV1.appendGroups(all, mounts, parts[2])
		}
	}
	return all
}

func (v *cgroupVersion) appendGroups(all []memoryGroup, mounts []string, group string) []memoryGroup {
	for _, line := range mounts {
		top, point, ok := groupMount(line, v.filesystem)
		if !ok {
			continue
		}
		below, inside := strings.CutPrefix(group, strings.TrimSuffix(top, "/"))
		if !inside || below != "" && below[0] != '/' || strings.HasPrefix(below, "/..") {
			below = "" // a container may see its own group only, at the mount
		}
		for at := path.Join("/", below); ; at = path.Dir(at) {
			all = append(all, memoryGroup{v, path.Join(point, at)})
			if at == "/" {
				break
			}
		}
	}
	return all
}

// groupMount reads a line of mountinfo: 36 35 98:0 /top /point options - cgroup source rw,memory.
// It reports whether the mount may hold memory cgroups, and returns its root cgroup and its mount
// point.
func groupMount(line, kind string) (top, point string, ok bool) {
	mount, system, _ := strings.Cut(line, " - ")
	m, s := strings.Fields(mount), strings.Fields(system)
	if len(m) < 5 || len(s) < 3 || s[0] != kind || kind == "cgroup" && !hasWord(s[2], "memory") {
		return "", "", false
	}
	return m[3], m[4], true
}

func lines(root fs.FS, name string) []string {
	b, err := fs.ReadFile(root, name)
	if err != nil {
		return nil
	}
	return strings.Split(string(b), "\n")
}

func hasWord(list, word string) bool { return strings.Contains(","+list+",", ","+word+",") }
