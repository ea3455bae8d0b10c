package host

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
)

// processesMax limits the lines of ListProcesses.
const processesMax = 20_000

// ListProcesses lists the processes of the machine by name.
func ListProcesses(w io.Writer) error {
	dirs, err := os.ReadDir("/proc")
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "%10s %12s %8s  %s\n", "pid", "memory KiB", "threads", "name")
	for i, d := range dirs {
		if _, err := strconv.Atoi(d.Name()); err != nil || i > processesMax {
			continue
		}
		status, err := os.ReadFile(filepath.Join("/proc", d.Name(), "status"))
		if err != nil {
			continue // ended meanwhile, or not readable for this user
		}
		name, _, _ := bytes.Cut(bytes.TrimPrefix(status, []byte("Name:\t")), []byte("\n"))
		if _, err := fmt.Fprintf(w, "%10s %12d %8d  %s\n", d.Name(), field(status, "VmRSS:"), field(status, "Threads:"), name); err != nil {
			return err
		}
	}
	return nil
}

// WriteResources writes the resource use of the machine and of this process.
func WriteResources(w io.Writer) error {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	fmt.Fprintf(w, "goroutines %d, processors %d, heap %d bytes, from the system %d bytes, collections %d\n",
		runtime.NumGoroutine(), runtime.GOMAXPROCS(0), m.HeapAlloc, m.Sys, m.NumGC)
	for _, name := range []string{"/proc/loadavg", "/proc/meminfo", "/proc/pressure/cpu", "/proc/pressure/io", "/proc/pressure/memory", "/proc/self/status", "/proc/self/io", "/proc/self/limits"} {
		if text, err := os.ReadFile(name); err == nil {
			if _, err := fmt.Fprintf(w, "\n%s\n%s", name, text); err != nil {
				return err
			}
		}
	}
	return nil
}
