package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/host"
	"galgo/internal/node/runtimetune"
	"galgo/internal/node/systemd"
	"galgo/internal/observe/logging"
	"galgo/internal/observe/tracing"
	"galgo/internal/protocol/transport"
)

// ExitFailed is the exit status of a server that has stopped because it could otherwise lose data or
// return wrong data.
const ExitFailed Exit = 8

// RunNode is the RunServer of this program. It loads the configuration and runs a node. The log goes to
// stderr, and to its file as soon as the node has locked the data directory.
func RunNode(ctx context.Context, in config.LoadInput, _, stderr io.Writer) error {
	// The server keeps running if the reader of its output exits.
	signal.Ignore(syscall.SIGPIPE)
	hangups := catchHangups()
	c, sources, err := config.Load(in)
	allowed := host.AllowedMemory(os.DirFS("/"))
	if err == nil {
		runtimetune.FitConfig(&c, &sources, allowed)
	}
	logs, logErr := logging.New(c.System.Logging, c.System.Path, stderr, nil)
	if logErr != nil {
		return logErr
	}
	logs.Start()
	defer logs.Stop()
	for _, w := range sources.Warnings {
		logs.Logger().Warn(w)
	}
	if err != nil {
		return err
	}
	defer runtimetune.Start(ctx, c, allowed, in.Env, logs.Logger())()
	transport.AllowRawCalls()
	if c.DisplayConfig {
		io.WriteString(logs.Console(), config.Display(c, sources))
	}
	defer hangups.handle(logs)()
	return runSupervised(ctx, c, sources, in.Env, logs, hangups.node.Store)
}

// runSupervised runs a node as soon as its addresses and its data directory are free, and notifies
// systemd.
func runSupervised(ctx context.Context, c config.Config, sources config.Sources, environ []string, logs *logging.Logs, serves func(*node.Node)) error {
	e := env{program: Program{Environ: environ}}
	s := systemd.New(e.getenv, logs.Logger())
	defer s.Start(ctx)()
	if err := waitUntilFree(ctx, logs.Logger(), func() error { return findOccupied(c) }); err != nil || ctx.Err() != nil {
		return err
	}
	opened := func() func() {
		if len(c.Cluster.Nodes) > 1 || len(c.Cluster.Join) > 0 {
			// The nodes of a cluster wait for each other. Report readiness early, or a script that
			// starts them in sequence would block on the first.
			s.Ready("waits for the other nodes")
		}
		return logToFile(logs)
	}
	ready := func(n *node.Node) {
		serves(n)
		s.SetLiveness(func(ctx context.Context) bool { return n.Live(ctx).OK })
		s.Ready(fmt.Sprint("serves clients at ", n.Addr()))
	}
	tracer, stopTracing := tracing.Start(Version, logs.Logger())
	defer stopTracing()
	return markOccupied(node.Run(ctx, node.Options{Config: c, Sources: sources, Log: logs.Logger(), LogDropped: logs.Dropped, Tracer: tracer, PasswordCost: passwordCost(), Version: Version, Opened: opened, Ready: ready}))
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

func isNodeFailure(err error) bool { return errors.Is(err, node.ErrFailed) }
