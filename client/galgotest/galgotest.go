// Package galgotest runs an in-process galgo node for tests of programs that use galgo. The node is
// the real server, on a free loopback port, and its data is deleted when the test ends. It hashes
// passwords at the lowest cost, so that logins are quick, and lacks S3 and MCP, so that it compiles sooner.
package galgotest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/launch"
)

// The name and the password of the root user of every Node.
const (
	Username = "iggy"
	Password = "iggy"
)

// Addresses are those of a node.
type Addresses struct {
	Addr      string // host:port for the Go client and Iggy's clients
	KafkaAddr string // host:port for Kafka's clients, which act as root without SASL
	HTTPURL   string // of the HTTP API and the console
	// SchemaRegistryURL is for the clients of Confluent's API, which act as root without credentials.
	SchemaRegistryURL string
}

// Node is a running server.
type Node struct {
	at Addresses
	t  testing.TB
}

// Start runs a node until the test ends. It fails the test if the node does not start, or does not
// stop cleanly.
func Start(t testing.TB) *Node {
	t.Helper()
	return StartWith(t)
}

// StartWith is Start with settings of galgo server, such as "kafka.partitions=6".
func StartWith(t testing.TB, settings ...string) *Node {
	t.Helper()
	at, stop, err := run(t.TempDir(), t.Output(), settings)
	if err != nil {
		t.Fatalf("galgotest: the node did not start: %v", err)
	}
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Errorf("galgotest: the node did not stop cleanly: %v", err)
		}
	})
	return &Node{at: at, t: t}
}

// Open runs a node without a testing.TB, as in TestMain. It returns the host:port for clients, and
// a function that stops the node and deletes its data.
func Open() (addr string, stop func() error, err error) {
	at, stop, err := OpenWith()
	return at.Addr, stop, err
}

// OpenWith is Open with settings of galgo server, and returns all addresses.
func OpenWith(settings ...string) (at Addresses, stop func() error, err error) {
	dir, err := os.MkdirTemp("", "galgotest")
	if err != nil {
		return at, nil, fmt.Errorf("galgotest: %w", err)
	}
	at, end, err := run(dir, os.Stderr, settings)
	if err != nil {
		return at, nil, fmt.Errorf("galgotest: the node did not start: %w", errors.Join(err, os.RemoveAll(dir)))
	}
	return at, func() error { return errors.Join(end(), os.RemoveAll(dir)) }, nil
}

// run starts a node with its data in dir; warnings go to log.
func run(dir string, log io.Writer, settings []string) (at Addresses, stop func() error, err error) {
	n, err := launch.Start(context.Background(), launch.Spec{
		Dir: dir, Root: config.Root{Username: Username, Password: Password}, Settings: append(launch.Development(), settings...), Log: log,
		Adjust: func(o *node.Options) {
			o.Version, o.PasswordCost, o.Config.Kafka.PretendReplicas = "0.0.0-test", auth.CheapParams(), true
		},
	})
	if err != nil {
		return at, nil, err
	}
	return Addresses{n.Bound.TCP, n.Bound.Kafka, n.HTTPURL, n.SchemaRegistryURL}, n.Stop, nil
}

// Addr is the host:port that clients connect to.
func (n *Node) Addr() string { return n.at.Addr }

// KafkaAddr is the host:port for Kafka's clients, which act as root without SASL.
func (n *Node) KafkaAddr() string { return n.at.KafkaAddr }

// HTTPURL is the URL of the HTTP API and the console.
func (n *Node) HTTPURL() string { return n.at.HTTPURL }

// SchemaRegistryURL is for the clients of Confluent's API, which act as root without credentials.
func (n *Node) SchemaRegistryURL() string { return n.at.SchemaRegistryURL }

// CreateTopic creates a topic with a full name such as "shop.orders", and its stream if that is missing.
func (n *Node) CreateTopic(name string, partitions uint32, options ...galgo.Header) {
	n.t.Helper()
	c := n.Client()
	defer c.Close()
	if _, err := c.Admin().CreateTopic(context.Background(), client.TopicSpec{Name: name, Partitions: partitions, Options: options}); err != nil {
		n.t.Fatalf("galgotest: %v", err)
	}
}

// Client returns a client that is logged in as root. It is closed when the test ends.
func (n *Node) Client(opts ...client.Option) *client.Client {
	n.t.Helper()
	c, err := client.Dial(context.Background(), n.Addr(), append([]client.Option{client.WithPassword(Username, Password)}, opts...)...)
	if err != nil {
		n.t.Fatalf("galgotest: %v", err)
	}
	n.t.Cleanup(func() { c.Close() })
	return c
}
