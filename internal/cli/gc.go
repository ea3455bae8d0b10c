package cli

import (
	"context"
	"io/fs"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/host"
)

// allowedMemory returns how many bytes of memory the process may use, 0 if that is not known.
func allowedMemory(root fs.FS) int64 { return host.AllowedMemory(root) }

// gcPercent is the GOGC of a server: how much garbage there may be before it is collected, in
// percent of the memory in use. Most garbage is received batches of about 1 MB. While little memory is
// in use, collecting and clearing them costs more than it saves; once much is in use, the memory limit
// applies. At 100 percent durable sends are a fifth slower; at 200 the server takes a twentieth more
// processor time; 400 takes a fifth more memory and makes nothing faster.
const gcPercent = 300

// tuneGC sets GOGC and the memory limit of the process, unless the environment sets them. allowed is how
// much memory it may use, 0 if that is not known.
func tuneGC(c config.Config, allowed int64, environ []string) {
	if !given(environ, "GOGC") {
		debug.SetGCPercent(gcPercent)
	}
	if !given(environ, "GOMEMLIMIT") {
		debug.SetMemoryLimit(memoryLimit(c, allowed))
	}
}

func given(environ []string, name string) bool {
	return slices.ContainsFunc(environ, func(v string) bool { return strings.HasPrefix(v, name+"=") })
}

// overheadBytes is the memory for what no setting limits: the tables of the metadata, indexes, and the
// buffers of connections and the log.
const overheadBytes = 512 << 20

// memoryLimit is the memory limit of a server in bytes. Near it, garbage is collected all the time.
func memoryLimit(c config.Config, allowed int64) int64 {
	limit := int64(c.System.MemoryBudget) + node.TailsBytes + overheadBytes
	if allowed > 0 {
		limit = min(limit, heapLimit(allowed))
	}
	return limit
}

// heapLimit is the part of the memory that Go's own limit may have. The rest is for what that does not
// count: the program itself, and buffers of sockets and files in the kernel.
func heapLimit(allowed int64) int64 { return allowed - allowed/8 }

// fitMemory has the budget for requests fit into the memory that the process may use. Unless it is set, it
// is half of what the newest messages leave: requests that were just answered are garbage for a while.
func fitMemory(c *config.Config, s *config.Sources, allowed int64) {
	if allowed == 0 {
		return
	}
	room := max(0, heapLimit(allowed)-node.TailsBytes)
	c.FitBudget(s, config.ByteSize(room/2), config.ByteSize(room), config.ByteSize(allowed))
	c.FitPartitions(s, config.ByteSize(allowed))
}

// memoryWatch follows the memory that the process may use: the limit of a container can be changed while
// it runs. The budget for requests stays.
type memoryWatch struct {
	config  config.Config
	root    fs.FS
	allowed int64 // as it was last
	log     *slog.Logger
}

const memoryInterval = 10 * time.Second

// watchMemory looks at the memory now and then until the function that it returns is called.
func watchMemory(ctx context.Context, w memoryWatch) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var looking sync.WaitGroup
	looking.Go(func() { w.run(ctx) })
	return func() { cancel(); looking.Wait() }
}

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
	allowed := allowedMemory(w.root)
	if allowed == 0 || allowed == w.allowed {
		return
	}
	w.allowed = allowed
	limit := memoryLimit(w.config, allowed)
	debug.SetMemoryLimit(limit)
	w.log.Info("the memory limit of the process has changed; system.memory_budget stays as at the start",
		"memory", config.ByteSize(allowed).String(), "limit", config.ByteSize(limit).String(), "system.memory_budget", w.config.System.MemoryBudget.String())
}
