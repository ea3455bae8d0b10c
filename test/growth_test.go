//go:build linux

package test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// With these settings a new node gets replicas after a second, however full the disk of this machine is.
const soonReady, anyDisk = "GALGO_CLUSTER_REBALANCE_SETTLED=1s", "GALGO_CLUSTER_REBALANCE_DISK_PERCENT_MAX=100"

// elastic is a cluster whose nodes have no list of each other.
type elastic struct {
	t     testing.TB
	nodes fleet
	peers []string // their addresses for other nodes
	quiet bool     // A failure does not print their logs.
}

func newElastic(t testing.TB, size int) *elastic {
	c := &elastic{t: t}
	for range size {
		s := newServer(t, "GALGO_HTTP_ENABLED=false", "GALGO_QUIC_ENABLED=false", "GALGO_WEBSOCKET_ENABLED=false", "GALGO_KAFKA_ENABLED=false",
			"GALGO_ROOT_USERNAME=iggy", "GALGO_ROOT_PASSWORD=iggy", soonReady, anyDisk)
		c.nodes, c.peers = append(c.nodes, s), append(c.peers, freeAddress(t))
	}
	c.logOnFailure()
	return c
}

func (c *elastic) logOnFailure() {
	c.t.Cleanup(func() {
		for i, s := range c.nodes {
			if s.cmd != nil {
				s.kill()
			}
			if c.t.Failed() && s.output != nil && !c.quiet {
				c.t.Logf("n%d:\n%s", i, s.output)
			}
		}
	})
}

// link gives a node what it needs to be part of a cluster.
func (c *elastic) link(i int) *server {
	s := c.nodes[i]
	s.env = append(s.env, "GALGO_CLUSTER_PEER_ADDRESS="+c.peers[i], fmt.Sprint("GALGO_CLUSTER_NODE_NAME=n", i),
		"GALGO_CLUSTER_AUTH_SHARED_SECRET=a secret of the tests, which is long enough")
	return s
}

// startWith starts a server with flags that its later starts lack.
func startWith(s *server, args ...string) {
	s.args = args
	s.start()
	s.args = nil
}

// command runs a command against a node, and checks its status and its output.
func (c *elastic) command(at int, line string, status int, text string) {
	c.t.Helper()
	if out, got := c.nodes.run(at, line); got != status || !strings.Contains(out, text) {
		c.t.Fatalf("galgo %s: status %d, want %d and %q:\n%s", line, got, status, text, out)
	}
}

// refusesToStart checks that a server ends by itself, and says why.
func refusesToStart(s *server, text string, args ...string) {
	s.t.Helper()
	s.args = args
	s.launch()
	s.args = nil
	endsWith(s, text)
}

func endsWith(s *server, text string) {
	s.t.Helper()
	select {
	case <-s.cmd.Done():
	case <-time.After(time.Minute):
		s.t.Fatalf("the server goes on, and should end with %q", text)
	}
	if s.cmd = nil; !strings.Contains(s.output.String(), text) {
		s.t.Fatalf("the server has ended without %q", text)
	}
}

// settles waits until the cluster has so many active nodes, voters and replicas, each node has some, and nothing moves.
func settles(t testing.TB, admin *client.Client, nodes, voters, replicas int) {
	t.Helper()
	var list client.NodeList
	var moves client.MoveList
	defer func() {
		if t.Failed() {
			t.Logf("%+v\n%+v", list, moves)
		}
	}()
	until(t, fmt.Sprintf("%d nodes have %d replicas", nodes, replicas), func() bool {
		time.Sleep(100 * time.Millisecond) // Each request makes all nodes report.
		list, _ = admin.Admin().Nodes(context.Background())
		var err error
		moves, err = admin.Admin().Moves(context.Background())
		v, r := 0, 0
		for _, n := range list.Nodes {
			if r += n.Replicas; n.Voter {
				v++
			}
		}
		unready := slices.ContainsFunc(list.Nodes, func(n client.ListedNode) bool { return n.State != "active" || !n.Up || n.Replicas == 0 })
		return t.Failed() || err == nil && moves.Total == 0 && !unready && len(list.Nodes) == nodes && v == voters && r == replicas
	})
	if t.Failed() {
		t.FailNow()
	}
}

const elasticPartitions = 6

// "galgo demo --scenario grow" checks itself that no message is lost, and that six disks have half of the data each.
func TestDemoGrows(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	out, status := run(t, append(os.Environ(), "TMPDIR="+t.TempDir()), "demo", "--scenario", "grow", "--output", "json")
	if status != 0 || !strings.Contains(out, `"killed_during_moves":3`) || !strings.Contains(out, `"disk_fractions":[0.`) {
		t.Errorf("status %d\n%s", status, out)
	}
}

// An operator makes a single node a cluster, steers its moves, and removes a live node and a dead one.
func TestCommandsForNodes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newElastic(t, 5)
	f := c.nodes
	f[0].start()
	admin := f.dial(0)
	createTopic(t, admin, elasticPartitions)
	if _, err := admin.SendMessages(t.Context(), loadStream, loadTopic, galgo.ToPartition(0), []galgo.Message{{Payload: []byte("before")}}); err != nil {
		t.Fatal(err)
	}
	c.command(0, "node list", 1, "this is a single node")

	f[0].kill()
	c.link(0).start()
	c.command(0, "node join-command 127.0.0.2", 0, "nothing is redundant")
	c.command(0, "node can-stop n0", 1, "s.t, partition 5")
	startWith(c.link(1), "--join", c.peers[0])
	startWith(c.link(2), "--join", c.peers[1])
	settles(c.t, admin, 3, 3, 3*elasticPartitions)
	c.command(1, "node remove n2", 1, "--fewer-replicas")

	// The pause and the rate outlast the node that has stored them.
	c.command(1, "cluster balance --rate 1B", 1, "want 1000 to")
	c.command(1, "cluster balance pause --rate 7MB", 0, "7.0 MB/s")
	c.nodes.eventually(1, "node can-stop n0", "can stop")
	f[0].kill()
	c.command(1, "node can-stop n2", 1, "the metadata")
	c.command(1, "cluster status", 1, "Under-replicated")
	f[0].start()
	startWith(c.link(3), "--join", c.peers[2]+","+c.peers[0])
	c.nodes.eventually(3, "cluster balance --dry-run", "uneven load")
	c.nodes.eventually(3, "cluster status", "No move begins")
	if transfers, err := f[3].dial().Transfers().Status(t.Context()); err != nil || transfers.RateLimit != 7e6 {
		t.Errorf("the new node has %+v, %v; want the rate limit", transfers, err)
	}
	c.command(3, "cluster moves", 0, "galgo cluster balance resume")

	// The command that waits loses the address that it was given, and later the node that it has removed.
	// With the proxy's address alone, it would not trust the loopback addresses that the nodes advertise.
	var link valve
	removal := exec.CommandContext(t.Context(), binary, "-a", startProxy(t, f[0].address, &link, &link)+","+f[0].address, "-u", "iggy", "-p", "iggy",
		"node", "remove", "n0", "--wait", "--timeout", "10s")
	stderr, err := removal.StderrPipe()
	check(t, err)
	check(t, removal.Start())
	progress := bufio.NewReader(stderr)
	if line, err := progress.ReadString('\n'); !strings.Contains(line, "n0 still has") {
		t.Fatalf("galgo node remove printed %q, %v", line, err)
	}
	link.set(false)
	c.command(2, "cluster balance resume", 0, "")
	rest, _ := io.ReadAll(progress)
	if err := removal.Wait(); err != nil || !strings.Contains(string(rest), "has left") {
		t.Fatalf("galgo node remove: %v\n%s", err, rest)
	}
	endsWith(f[0], `node "n0" was removed`)
	refusesToStart(f[0], `node "n0" was removed`)
	f[2].kill()
	startWith(c.link(4), "--join", c.peers[1])
	c.nodes.eventually(1, "node remove n2 --dead", "is draining")
	settles(c.t, admin, 3, 3, 3*elasticPartitions)
	refusesToStart(f[2], `node "n2" was removed`)
	if n := count(t, admin, loadStream, loadTopic, 0); n != 1 {
		t.Errorf("the partition has %d messages, want 1", n)
	}

	// The commands say why the size of a topic with single replicas is unknown.
	c.command(1, "topic create s.one --replicas 1 --partitions 3", 0, "")
	c.nodes.eventually(1, "partition list s.one", "")
	f[4].kill()
	until(t, "the partition and its node are named", func() bool {
		out, _ := run(t, os.Environ(), "-a", f[1].address, "-u", "iggy", "-p", "iggy", "partition", "list", "s.one")
		return strings.Contains(out, "on n4, has no leader") && strings.Contains(out, "These nodes are down: n4")
	})
	// Everything else is still listed.
	c.command(1, "stats", 0, "Partitions")
	c.command(1, "stream list --output json", 1, `"incomplete":true`)
	c.command(1, "topic list", 1, "s.t ")
	c.command(1, "topic list s", 1, "unknown")
	f[4].start()
	c.command(1, "topic delete s.one --yes", 0, "")
	settles(c.t, admin, 3, 3, 3*elasticPartitions)
	fleet{f[1], f[3], f[4]}.killAndVerify(t)
}

// The lost disk of an initial member is replaced by the admission of a new one, and the former disk is refused.
func TestFoundersReplaceADisk(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3, soonReady, anyDisk)
	c := &elastic{t: t, nodes: f}
	c.logOnFailure()
	f.start()
	admin := f.dial(0)
	createTopic(t, admin, elasticPartitions)
	l := f.producers(t)
	l.awaitMore(300)
	c.nodes.eventually(0, "node can-stop n1", "can stop")

	f[2].kill()
	former := f[2].dir
	f[2].dir += "-new"
	refusesToStart(f[2], "the data directory is empty")
	startWith(f[2], "--replace")
	settles(c.t, admin, 3, 3, 3*elasticPartitions)

	// The new disk must count for the quorums now.
	f[0].kill()
	l.awaitMore(300)
	f[0].start()
	f[2].kill()
	f[2].dir, former = former, f[2].dir
	refusesToStart(f[2], "was replaced by another one")
	f[2].dir = former
	f[2].start()
	l.end()
	if t.Failed() {
		t.FailNow()
	}
	f.verify(l)
}

// Each node loses its disk in turn and under load, so that in the end no disk has seen the first messages arrive.
func TestNewClustersOfFixedNodesReplaceEveryDisk(t *testing.T) {
	t.Parallel()
	for _, kind := range []struct {
		size   int
		secret bool
	}{{2, false}, {2, true}, {3, false}} {
		t.Run(fmt.Sprint(kind), func(t *testing.T) {
			if kind.size > 2 || kind.secret {
				testenv.Long(t)
			}
			t.Parallel()
			f := newFleet(t, kind.size, soonReady, anyDisk)
			for _, s := range f {
				s.env = slices.DeleteFunc(s.env, func(e string) bool { return !kind.secret && strings.HasPrefix(e, "GALGO_CLUSTER_AUTH_") })
			}
			c := &elastic{t: t, nodes: f}
			c.logOnFailure()
			f.start()
			f.eventually(0, "cluster status", statusOfLevel(newestLevel))
			admin := f.dial(0)
			createTopic(t, admin, elasticPartitions)
			l := newLoad(t, f[0])
			l.wg.Go(func() { l.produce(admin, 0) })
			for i, s := range f {
				l.awaitMore(100)
				s.kill()
				s.dir += "-new"
				refusesToStart(s, "the data directory is empty")
				startWith(s, "--replace")
				until(t, "the cluster is healthy", func() bool {
					_, status := f.run(i, "cluster status")
					return status == 0
				})
			}
			l.awaitMore(100)
			l.end()
			f.verify(l)
			if !kind.secret {
				other := newElastic(t, 4)
				nodes, err := admin.Admin().Nodes(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				refusesToStart(other.link(3), "set cluster.auth.enabled", "--join", nodes.Nodes[0].PeerAddress)
			}
		})
	}
}
