// Package dev runs the nodes of galgo dev inside this process: real ones, with settings for a laptop or a test.
package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"galgo/internal/auth"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/host"
	"galgo/internal/node/runtimetune"
	"galgo/internal/observe/logging"
	"galgo/internal/storage/layout"
)

// Options says which nodes to run.
type Options struct {
	Nodes     int
	Data      string // directory; empty for a temporary one
	FreePorts bool
	Set       []string // key=value, for every node
	Log       io.Writer
	// LogToFile is called when a node has locked its directory; see node.Options.Opened.
	LogToFile func(*logging.Logs) (closing func())
	Version   string
}

// Run starts the nodes, calls use when all are ready, and stops them when it has returned. The context of use also ends if a
// node fails. The nodes outlast ctx, so that a program which is interrupted can still flush and commit.
func Run(ctx context.Context, o Options, use func(ctx context.Context, nodes []config.Bound) error) (err error) {
	dir := o.Data
	if dir == "" {
		if dir, err = os.MkdirTemp("", "galgo-dev-"); err != nil {
			return fmt.Errorf("cannot create a temporary directory; set TMPDIR, or give --data: %w", err)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	if err := checkNodeCount(dir, o.Nodes); err != nil {
		return err
	}
	all, err := inputs(&o, dir)
	if err != nil {
		return err
	}
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	var running sync.WaitGroup
	bound, failures, ready := make([]config.Bound, o.Nodes), make([]error, o.Nodes), make(chan struct{}, o.Nodes)
	for i, in := range all {
		running.Go(func() {
			defer abort()
			failures[i] = runNode(serving, &o, in, func(at config.Bound) { bound[i] = at; ready <- struct{}{} })
		})
	}
	for range all {
		select {
		case <-ready:
		case <-ctx.Done():
		}
	}
	if err = ctx.Err(); err == nil {
		err = use(ctx, bound)
	}
	stop()
	running.Wait()
	return cmp.Or(cmp.Or(failures...), err)
}

// checkNodeCount keeps a start with another number of nodes from showing an empty cluster beside the data.
func checkNodeCount(dir string, nodes int) error {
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

func runNode(ctx context.Context, o *Options, in config.LoadInput, ready func(config.Bound)) error {
	c, sources, err := config.Load(in)
	if err != nil {
		return err
	}
	runtimetune.FitConfig(&c, &sources, host.AllowedMemory(os.DirFS("/")))
	logs, err := logging.New(c.System.Logging, c.System.Path, o.Log, nil)
	if err != nil {
		return err
	}
	logs.Start()
	defer logs.Stop()
	for _, w := range sources.Warnings {
		logs.Logger().Warn(w)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var unbound error
	options := node.Options{Config: c, Sources: sources, Log: logs.Logger(), Version: o.Version, Opened: func() func() { return o.LogToFile(logs) }, Ready: func(n *node.Node) {
		if c.Kafka.Enabled && n.Bound().Kafka == "" { // A server does without that port. Here, clients would reach whatever has it.
			unbound = fmt.Errorf("cannot listen for Kafka's clients at %s: %w", c.Kafka.Address, syscall.EADDRINUSE)
			stop()
			return
		}
		ready(n.Bound())
	}}
	if o.Data == "" { // No hash outlives the run.
		options.PasswordCost = auth.CheapParams()
	}
	err = node.Run(ctx, options)
	return cmp.Or(unbound, err)
}
