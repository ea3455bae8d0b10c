package runtimetune

import (
	"context"
	"io/fs"
	"log/slog"
	"runtime"
	"runtime/debug"
	"time"

	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/host"
)

// tuneGC sets GOGC and the memory limit of the process, unless the environment sets them. allowed is how
// much memory it may use, 0 if that is not known.
func tuneGC(c config.Config, allowed int64, environ []string) {
	if !isSet(environ, "GOGC") {
		debug.SetGCPercent(GCPercent)
	}
	if !isSet(environ, "GOMEMLIMIT") {
		debug.SetMemoryLimit(memoryLimit(c, allowed))
	}
}

// overheadBytes is the allowance for memory that no setting limits: metadata tables, indexes, and
// the buffers of connections and the log.
const overheadBytes = 512 << 20

// memoryLimit returns the Go memory limit of a server in bytes. Near the limit, the collector runs
// continuously.
func memoryLimit(c config.Config, allowed int64) int64 {
	limit := int64(c.System.MemoryBudget) + node.TailsBytes + overheadBytes
	if allowed > 0 {
		limit = min(limit, heapLimit(allowed))
	}
	return limit
}

// heapLimit returns the part of the process's memory that the Go runtime may use. The rest is for
// what the runtime does not count: the executable, and the kernel's socket and file buffers.
func heapLimit(allowed int64) int64 { return allowed - allowed/8 }

// FitConfig records the CPUs, and sizes the request budget for the memory that the process may use. By default the budget
// is half of the memory that remains after the partitions' in-memory tails, because completed
// requests remain as garbage for a while.
func FitConfig(c *config.Config, s *config.Sources, allowed int64) {
	c.CPUs = min(runtime.NumCPU(), runtime.GOMAXPROCS(0)) // The second follows a CPU quota.
	if allowed == 0 {
		return
	}
	available := max(0, heapLimit(allowed)-node.TailsBytes)
	c.FitBudget(s, config.ByteSize(available/2), config.ByteSize(available), config.ByteSize(allowed))
	c.FitPartitions(s, config.ByteSize(allowed))
}

// memoryWatch tracks the memory that the process may use, because the limit of a container can
// change while it runs. It adjusts the Go memory limit, but not the request budget.
type memoryWatch struct {
	config  config.Config
	root    fs.FS
	allowed int64 // at the last check
	log     *slog.Logger
}

const memoryInterval = 10 * time.Second

func (w *memoryWatch) run(ctx context.Context) {
	again := time.NewTicker(memoryInterval)
	defer again.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-again.C:
			w.check()
		}
	}
}

func (w *memoryWatch) check() {
	allowed := host.AllowedMemory(w.root)
	if allowed == 0 || allowed == w.allowed {
		return
	}
	w.allowed = allowed
	limit := memoryLimit(w.config, allowed)
	debug.SetMemoryLimit(limit)
	w.log.Info("the memory limit of the process has changed; system.memory_budget stays as at the start",
		"memory", config.ByteSize(allowed).String(), "limit", config.ByteSize(limit).String(), "system.memory_budget", w.config.System.MemoryBudget.String())
}
