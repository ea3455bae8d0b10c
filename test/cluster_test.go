//go:build linux

package test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/subprocess"
	"galgo/internal/testutil/testenv"
)

// fleet is the servers of a cluster, by replica id.
type fleet []*server

func newFleet(t testing.TB, size int, env ...string) fleet {
	t.Helper()
	return newFleetOn(t, nil, size, env...)
}

// newFleetOn puts the servers on the machines of a network, or on this one if n is nil.
func newFleetOn(t testing.TB, n *network, size int, env ...string) fleet {
	t.Helper()
	env = append(env, "GALGO_CLUSTER_ENABLED=true", "GALGO_HTTP_ENABLED=false", "GALGO_QUIC_ENABLED=false", "GALGO_WEBSOCKET_ENABLED=false",
		"GALGO_ROOT_USERNAME=iggy", "GALGO_ROOT_PASSWORD=iggy", "GALGO_CLUSTER_AUTH_ENABLED=true", "GALGO_CLUSTER_AUTH_SHARED_SECRET=a secret of the tests, which is long enough")
	var f fleet
	for i := range size {
		s := newServer(t)
		_, replicaPort, _ := strings.Cut(freeAddress(t), ":")
		if n != nil {
			s.host, replicaPort = n.hosts[i], "9090"
			s.address = s.host.ip + ":8090"
		}
		ip, port, _ := strings.Cut(s.address, ":")
		env = append(env, subprocess.Member(i, fmt.Sprint("n", i), ip, map[string]string{"TCP": port, "TCP_REPLICA": replicaPort})...)
		f = append(f, s)
	}
	for i, s := range f {
		s.env = append(env[:len(env):len(env)], fmt.Sprint("GALGO_REPLICA_ID=", i))
	}
	return f
}

// start starts all nodes, and waits until they answer.
func (f fleet) start() {
	for _, s := range f {
		s.launch()
	}
	for _, s := range f {
		s.await()
	}
}

// dial connects a client to one node first. The client knows the others too.
func (f fleet) dial(first int, opts ...client.Option) *client.Client {
	var others []string
	for i := range len(f) - 1 {
		others = append(others, f[(first+1+i)%len(f)].address)
	}
	return f[first].dial(append(opts, client.WithAddresses(others...), client.WithRetryBudget(5*time.Minute))...)
}

// producers starts a producer at each of three nodes.
func (f fleet) producers(t *testing.T) *load {
	l := newLoad(t, f[0])
	for i := range 3 {
		c := f.dial(i)
		l.wg.Go(func() { l.produce(c, i) })
	}
	return l
}

// underLoad starts a cluster with producers at three of its nodes.
func underLoad(t *testing.T, size int) (f fleet, admin *client.Client, l *load) {
	t.Helper()
	f = newFleet(t, size)
	f.start()
	admin = f.dial(0)
	createTopic(t, admin, 2)
	return f, admin, f.producers(t)
}

// leader returns which node leads the metadata, as the client's node knows it; -1: none.
func leader(t testing.TB, c *client.Client) int {
	t.Helper()
	m, err := c.ClusterMetadata(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range m.Nodes {
		if n.Role == client.RoleLeader {
			return i
		}
	}
	return -1
}

// until waits until a condition holds. It asks ever less often, because many conditions start a process that logs in.
func until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for start := time.Now(); !holds(); time.Sleep(min(5*time.Millisecond+time.Since(start)/4, 250*time.Millisecond)) {
		if time.Since(start) > 2*time.Minute {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func createTopic(t testing.TB, c *client.Client, partitions uint32) (stream, topic galgo.Identifier) {
	t.Helper()
	if _, err := c.CreateStream(context.Background(), "s"); err != nil {
		t.Fatal(err)
	}
	stream = galgo.NamedID("s")
	if _, err := c.CreateTopic(context.Background(), stream, client.TopicSpec{Name: "t", Partitions: partitions}); err != nil {
		t.Fatal(err)
	}
	return stream, galgo.NamedID("t")
}

// The primary is killed under load and started again, eight times. Every acknowledged message is on
// every node exactly once and in order, and the views that a node has promised are on its disk.
func TestPrimaryKilledAgainAndAgain(t *testing.T) {
	t.Parallel()
	f, admin, l := underLoad(t, 3)
	creator := f.dial(1)
	l.wg.Go(func() { l.createStreams(creator) })
	for range max(2, testenv.Rounds(8)) {
		l.awaitMore(100)
		at := -1
		until(t, "somebody leads", func() bool { at = leader(t, admin); return at >= 0 })
		f[at].kill()
		l.awaitMore(100)
		f[at].start()
	}
	l.end()
	if t.Failed() {
		t.FailNow()
	}
	f.verify(l)
	l.verifyStreams(context.Background(), admin)
	for i, s := range f {
		if status := s.stop(); status != 0 {
			t.Errorf("node %d ends with status %d\n%s", i, status, s.output)
		}
		view, logView := promised(t, s)
		if view < 1 || logView < 1 {
			t.Errorf("node %d: view %d, log_view %d on its disk", i, view, logView)
		}
	}
	f.killAndVerify(t)
}

// verify checks that every node has all acknowledged messages. A node that has just started may need
// a while to catch up.
func (f fleet) verify(l *load) {
	l.t.Helper()
	for i, s := range f {
		c := s.dial()
		until(l.t, fmt.Sprintf("node %d has everything", i), func() bool { return count(l.t, c, loadStream, loadTopic, 0) >= total(l) })
		l.verify(context.Background(), c)
	}
}

// killAndVerify kills all nodes, and runs galgo verify on their directories.
func (f fleet) killAndVerify(t *testing.T) {
	t.Helper()
	args := []string{"verify", "--output", "json"}
	for _, s := range f {
		if s.cmd != nil {
			s.kill()
		}
		args = append(args, s.dir)
	}
	out, status := run(t, f[0].environment(), args...) // with the key of encrypted directories
	if status != 0 || !strings.Contains(out, `"sound":true`) {
		t.Errorf("galgo verify: status %d\n%s", status, out)
	}
}

func total(l *load) (n int) {
	for _, acked := range l.numbers {
		n += acked
	}
	return n
}

// count is how many messages a node has of a partition; 0 while it cannot serve them.
func count(t *testing.T, c *client.Client, stream, topic galgo.Identifier, partition uint32) (n int) {
	t.Helper()
	b, err := c.Poll(context.Background(), client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: stream, Topic: topic,
		Partition: partition, Strategy: galgo.FromLast(), Count: 1,
	})
	if err != nil || b.Len() == 0 {
		return 0
	}
	for m := range b.Messages() {
		n = int(m.Offset) + 1
	}
	return n
}

// promised reads the views from a node's superblock with galgo inspect.
func promised(t *testing.T, s *server) (view, logView uint32) {
	t.Helper()
	out, status := run(t, os.Environ(), "inspect", "superblock", s.dir, "--output", "json", "--quiet")
	var report struct {
		State struct {
			View    uint32 `json:"view"`
			LogView uint32 `json:"log_view"`
		} `json:"state"`
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil || status != 0 {
		t.Fatalf("inspect superblock: %v, status %d\n%s", err, status, out)
	}
	return report.State.View, report.State.LogView
}

// Any node takes any request, and a client reads its own writes from that node at once.
func TestAnyNodeTakesAnyRequest(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.start()
	ctx := context.Background()
	for i, s := range f {
		c := s.dial()
		name := fmt.Sprint("of node ", i)
		made, err := c.CreateStream(ctx, name)
		if err != nil {
			t.Fatalf("node %d: %v\n%s", i, err, s.output)
		}
		stream, topic := galgo.NumericID(made.ID), galgo.NamedID("t")
		if _, err := c.CreateTopic(ctx, stream, client.TopicSpec{Name: "t", Partitions: 3}); err != nil {
			t.Fatalf("node %d: %v", i, err)
		}
		for n := range 30 {
			partition := uint32(n % 3)
			payload := fmt.Sprintf("%d of node %d", n, i)
			if _, err := c.SendMessages(ctx, stream, topic, galgo.ToPartition(partition), []galgo.Message{{Payload: []byte(payload)}}); err != nil {
				t.Fatalf("node %d, message %d: %v", i, n, err)
			}
			consumer := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(7)}
			b, err := c.Poll(ctx, client.PollRequest{
				Consumer: consumer, Stream: stream, Topic: topic, Partition: partition, Strategy: galgo.FromNext(), Count: 10, AutoCommit: true,
			})
			if err != nil || b.Len() != 1 {
				t.Fatalf("node %d, message %d: %d messages, %v", i, n, b.Len(), err)
			}
			for m := range b.Messages() {
				if string(m.Payload) != payload {
					t.Fatalf("node %d: got %q, want %q", i, m.Payload, payload)
				}
			}
			if o, ok, err := c.Offset(ctx, consumer, stream, topic, partition); err != nil || !ok || o.Stored != uint64(n/3) {
				t.Fatalf("node %d, message %d: stored offset %+v, %v, %v", i, n, o, ok, err)
			}
		}
		if err := c.DeleteStream(ctx, stream); err != nil {
			t.Errorf("node %d: %v", i, err)
		}
	}
	f.killAndVerify(t)
}

// A new user can sign in at any node at once. After a change of the password, every node accepts the
// new one at once and refuses the old one.
func TestAccountsHoldAtOnceAtAnyNode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3, "GALGO_LIMITS_LOGIN_SLOWDOWN=false")
	f.start()
	ctx := context.Background()
	admin := f[0].dial()
	for i := range 10 {
		name, id := fmt.Sprint("user", i), galgo.NamedID(fmt.Sprint("user", i))
		if _, err := admin.CreateUser(ctx, client.UserSpec{Name: name, Password: "first"}); err != nil {
			t.Fatal(err)
		}
		f[1+i%2].dial(client.WithPassword(name, "first"))
		if err := admin.ChangePassword(ctx, id, "first", "second"); err != nil {
			t.Fatal(err)
		}
		other := f[1+(i+1)%2]
		if c, err := client.Dial(ctx, other.address, client.WithPassword(name, "first")); !errors.Is(err, &galgo.Error{Code: galgo.CodeInvalidCredentials}) {
			t.Errorf("%s signs in by its old password: %v", name, err)
			if err == nil {
				c.Close()
			}
		}
		other.dial(client.WithPassword(name, "second"))
	}
}

// The message count of a topic includes all messages that were sent through the same node.
func TestCountsHaveWhatWasSent(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3)
	f.start()
	stream, topic := createTopic(t, f.dial(0), 3)
	var clients []*rawClient
	for _, s := range f {
		clients = append(clients, mustDialRaw(t, s.address))
	}
	sent := uint64(0)
	for round := range 30 {
		c := clients[round%3]
		for partition := range uint32(3) {
			if _, err := c.send("s", "t", partition, "m"); err != nil {
				t.Fatal(err)
			}
			sent++
		}
		body, err := c.ask(wire.CommandGetTopic, schema.TopicRequest{Stream: stream, Topic: topic})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := schema.DecodeTopicDetails(body); err != nil || got.MessagesCount != sent {
			t.Fatalf("node %d counts %d messages, %v, want %d", round%3, got.MessagesCount, err, sent)
		}
	}
}

// "galgo cluster status" succeeds when all nodes are up, and names one that is down.
func TestClusterStatus(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3)
	f.start()
	status := func() (string, int) {
		return run(t, append(os.Environ(), "GALGO_ADDRESS="+f[1].address), "cluster", "status", "--quiet")
	}
	until(t, "all is well", func() bool { _, code := status(); return code == 0 })
	idle := 0
	until(t, "the command's own logins show as no lag, five times in a row", func() bool {
		out, _ := run(t, append(os.Environ(), "GALGO_ADDRESS="+f[1].address), "cluster", "status", "-o", "json")
		if idle++; strings.Count(out, `"lag":0`) != 3 {
			idle = 0
		}
		return idle == 5
	})
	f[2].kill()
	var out string
	until(t, "a node is missing", func() bool {
		var code int
		out, code = status()
		return code == 1
	})
	if !strings.Contains(out, "n2") || !strings.Contains(out, "no") {
		t.Errorf("printed\n%s", out)
	}
	f[0].kill()
	until(t, "the only node is shown, though nobody can sign in", func() bool {
		out, code := status()
		return code == 1 && strings.Contains(out, f[1].address+"  ") && strings.Contains(out, " ms ")
	})
	f[0].start()
	f[2].start()
	until(t, "all is well again", func() bool { _, code := status(); return code == 0 })
}

// "galgo cluster step-down" works at any node, and clients under load see no error.
func TestStepDownUnderLoad(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f, admin, l := underLoad(t, 3)
	for i := range 6 {
		l.awaitMore(50)
		at := -1
		until(t, "somebody leads", func() bool { at = leader(t, admin); return at >= 0 })
		env := append(os.Environ(), "GALGO_ADDRESS="+f[(at+i)%3].address)
		until(t, "the metadata are given up", func() bool {
			out, status := run(t, env, "cluster", "step-down", fmt.Sprint("n", at), "--output", "json")
			return status == 0 && strings.Contains(out, `"group":0`) || leader(t, admin) != at
		})
		until(t, "another leads", func() bool { now := leader(t, admin); return now >= 0 && now != at })
	}
	l.awaitMore(50)
	l.end()
	f.verify(l)
	out, status := run(t, append(os.Environ(), "GALGO_ADDRESS="+f[1].address), "cluster", "status", "--groups", "--output", "json", "--quiet")
	if !strings.Contains(out, `"role":"primary"`) || !strings.Contains(out, `"log_view"`) {
		t.Errorf("status %d\n%s", status, out)
	}
	if out, status := run(t, append(os.Environ(), "GALGO_ADDRESS="+f[0].address), "cluster", "step-down", "nobody"); status != 2 {
		t.Errorf("status %d\n%s", status, out)
	}
	f.killAndVerify(t)
}

// A node with an empty directory does not join a running cluster by itself. With --replace it gets its
// data from the others, and its vote counts again.
func TestLostDiskIsReplaced(t *testing.T) {
	t.Parallel()
	f, probe := newFleet(t, 3, anyDisk), freeAddress(t)
	f[2].env = append(f[2].env, "GALGO_ADMIN_ADDRESS="+probe)
	f.start()
	admin := f.dial(0)
	stream, topic := createTopic(t, admin, 2)
	l := newLoad(t, f[0])
	c := f.dial(1)
	l.wg.Go(func() { l.produce(c, 0) })
	l.awaitMore(500)
	f[2].kill()
	l.awaitMore(100)
	if err := os.RemoveAll(f[2].dir); err != nil {
		t.Fatal(err)
	}
	out, status := run(t, f[2].environment(), "server")
	if status != 1 || !strings.Contains(out, "--replace") || !strings.Contains(out, "the cluster is already running") {
		t.Fatalf("an empty directory: status %d\n%s", status, out)
	}
	f[2].args = []string{"--replace"}
	f[2].start()
	f[2].args = nil
	until(t, "the replaced node is ready", func() bool { code, _ := healthOf(probe, "/readyz"); return code == 200 })
	f[0].kill()
	until(t, "the replaced node serves", func() bool { return count(t, f[2].dial(), stream, topic, 0) > 0 })
	l.awaitMore(500)
	l.end()
	f[0].start()
	f.verify(l)
	f.killAndVerify(t)
}

// A cluster of five works without two nodes, a backup and then the primary, and new clients can sign
// in.
func TestTwoOfFiveAreGone(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f, admin, l := underLoad(t, 5)
	l.awaitMore(100)
	at := leader(t, admin)
	gone := []int{(at + 1) % len(f), at}
	for _, i := range gone {
		f[i].kill()
		l.awaitMore(100)
	}
	for i, s := range f {
		if slices.Contains(gone, i) {
			continue
		}
		c := s.dial()
		if _, err := c.CreateStream(t.Context(), fmt.Sprint("by node ", i)); err != nil {
			t.Errorf("node %d: %v", i, err)
		}
		c.Close()
	}
	for _, i := range gone {
		f[i].start()
	}
	l.awaitMore(100)
	l.end()
	f.verify(l)
	f.killAndVerify(t)
}

// All nodes are killed at once, three times, and nothing that was acknowledged is lost.
func TestAllNodesKilledAtOnce(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f, _, l := underLoad(t, 3)
	for range 3 {
		l.awaitMore(200)
		for _, s := range f {
			s.kill()
		}
		f.start()
	}
	l.awaitMore(200)
	l.end()
	f.verify(l)
	f.killAndVerify(t)
}

// "galgo demo" kills primaries, succeeds, and leaves no files behind.
func TestDemo(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	env := append(os.Environ(), "TMPDIR="+dir, "GALGO_ROOT_USERNAME=somebody else")
	out, status := run(t, env, "demo", "--duration", "4s", "--every", "1s", "--output", "json")
	if status != 0 || !strings.Contains(out, `"primary_killed":`) || strings.Contains(out, `"primary_killed":0`) {
		t.Errorf("status %d\n%s", status, out)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

// run runs a command of galgo against a node.
func (f fleet) run(at int, line string) (output string, status int) {
	return run(f[at].t, os.Environ(), append([]string{"--tcp-server-address", f[at].address, "-u", "iggy", "-p", "iggy"}, strings.Fields(line)...)...)
}

// eventually repeats a command until it succeeds with a text.
func (f fleet) eventually(at int, line, text string) {
	f[at].t.Helper()
	until(f[at].t, fmt.Sprintf("galgo %s says %q", line, text), func() bool {
		out, status := f.run(at, line)
		if status == 0 && strings.Contains(out, text) {
			return true
		}
		f[at].t.Log(out)
		time.Sleep(300 * time.Millisecond) // Each login costs a password hash.
		return false
	})
}
