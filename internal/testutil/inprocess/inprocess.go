// Package inprocess runs real nodes inside a test's process, where the test can give them a disk, a network and a logger.
// A test that needs signals, exit codes or another release uses package subprocess.
package inprocess

import (
	"context"
	"log/slog"
	"testing"

	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/sys/buffer"
	"galgo/internal/sys/freeport"
)

func init() { buffer.Poison() }

// Options describes a single node that starts quickly, in a temporary directory and on free ports. Root has the well-known
// name and password. There are no Extras, because they take long to compile.
func Options(t testing.TB) node.Options {
	c := config.Default()
	c.TakeFreePorts()
	c.System.Path, c.WAL.FileSize = t.TempDir(), 1<<20
	c.Root = config.Root{Username: auth.WellKnown, Password: auth.WellKnown}
	return node.Options{Config: c, Log: slog.New(slog.DiscardHandler), PasswordCost: auth.CheapParams(), Version: "0.0.0"}
}

// Members returns cluster.nodes for a cluster on this machine. The ports stay reserved while a node restarts.
func Members(t testing.TB, names ...string) (members []config.Node) {
	t.Helper()
	for i, name := range names {
		p, err := freeport.Take(4)
		if err != nil {
			t.Fatal(err)
		}
		ports := config.Ports{TCP: p[0], HTTP: p[1], TCPReplica: p[2], Kafka: p[3]}
		members = append(members, config.Node{Name: name, IP: "127.0.0.1", ReplicaID: i, Ports: ports})
	}
	return members
}

// Node is one run of a node.
type Node struct {
	*node.Node // valid after Await
	// BeginStop is Stop without the wait.
	BeginStop func()

	ready, done chan struct{}
	err         error // set before done is closed
}

// Start runs a node until the test ends, and waits until clients can connect. If the node fails, so does the test.
func Start(t testing.TB, o node.Options) *Node {
	t.Helper()
	return StartCluster(t, o)[0]
}

// StartCluster is Start for nodes that wait for each other.
func StartCluster(t testing.TB, options ...node.Options) (nodes []*Node) {
	t.Helper()
	for _, o := range options {
		n := launch(o, func(err error) { t.Errorf("the node ended: %v", err) })
		t.Cleanup(func() { n.Stop() })
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.Await(t)
	}
	return nodes
}

// Launch starts a node that may fail, for tests that inject faults. It does not wait, and the caller must call Stop.
func Launch(o node.Options) *Node { return launch(o, func(error) {}) }

func launch(o node.Options, failed func(error)) *Node {
	ctx, cancel := context.WithCancel(context.Background())
	n := &Node{BeginStop: cancel, ready: make(chan struct{}), done: make(chan struct{})}
	o.Ready = func(serving *node.Node) {
		n.Node = serving
		close(n.ready)
	}
	go func() {
		defer close(n.done)
		if n.err = node.Run(ctx, o); n.err != nil {
			failed(n.err)
		}
	}()
	return n
}

// Await waits until clients can connect.
func (n *Node) Await(t testing.TB) {
	t.Helper()
	select {
	case <-n.ready:
	case <-n.done:
		t.Fatalf("the node does not start: %v", n.err)
	}
}

// Stop shuts the node down, and returns the failure that has ended it, if any. It may be called again.
func (n *Node) Stop() error {
	n.BeginStop()
	<-n.done
	return n.err
}
