// Package dev runs the nodes of galgo dev inside this process: real ones, with settings for a laptop or a test.
package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"

	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/extras"
	"galgo/internal/node/launch"
	"galgo/internal/storage/layout"
)

// Options says which nodes to run.
type Options struct {
	Nodes     int
	Data      string // directory; empty for a temporary one
	Host      string // to listen at
	FreePorts bool
	Container bool     // It is the main process of a container, whose health check needs admin.address.
	Published bool     // Clients from outside the container's network come through ports that their own machine publishes.
	Set       []string // key=value, for every node
	Environ   []string // for the variables of the Go runtime
	Log       io.Writer
	Version   string
}

// ErrNodeStopped is the cause with which a node that has failed ends the context of Run's use.
var ErrNodeStopped = errors.New("a node has stopped")

// Run starts the nodes, calls use when all are ready, and stops them when it has returned. The context of use also ends if a
// node fails. The nodes outlast ctx, so that a program which is interrupted can still flush and commit.
func Run(ctx context.Context, o Options, use func(ctx context.Context, nodes []*launch.Running) error) (err error) {
	dir := o.Data
	if dir == "" {
		if dir, err = os.MkdirTemp("", "galgo-dev-"); err != nil {
			return fmt.Errorf("cannot create a temporary directory; set TMPDIR, or give --data: %w", err)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	if err := CheckNodeCount(dir, o.Nodes); err != nil {
		return err
	}
	all, err := settings(&o)
	if err != nil {
		return err
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	process := tuner{options: &o}
	defer process.stop()
	var starting, running sync.WaitGroup
	nodes, failures, used := make([]*launch.Running, o.Nodes), make([]error, o.Nodes), make(chan struct{})
	for i, set := range all {
		starting.Go(func() {
			n, err := launch.Start(ctx, o.spec(dir, i, set, &process))
			if nodes[i] = n; err != nil {
				abort(err)
				return
			}
			running.Go(func() {
				select {
				case <-n.Done():
					abort(ErrNodeStopped)
				case <-used:
				}
				failures[i] = n.Stop()
			})
		})
	}
	starting.Wait()
	if err = context.Cause(ctx); err == nil {
		err = use(ctx, nodes)
	} else if errors.Is(err, context.Canceled) {
		err = fmt.Errorf("stopped before the server was ready: %w", err)
	}
	close(used)
	running.Wait()
	return cmp.Or(cmp.Or(failures...), err)
}

// CheckNodeCount keeps a start with another number of nodes from showing an empty cluster beside the data.
func CheckNodeCount(dir string, nodes int) error {
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	wanted, other, advice := layout.Identity, nodeName(0), "several nodes; give --nodes 3"
	if nodes > 1 {
		wanted, other, advice = other, wanted, "a single node; leave out --nodes"
	}
	if has(other) && !has(wanted) {
		return fmt.Errorf("%s has the data of %s, or choose another directory", dir, advice)
	}
	return nil
}

func (o *Options) spec(dir string, i int, settings []string, process *tuner) launch.Spec {
	if o.Nodes > 1 {
		dir = filepath.Join(dir, nodeName(i))
	}
	adjust := func(n *node.Options) {
		process.tune(n)
		ports := &portMap{cfg: &n.Config, dialed: map[netip.Addr]string{}}
		if o.Published {
			ports.isPublished = isFromOutside
		}
		n.Version, n.Extras, n.KafkaPorts = o.Version, extras.All(), ports
		n.Config.Kafka.PretendReplicas = o.Nodes < 3 // The topic files of production read back.
		if o.Nodes > 1 {
			n.Log = slog.New(quietPeers{n.Log.Handler()})
		}
		if o.Nodes > 1 && i == 0 && net.ParseIP(o.Host).IsUnspecified() {
			n.Log.Warn("the nodes send clients to 127.0.0.1; for other machines or containers, give --host the name by which they reach this one")
		}
		if o.Data == "" { // No hash outlives the run.
			n.PasswordCost = auth.CheapParams()
		}
	}
	return launch.Spec{Dir: dir, Root: config.Root{Username: auth.WellKnown, Password: auth.WellKnown}, Settings: settings, Peers: o.Nodes - 1, Log: o.Log, Adjust: adjust}
}
