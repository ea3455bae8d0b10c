package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/sys/freeport"
)

// A cluster is the running nodes of one contender, with the topics and the clients of the current load.
type cluster struct {
	*options
	data      string
	addresses []string // for clients, one for each node
	servers   []*process
	limits    []diskLimit
	isNATS    bool

	// Only galgo has these.
	binary         string
	commands, http string // addresses of the first node
	token          string // empty until it is needed

	admin   *kgo.Client
	topics  []*topic
	many    *catalog // nil until a row needs it
	created int      // topics so far, to name the next
	clients []io.Closer
	resent  atomic.Int64 // requests, for -count
}

// A starter launches the nodes of a cluster so that they listen at its addresses.
type starter func(context.Context, *cluster) error

func startCluster(ctx context.Context, o *options, nodes int, start starter) (_ *cluster, err error) {
	c := &cluster{options: o}
	if c.addresses, err = freeAddresses(nodes); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(o.dir)
	if err != nil {
		return nil, err
	}
	if c.data, err = os.MkdirTemp(dir, "run-"); err != nil {
		return nil, err
	}
	err = start(ctx, c)
	for i := 0; i < nodes && err == nil; i++ {
		err = c.servers[i].awaitPort(ctx, c.addresses[i])
	}
	if err != nil {
		return nil, errors.Join(err, c.stop())
	}
	return c, nil
}

func freeAddresses(n int) (addresses []string, _ error) {
	ports, err := freeport.Take(n)
	for _, port := range ports {
		addresses = append(addresses, freeport.Loopback(port))
	}
	return addresses, err
}

func (c *cluster) nodeDir(node int) string { return filepath.Join(c.data, fmt.Sprint("node", node)) }

// launch starts the next node.
func (c *cluster) launch(env []string, command string, args ...string) error {
	p, err := launch(c.data, fmt.Sprint("node", len(c.servers)), env, command, args...)
	if err != nil {
		return err
	}
	c.servers = append(c.servers, p)
	if !c.limitDisk {
		return nil
	}
	limit, err := limitDisk(c.cgroup, c.data, p.cmd.Process.Pid)
	if err != nil {
		return fmt.Errorf("-limit-disk: %w; it needs a block device, and a writable -cgroup whose children have the controller io or blkio", err)
	}
	c.limits = append(c.limits, limit)
	return nil
}

// usage is what the nodes of a cluster have used together since their start.
type usage struct {
	cpu, compiling   float64 // seconds: in all, and in the compilers of a JVM
	written, limited float64 // bytes: in all, and through the limit on the disk
}

func (u usage) since(before usage) usage {
	return usage{u.cpu - before.cpu, u.compiling - before.compiling, u.written - before.written, u.limited - before.limited}
}

func (c *cluster) usage() usage {
	u := usage{cpu: c.cpu()}
	for _, p := range c.servers {
		u.compiling += p.compiling()
		u.written += p.written()
	}
	for _, l := range c.limits {
		u.limited += l.written()
	}
	return u
}

func (c *cluster) cpu() (seconds float64) {
	for _, p := range c.servers {
		seconds += p.cpu()
	}
	return seconds
}

// awaitIdle waits until each node uses less than a tenth of a CPU on average, at most for limit.
func (c *cluster) awaitIdle(ctx context.Context, limit time.Duration) error {
	const window = 100 * time.Millisecond
	for range limit / window {
		before := c.cpu()
		if err := pause(ctx, window); err != nil || c.cpu()-before < 0.1*window.Seconds()*float64(len(c.servers)) {
			return err
		}
	}
	return nil
}

// whileNodesRun returns a context that ends when a node exits. Clients that retry would otherwise wait for it for minutes.
func (c *cluster) whileNodesRun(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	for _, p := range c.servers {
		go func() {
			select {
			case <-p.done:
				cancel(fmt.Errorf("%s has exited (%v); look for the cause in its output", p.name, p.cmd.ProcessState))
			case <-ctx.Done():
			}
		}()
	}
	return ctx, func() { cancel(nil) }
}

// logs returns the end of the output of each node.
func (c *cluster) logs() (all string) {
	for _, p := range c.servers {
		text, _ := os.ReadFile(p.log)
		all += fmt.Sprintf("\nthe last output of %s:\n%s", p.name, tail(text))
	}
	return all
}

func (c *cluster) closeClients() {
	for _, client := range c.clients {
		client.Close()
	}
	c.clients = nil
}

// stop kills the nodes and removes their data.
func (c *cluster) stop() (err error) {
	c.closeClients()
	if c.admin != nil {
		c.admin.Close()
	}
	for _, p := range c.servers {
		p.kill()
	}
	for _, l := range c.limits {
		err = errors.Join(err, l.remove())
	}
	return errors.Join(err, os.RemoveAll(c.data))
}

// bareCommand is the first argument with which this program is a node of the bare server.
const bareCommand = "bare-server"

func startBare(_ context.Context, c *cluster) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	replicas, err := freeAddresses(len(c.addresses))
	for i := 0; i < len(c.addresses) && err == nil; i++ {
		err = c.launch(nil, self, bareCommand, fmt.Sprint(i), c.nodeDir(i), strings.Join(c.addresses, ","), strings.Join(replicas, ","))
	}
	return err
}
