// Package host reads what the operating system knows about this process and its machine: CPU,
// memory, cgroup limits and open files. Nothing here fails: an unknown value is zero.
package host

import (
	"bytes"
	"os"
	"runtime"
	"strconv"
	"time"

	"galgo/internal/backend"
	"galgo/internal/storage/disk"
)

// ProcessStart is when this process started.
var ProcessStart = time.Now()

// Meter reports statistics of the process and the machine. Values that the operating system does
// not provide are zero.
type Meter struct {
	version string
	data    *disk.OS // nil if the node has no directory of its own
	fixed   backend.Stats
	cpu     *cpuMeter
}

// NewMeter returns a meter for a server of the given version. data may be nil.
func NewMeter(version string, data *disk.OS) *Meter {
	h := &Meter{version: version, data: data, cpu: newCPUMeter(readCPUTimes)}
	h.fixed = backend.Stats{
		ProcessID: uint32(os.Getpid()), StartTime: uint64(ProcessStart.UnixMicro()),
		OSName: runtime.GOOS, ServerVersion: version,
	}
	h.fixed.Hostname, _ = os.Hostname()
	h.fixed.KernelVersion, h.fixed.OSVersion = kernel()
	return h
}

// Stats is safe for concurrent use.
func (h *Meter) Stats() backend.Stats {
	s := h.fixed
	up := time.Since(ProcessStart).Truncate(time.Second)
	s.RunTime = uint64(up.Microseconds())
	process(&s)
	s.CPUUsage, s.TotalCPUUsage = h.cpu.usage()
	s.TotalMemory, s.AvailableMemory = scarcestMemory(os.DirFS("/"))
	if h.data != nil {
		if free, total, err := h.data.Free(); err == nil {
			s.FreeDiskSpace, s.TotalDiskSpace = free, total
		}
	}
	return s
}

// process fills in the kernel's statistics of this process.
func process(s *backend.Stats) {
	status, _ := os.ReadFile("/proc/self/status")
	s.MemoryUsage = field(status, "VmRSS:") * 1024
	s.ThreadsCount = uint32(field(status, "Threads:"))
	io, _ := os.ReadFile("/proc/self/io")
	s.ReadBytes, s.WrittenBytes = field(io, "read_bytes:"), field(io, "write_bytes:")
	if dir, err := os.Open("/proc/self/fd"); err == nil {
		names, _ := dir.Readdirnames(0)
		dir.Close()
		s.OpenFiles = uint64(max(len(names)-1, 0)) // The list includes the directory itself.
	}
	s.OpenFilesLimit = uint64(FilesAllowed())
}

// field returns the number that follows a name in a file of /proc.
func field(text []byte, name string) uint64 {
	for line := range bytes.Lines(text) {
		if rest, ok := bytes.CutPrefix(line, []byte(name)); ok {
			if f := bytes.Fields(rest); len(f) > 0 {
				n, _ := strconv.ParseUint(string(f[0]), 10, 64)
				return n
			}
		}
	}
	return 0
}
