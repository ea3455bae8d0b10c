// Package galgotest runs an in-process galgo node for tests of programs that use galgo. The node is
// the real server, on a free loopback port, and its data is deleted when the test ends. It hashes
// passwords at the lowest cost, so that logins are quick.
package galgotest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/auth"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/topicname"
)

// The name and the password of the root user of every Node.
const (
	Username = "iggy"
	Password = "iggy"
)

// Node is a running server.
type Node struct {
	addr string
	t    testing.TB
}

// Start runs a node until the test ends. It fails the test if the node does not start, or does not
// stop cleanly.
func Start(t testing.TB) *Node {
	t.Helper()
	addr, stop, err := run(t.TempDir(), t.Output())
	if err != nil {
		t.Fatalf("galgotest: the node did not start: %v", err)
	}
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Errorf("galgotest: the node did not stop cleanly: %v", err)
		}
	})
	return &Node{addr: addr, t: t}
}

// Open runs a node without a testing.TB, as in TestMain. It returns the host:port for clients, and
// a function that stops the node and deletes its data.
func Open() (addr string, stop func() error, err error) {
	dir, err := os.MkdirTemp("", "galgotest")
	if err != nil {
		return "", nil, fmt.Errorf("galgotest: %w", err)
	}
	addr, end, err := run(dir, os.Stderr)
	if err != nil {
		return "", nil, fmt.Errorf("galgotest: the node did not start: %w", errors.Join(err, os.RemoveAll(dir)))
	}
	return addr, func() error { return errors.Join(end(), os.RemoveAll(dir)) }, nil
}

// run starts a node with its data in dir; warnings go to log.
func run(dir string, log io.Writer) (addr string, stop func() error, err error) {
	c := config.Default()
	c.System.Path = dir
	c.TakeFreePorts()
	c.QUIC.Enabled, c.WebSocket.Enabled = false, false
	c.Root.Username, c.Root.Password = Username, Password
	// Small files: most tests write little, and each starts a node of its own.
	c.WAL.FileSize, c.WAL.Limit = 4<<20, 32<<20
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan string, 1), make(chan error, 1)
	go func() {
		ended <- node.Run(ctx, node.Options{
			Config: c, Log: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})), Version: "0.0.0-test",
			PasswordCost: auth.CheapParams(), Ready: func(n *node.Node) { ready <- n.Addr().String() },
		})
	}()
	select {
	case addr := <-ready:
		return addr, func() error { cancel(); return <-ended }, nil
	case err := <-ended:
		cancel()
		return "", nil, err
	}
}

// Addr is the host:port that clients connect to.
func (n *Node) Addr() string { return n.addr }

// CreateTopic creates a topic with a full name such as "shop.orders", and its stream if that is missing.
func (n *Node) CreateTopic(name string, partitions uint32, options ...galgo.Header) {
	n.t.Helper()
	stream, topic, ok := topicname.Split(name)
	if !ok {
		n.t.Fatalf("galgotest: %q is not the name of a topic; want STREAM.TOPIC", name)
	}
	c, ctx := n.Client(), context.Background()
	defer c.Close()
	_, err := c.CreateStream(ctx, stream)
	if code, _ := galgo.CodeOf(err); err == nil || code == galgo.CodeStreamNameAlreadyExists {
		_, err = c.CreateTopic(ctx, galgo.NamedID(stream), client.TopicSpec{Name: topic, Partitions: partitions, Options: options})
	}
	if err != nil {
		n.t.Fatalf("galgotest: %v", err)
	}
}

// Client returns a client that is logged in as root. It is closed when the test ends.
func (n *Node) Client(opts ...client.Option) *client.Client {
	n.t.Helper()
	c, err := client.Dial(context.Background(), n.addr, append([]client.Option{client.WithPassword(Username, Password)}, opts...)...)
	if err != nil {
		n.t.Fatalf("galgotest: %v", err)
	}
	n.t.Cleanup(func() { c.Close() })
	return c
}
