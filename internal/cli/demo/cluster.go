package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"galgo/internal/cli/job"
	"galgo/internal/sys/freeport"
)

// node is a server process of the demo. It can be killed and restarted.
type node struct {
	id      int
	name    string
	address string
	dir     string // data directory
	env     []string
	log     string
	cmd     *exec.Cmd
	ended   chan struct{} // closed when the process has exited
}

// cluster is all servers of the demo.
type cluster []*node

// newCluster configures a cluster with its data below dir, on free ports. It starts nothing.
// Unless fixed is set, the nodes have no list of each other, and all but the first join a running cluster.
func newCluster(dir string, size int, fixed bool, environ []string) (cluster, error) {
	env := slices.DeleteFunc(slices.Clone(environ), func(v string) bool {
		return strings.HasPrefix(v, "GALGO_") || strings.HasPrefix(v, "IGGY_") // meant for other servers
	})
	env = append(env,
		"GALGO_CLUSTER_ENABLED=true", "GALGO_CLUSTER_NAME=demo", "GALGO_DISPLAY_CONFIG=false", "GALGO_SYSTEM_LOGGING_FILE_ENABLED=false",
		"GALGO_HTTP_ENABLED=false", "GALGO_QUIC_ENABLED=false", "GALGO_WEBSOCKET_ENABLED=false",
		"GALGO_WAL_FILE_SIZE=8 MiB", "GALGO_WAL_LIMIT=32 MiB", "GALGO_CONFIG_PATH="+filepath.Join(dir, "galgo.toml"))
	if err := os.WriteFile(filepath.Join(dir, "galgo.toml"), nil, 0o600); err != nil {
		return nil, err
	}
	ports, err := freeport.Take(2 * size)
	if err != nil {
		return nil, err
	}
	var f cluster
	for i := range size {
		n := &node{
			id: i, name: "node-" + strconv.Itoa(i), address: freeport.Loopback(ports[2*i]),
			log: filepath.Join(dir, "node-"+strconv.Itoa(i)+".log"),
		}
		if key := fmt.Sprintf("GALGO_CLUSTER_NODES_%d_", i); fixed {
			env = append(env, key+"NAME="+n.name, key+"IP=127.0.0.1", fmt.Sprintf("%sREPLICA_ID=%d", key, i),
				fmt.Sprintf("%sPORTS_TCP=%d", key, ports[2*i]), fmt.Sprintf("%sPORTS_TCP_REPLICA=%d", key, ports[2*i+1]))
		}
		f = append(f, n)
	}
	secret := rand.Text() + rand.Text()
	for i, n := range f {
		n.dir = filepath.Join(dir, n.name)
		n.env = append(slices.Clip(env), "GALGO_SYSTEM_PATH="+n.dir)
		if fixed {
			n.env = append(n.env, fmt.Sprint("GALGO_REPLICA_ID=", i))
			continue
		}
		// A new node gets replicas after a second, however full this machine's disk is. Small tails put the messages into
		// the files whose sizes the demo shows.
		n.env = append(n.env, "GALGO_TCP_ADDRESS="+n.address, "GALGO_KAFKA_ENABLED=false", "GALGO_CLUSTER_NODE_NAME="+n.name,
			"GALGO_CLUSTER_PEER_ADDRESS="+freeport.Loopback(ports[2*i+1]), "GALGO_CLUSTER_AUTH_SHARED_SECRET="+secret,
			"GALGO_CLUSTER_REBALANCE_SETTLED=1s", "GALGO_CLUSTER_REBALANCE_DISK_PERCENT_MAX=100", "GALGO_PARTITION_TAIL_BYTES=64 KiB")
		if i > 0 {
			n.env = append(n.env, "GALGO_CLUSTER_JOIN="+freeport.Loopback(ports[1]))
		}
	}
	return f, nil
}

func (f cluster) addresses(first int) (addresses []string) {
	for i := range f {
		addresses = append(addresses, f[(first+i)%len(f)].address)
	}
	return addresses
}

// start starts the server. On Linux its process dies with this one.
func (n *node) start() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the child has its own descriptor
	n.cmd = exec.Command(self, "server")
	n.cmd.Env, n.cmd.Stdout, n.cmd.Stderr = n.env, log, log
	job.KillWithParent(n.cmd)
	if err := n.cmd.Start(); err != nil {
		return err
	}
	n.ended = make(chan struct{})
	go func(cmd *exec.Cmd, ended chan struct{}) {
		cmd.Wait()
		close(ended)
	}(n.cmd, n.ended)
	return nil
}

// waitReady waits until the server accepts connections.
func (n *node) waitReady(ctx context.Context) error {
	for {
		conn, err := net.Dial("tcp", n.address)
		if err == nil {
			return conn.Close()
		}
		select {
		case <-n.ended:
			return fmt.Errorf("%s has exited; its log is %s", n.name, n.log)
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// kill simulates a crash of the server.
func (n *node) kill() {
	if n.cmd != nil {
		n.cmd.Process.Kill()
		<-n.ended
		n.cmd = nil
	}
}

// start starts all servers and waits until they accept connections.
func (f cluster) start(ctx context.Context) error {
	for _, n := range f {
		if err := n.start(); err != nil {
			return err
		}
	}
	var errs []error
	for _, n := range f {
		errs = append(errs, n.waitReady(ctx))
	}
	return errors.Join(errs...)
}

func (f cluster) kill() {
	for _, n := range f {
		n.kill()
	}
}
