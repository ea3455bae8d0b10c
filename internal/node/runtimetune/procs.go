package runtimetune

import "runtime"

// A goroutine that blocks in disk I/O keeps its P (one of the GOMAXPROCS scheduler slots) until the
// runtime notices, which takes up to 10 ms. With few CPUs, two or three syncs then stall the whole
// server. So the server gets spareProcs extra Ps, up to paddedProcsMax.
const (
	spareProcs     = 4
	paddedProcsMax = 8
)

// tuneProcs sets GOMAXPROCS, unless the environment sets it.
func tuneProcs(environ []string) {
	now := runtime.GOMAXPROCS(0)
	if n := procsFor(now, runtime.NumCPU()); n != now && !isSet(environ, "GOMAXPROCS") {
		runtime.GOMAXPROCS(n)
	}
}

// procsFor returns the GOMAXPROCS of a server for which Go has chosen procs. Fewer procs than CPUs
// indicate a CPU quota, which more threads would exhaust early, throttling all of them.
func procsFor(procs, cpus int) int {
	if procs != cpus {
		return procs
	}
	return max(procs, min(procs+spareProcs, paddedProcsMax))
}
