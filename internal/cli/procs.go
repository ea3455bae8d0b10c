package cli

import "runtime"

// A goroutine that waits for the disk keeps its place among the GOMAXPROCS that may run, until the
// runtime notices, which takes up to 10 ms. With few processors two or three syncs then stop the
// whole server. So it gets spareProcs places more, up to paddedProcsMax.
const (
	spareProcs     = 4
	paddedProcsMax = 8
)

// tuneProcs sets GOMAXPROCS, unless the environment sets it.
func tuneProcs(environ []string) {
	now := runtime.GOMAXPROCS(0)
	if n := procsFor(now, runtime.NumCPU()); n != now && !given(environ, "GOMAXPROCS") {
		runtime.GOMAXPROCS(n)
	}
}

// procsFor returns the GOMAXPROCS of a server for which Go has chosen procs. Fewer than the
// processors mean a quota: more threads would use it up early, and then all would wait.
func procsFor(procs, cpus int) int {
	if procs != cpus {
		return procs
	}
	return max(procs, min(procs+spareProcs, paddedProcsMax))
}
