package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"syscall"

	"galgo/internal/cli/dev"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/extras"
	"galgo/internal/node/launch"
	"galgo/internal/node/runtimetune"
	"galgo/internal/node/systemd"
	"galgo/internal/observe/tracing"
	"galgo/internal/protocol/transport"
)

// ExitFailed is the exit status of a server that has stopped because it could otherwise lose data or
// return wrong data.
const ExitFailed Exit = 8

// RunNode is the RunServer of this program. It loads the configuration and runs a node.
func RunNode(ctx context.Context, in config.LoadInput, _, stderr io.Writer) error {
	// The server keeps running if the reader of its output exits.
	signal.Ignore(syscall.SIGPIPE)
	hangups := catchHangups()
	o, logs, err := launch.Load(in, 1, stderr)
	if err != nil {
		return err
	}
	defer logs.Stop()
	if err := dev.CheckNodeCount(o.Config.System.Path, 1); err != nil {
		o.Log.Warn("this server starts empty, beside the data of galgo dev --nodes 3, which only that command opens", "path", o.Config.System.Path)
	}
	defer runtimetune.Start(ctx, o.Config, 1, in.Env, o.Log)()
	transport.AllowRawCalls()
	defer hangups.handle(logs)()
	return runSupervised(ctx, o, in.Env, hangups.node.Store)
}

// runSupervised runs a node as soon as its addresses and its data directory are free, and notifies
// systemd.
func runSupervised(ctx context.Context, o node.Options, environ []string, serves func(*node.Node)) error {
	e, c, logToFile := env{program: Program{Environ: environ}}, o.Config, o.Opened
	s := systemd.New(e.getenv, o.Log)
	defer s.Start(ctx)()
	if err := waitUntilFree(ctx, o.Log, func() error { return findOccupied(c) }); err != nil || ctx.Err() != nil {
		return err
	}
	o.Opened = func() func() {
		if len(c.Cluster.Nodes) > 1 || len(c.Cluster.Join) > 0 {
			// The nodes of a cluster wait for each other. Report readiness early, or a script that
			// starts them in sequence would block on the first.
			s.Ready("waits for the other nodes")
		}
		return logToFile()
	}
	o.Ready = func(n *node.Node) {
		serves(n)
		s.SetLiveness(func(ctx context.Context) bool { return n.Live(ctx).OK })
		s.Ready(fmt.Sprint("serves clients at ", n.Addr()))
	}
	tracer, stopTracing := tracing.Start(Version, o.Log)
	defer stopTracing()
	o.Tracer, o.Extras, o.PasswordCost, o.Version = tracer, extras.All(), passwordCost(), Version
	return markOccupied(node.Run(ctx, o))
}

func isNodeFailure(err error) bool { return errors.Is(err, node.ErrFailed) }
