package runtimetune

import (
	"context"
	"io/fs"
	"log/slog"
	"runtime"
	"runtime/debug"
	"time"

	"galgo/internal/config"
	"galgo/internal/node/host"
	"galgo/internal/sys/buffer"
)

// tuneGC sets GOGC and the memory limit of the process, unless the environment sets them. allowed is how
// much memory it may use, 0 if that is not known.
func tuneGC(c config.Config, nodes int, allowed int64, environ []string) {
	buffer.SetOversize(c.OversizeAbove()) // Like the budget, it stays as at the start.
	if !isSet(environ, "GOGC") {
		debug.SetGCPercent(GCPercent)
	}
	if !isSet(environ, "GOMEMLIMIT") {
		limitMemory(c, nodes, allowed)
	}
}

// limitMemory sets and returns the Go memory limit.
func limitMemory(c config.Config, nodes int, allowed int64) int64 {
	limit := int64(nodes) * memoryLimit(c, allowed/int64(nodes))
	debug.SetMemoryLimit(limit)
	c.Memory = config.ByteSize(allowed)
	buffer.SetCeiling(int64(c.HeapMemory()))
	return limit
}

// overheadBytes is the allowance for memory that no setting limits: metadata tables, indexes, and
// the buffers of connections and the log.
const overheadBytes = 512 << 20

// memoryLimit returns the part of the Go memory limit that one node has, in bytes. Near the limit, the collector runs
// continuously.
func memoryLimit(c config.Config, allowed int64) int64 {
	c.Memory = config.ByteSize(allowed)
	return int64(min(c.System.MemoryBudget+c.TailsMemory()+overheadBytes, c.HeapMemory()))
}

// FitConfig records the CPUs and the memory that the node may use. The memory is 0 if it is unknown.
func FitConfig(c *config.Config, s *config.Sources, allowed int64) {
	c.CPUs = min(runtime.NumCPU(), runtime.GOMAXPROCS(0)) // The second follows a CPU quota.
	if allowed > 0 {
		c.FitMemory(s, config.ByteSize(allowed))
	}
}

// memoryWatch tracks the memory that the process may use, because the limit of a container can
// change while it runs. It adjusts the Go memory limit, but not the request budget.
type memoryWatch struct {
	config  config.Config
	nodes   int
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
	limit := limitMemory(w.config, w.nodes, allowed)
	w.log.Info("the memory limit of the process has changed; system.memory_budget stays as at the start",
		"memory", config.ByteSize(allowed).String(), "limit", config.ByteSize(limit).String(), "system.memory_budget", w.config.System.MemoryBudget.String())
}
