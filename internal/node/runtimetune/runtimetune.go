// Package runtimetune adapts the Go runtime of a server process to its configuration and to the
// memory and CPUs that it may use. It sets GOGC, GOMEMLIMIT and GOMAXPROCS, and never overrides one
// that the environment sets. These settings affect the whole process, so only galgo server and galgo dev apply
// them, and a node that is embedded in another program does not.
package runtimetune

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"

	"galgo/internal/config"
	"galgo/internal/node/host"
)

// Start tunes the runtime, and keeps the memory limit in line with that of the container until stop
// is called. The process runs so many nodes, each with a configuration like c.
func Start(ctx context.Context, c config.Config, nodes int, environ []string, log *slog.Logger) (stop func()) {
	root := os.DirFS("/")
	allowed := host.AllowedMemory(root)
	tuneGC(c, nodes, allowed, environ)
	tuneProcs(environ)
	ctx, cancel := context.WithCancel(ctx)
	if !isSet(environ, "GOGC") {
		paceCollections(ctx)
	}
	if isSet(environ, "GOMEMLIMIT") {
		return cancel
	}
	w := memoryWatch{config: c, nodes: nodes, root: root, allowed: allowed, log: log}
	var watching sync.WaitGroup
	watching.Go(func() { w.run(ctx) })
	return func() { cancel(); watching.Wait() }
}

func isSet(environ []string, name string) bool {
	return slices.ContainsFunc(environ, func(v string) bool { return strings.HasPrefix(v, name+"=") })
}
