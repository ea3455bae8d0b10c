//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/sys/freeport"
	"galgo/internal/testutil/subprocess"
)

// cluster is one galgo server or several.
type cluster struct {
	program string
	nodes   []*node
	own     *client.Client // galgo's client, which queries the state of the cluster
}

// node is a server whose process is killed and started again.
type node struct {
	name     string
	log      string
	ports    map[string]string // keyed by the name of the port in the configuration
	registry string            // schemas.address
	env      []string
	cmd      *subprocess.Process // of the last start
}

// portOf names the port of each transport.
var portOf = map[string]string{"tcp": "TCP", "tls": "TCP", "ws": "WEBSOCKET", "wss": "WEBSOCKET", "quic": "QUIC", "http": "HTTP", "sasl": "KAFKA", "sasl-tls": "KAFKA"}

func (n *node) address(transport string) string { return "127.0.0.1:" + n.ports[portOf[transport]] }

// startCluster starts nodes with their data below dir. The port of a TLS transport accepts
// only TLS. The settings are further variables of each node.
func startCluster(ctx context.Context, program, dir string, size int, transport string, a *authority, settings ...string) (*cluster, error) {
	c := &cluster{program: program}
	env := append(envWithoutSettings(), settings...)
	env = append(env, "GALGO_DISPLAY_CONFIG=false", "GALGO_SYSTEM_LOGGING_FILE_ENABLED=false", fmt.Sprint("GALGO_CLUSTER_ENABLED=", size > 1))
	env = append(env, listenerSettings(transport, a)...)
	for i := range size {
		names := []string{"TCP", "QUIC", "WEBSOCKET", "HTTP", "KAFKA", "TCP_REPLICA"}
		free, err := freeport.Take(len(names) + 1)
		if err != nil {
			return nil, err
		}
		n := &node{name: fmt.Sprint("node-", i), ports: map[string]string{}, registry: freeport.Loopback(free[len(names)])}
		for at, port := range names {
			n.ports[port] = fmt.Sprint(free[at])
		}
		env = append(env, subprocess.Member(i, n.name, "127.0.0.1", n.ports)...)
		c.nodes = append(c.nodes, n)
	}
	for i, n := range c.nodes {
		n.log = filepath.Join(dir, n.name+".log")
		n.env = append(env[:len(env):len(env)], fmt.Sprint("GALGO_REPLICA_ID=", i), "GALGO_SYSTEM_PATH="+filepath.Join(dir, n.name),
			"GALGO_TCP_ADDRESS="+n.address("tcp"), "GALGO_QUIC_ADDRESS="+n.address("quic"), "GALGO_WEBSOCKET_ADDRESS="+n.address("ws"),
			"GALGO_HTTP_ADDRESS="+n.address("http"), "GALGO_KAFKA_ADDRESS="+n.address("sasl"), "GALGO_SCHEMAS_ADDRESS="+n.registry)
		if err := c.start(n); err != nil {
			c.end()
			return nil, err
		}
	}
	if err := c.dial(ctx, transport, a); err != nil {
		c.end()
		return nil, fmt.Errorf("the cluster does not serve: %w", err)
	}
	return c, nil
}

// everyTLS stands in place of a transport, for a cluster in which every listener has TLS.
const everyTLS = "every-tls"

func listenerSettings(transport string, a *authority) []string {
	if transport == everyTLS {
		return []string{"GALGO_SERVER_TLS_CERT_FILE=" + a.certificate, "GALGO_SERVER_TLS_KEY_FILE=" + a.key}
	}
	env := []string{
		fmt.Sprint("GALGO_HTTP_ENABLED=", transport == "http"), fmt.Sprint("GALGO_TCP_TLS_ENABLED=", transport == "tls"),
		fmt.Sprint("GALGO_WEBSOCKET_TLS_ENABLED=", transport == "wss"), fmt.Sprint("GALGO_KAFKA_TLS_ENABLED=", transport == "sasl-tls"),
	}
	for _, section := range []string{"TCP_TLS", "WEBSOCKET_TLS", "KAFKA_TLS", "QUIC_CERTIFICATE"} {
		env = append(env, "GALGO_"+section+"_SELF_SIGNED=false", "GALGO_"+section+"_CERT_FILE="+a.certificate, "GALGO_"+section+"_KEY_FILE="+a.key)
	}
	return env
}

// envWithoutSettings returns the environment without the variables that are meant for other servers.
func envWithoutSettings() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GALGO_") || strings.HasPrefix(v, "IGGY_") })
}

// dial connects galgo's own client, as soon as the nodes serve.
func (c *cluster) dial(ctx context.Context, transport string, a *authority) (err error) {
	addresses := c.addresses("tcp", c.nodes[0])
	opts := []client.Option{client.WithPassword("iggy", "iggy"), client.WithAddresses(addresses[1:]...), client.WithRetryBudget(time.Minute)}
	if transport == "tls" || transport == everyTLS {
		opts = append(opts, client.WithTLS(&tls.Config{RootCAs: a.pool, ServerName: "localhost"}))
	}
	for _, n := range c.nodes {
		if err := n.serves(ctx); err != nil {
			return err
		}
	}
	c.own, err = client.Dial(ctx, addresses[0], opts...)
	return err
}

// addresses returns the addresses of all nodes, starting with first.
func (c *cluster) addresses(transport string, first *node) []string {
	all := []string{first.address(transport)}
	for _, n := range c.nodes {
		if n != first {
			all = append(all, n.address(transport))
		}
	}
	return all
}

// end kills all nodes.
func (c *cluster) end() {
	if c.own != nil {
		c.own.Close()
	}
	for _, n := range c.nodes {
		n.kill()
	}
}

func (c *cluster) start(n *node) error {
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the process has its own
	n.cmd, err = subprocess.Start(subprocess.Server(c.program, n.env, log))
	return err
}

// kill ends the process as a crash does.
func (n *node) kill() {
	if n.cmd != nil {
		n.cmd.Kill()
	}
}

// serves waits until the node accepts connections.
func (n *node) serves(ctx context.Context) error {
	if err := n.cmd.AwaitListener(ctx, n.address("tcp"), subprocess.Dial); err != nil {
		return fmt.Errorf("%s: %w", n.name, err)
	}
	return nil
}

// metadata selects the metadata group where a topic name is expected.
const metadata = ""

// primary is the node that leads the metadata, or the partition of a topic.
func (c *cluster) primary(ctx context.Context, topic string) (leader *node, err error) {
	var stream client.StreamDetails
	if topic != metadata {
		if stream, err = c.own.Stream(ctx, galgo.NamedID(topic)); err != nil {
			return nil, err
		}
	}
	err = until(ctx, "there is a primary", func() bool {
		all, err := c.own.Groups(ctx)
		for _, g := range all.Groups {
			isWanted := g.Group != 0 && g.Stream == stream.ID
			if topic == metadata {
				isWanted = g.Group == 0
			}
			if isWanted && g.Flags&client.GroupLed != 0 {
				leader = c.nodes[g.Leader]
			}
		}
		return err == nil && leader != nil
	})
	return leader, err
}

// assignments returns the number of partitions that each member of a consumer group has.
func (c *cluster) assignments(ctx context.Context, topic, group string) (partitions []int) {
	g, err := c.own.ConsumerGroup(ctx, galgo.NamedID(topic), galgo.NamedID(topic), galgo.NamedID(group))
	if err != nil {
		return nil
	}
	for _, m := range g.Members {
		partitions = append(partitions, len(m.Partitions))
	}
	return partitions
}

// until waits until a condition holds. what describes it for the error, as in "the client responds".
func until(ctx context.Context, what string, holds func() bool) error {
	for !holds() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("timed out waiting until %s", what)
		case <-time.After(10 * time.Millisecond):
		}
	}
	return nil
}
