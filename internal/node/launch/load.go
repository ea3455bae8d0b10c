// Package launch turns settings into a running node, for the commands and for programs that have one in their own process.
package launch

import (
	"context"
	"io"
	"os"
	"sync"

	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/host"
	"galgo/internal/node/runtimetune"
	"galgo/internal/observe/logging"
)

// Quiet returns the settings of a node that shares its process and its output with other work.
func Quiet() []string {
	return []string{
		"tcp.address=127.0.0.1:0", "kafka.address=127.0.0.1:0", "http.address=127.0.0.1:0",
		"quic.enabled=false", "websocket.enabled=false", // Few clients use them, and their ports are often taken.
		"system.logging.level=warn", "system.logging.file_enabled=false", "system.logging.audit=false",
	}
}

// Development adds to Quiet what a laptop or a test wants. None changes what is stored, so a server can go on with the directory.
func Development() []string {
	// A start writes the first files of each log in full.
	return append(Quiet(), "kafka.anonymous_user="+auth.WellKnown, "kafka.initial_rebalance_delay=0s", "wal.file_size=1MiB", "wal.limit=32MiB",
		"schemas.address=127.0.0.1:0", "schemas.anonymous_user="+auth.WellKnown)
}

// Load reads the configuration, and starts the log, which the caller must stop unless there is an error. The log goes to w,
// and to its file as soon as the node has locked the data directory. It is one of so many nodes in this process, which have equal
// parts of its memory.
func Load(in config.LoadInput, nodes int, w io.Writer) (node.Options, *logging.Logs, error) {
	c, sources, err := config.Load(in)
	if err == nil {
		runtimetune.FitConfig(&c, &sources, host.AllowedMemory(os.DirFS("/"))/int64(nodes))
	}
	logs, logErr := logging.New(c.System.Logging, c.System.Path, w, nil)
	if logErr != nil {
		return node.Options{}, nil, logErr
	}
	logs.Start()
	for _, warning := range sources.Warnings {
		logs.Logger().Warn(warning)
	}
	if err != nil {
		logs.Stop()
		return node.Options{}, nil, err
	}
	if c.DisplayConfig {
		io.WriteString(logs.Console(), config.Display(c, sources))
	}
	return node.Options{Config: c, Sources: sources, Log: logs.Logger(), Console: logs.Console(), LogDropped: logs.Dropped, Opened: func() func() { return logToFile(logs) }}, logs, nil
}

// logToFile also writes the log to its file, until closing is called.
func logToFile(logs *logging.Logs) (closing func()) {
	logs.Open()
	ctx, stop := context.WithCancel(context.Background())
	var checks sync.WaitGroup
	checks.Go(func() { logs.Run(ctx) })
	return func() {
		stop()
		checks.Wait()
		logs.Close()
	}
}
