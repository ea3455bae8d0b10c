package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker/groups"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/recovery"
	"galgo/internal/cluster/resize"
	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// disaster is a cluster whose nodes are stopped, started and lost one by one. It has the topic s.t.
type disaster struct {
	*testing.T
	cfg   []config.Config
	disks []*memdisk.Disk
	nodes []*running
}

var streamS, topicT = galgo.NamedID("s"), galgo.NamedID("t")

func newDisaster(t *testing.T, cfg []config.Config) *disaster {
	d := &disaster{T: t, cfg: cfg, nodes: make([]*running, len(cfg))}
	for i := range cfg {
		c := &cfg[i]
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", peer.SecretMin)}
		c.Cluster.Rebalance.Settled, c.System.Shards = 100*time.Millisecond, 2
		c.System.Encryption = config.Encryption{Enabled: true, Key: strings.Repeat(string(rune('A'+i)), 42) + "A="}
		d.disks = append(d.disks, empty())
	}
	return d
}

func (d *disaster) must(_ any, err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *disaster) start(nodes ...int) {
	d.Helper()
	for _, i := range nodes {
		d.nodes[i] = begin(d.T, d.cfg[i], d.disks[i])
	}
	d.serve(nodes...)
}

func (d *disaster) serve(nodes ...int) {
	d.Helper()
	for _, i := range nodes {
		d.nodes[i].serves(d.T)
	}
}

// kill keeps the disks as they are before the nodes write their last checkpoints.
func (d *disaster) kill(nodes ...int) {
	for _, i := range nodes {
		d.disks[i] = d.nodes[i].disk.Kill()
		d.nodes[i].stop()
	}
	for _, i := range nodes {
		d.nodes[i].ends(d.T)
	}
}

// await starts nodes, and returns when they await the command.
func (d *disaster) await(flag bool, nodes ...int) {
	d.Helper()
	for _, i := range nodes {
		c, awaits := d.cfg[i], make(chan struct{})
		c.Cluster.AwaitRecovery = flag
		log := slog.New(onMessage{slog.DiscardHandler, func(msg string) {
			if strings.HasPrefix(msg, "awaiting") {
				close(awaits)
			}
		}})
		p := beginWith(d.T, Options{Config: c, Log: log}, d.disks[i])
		d.nodes[i] = p
		select {
		case <-awaits:
		case <-p.ready:
			d.Fatalf("node %d serves", i)
		case err := <-p.ended:
			p.ended <- err
			d.Fatalf("node %d: %v", i, err)
		}
	}
}

func (d *disaster) recover(at int, r recovery.Request) (string, error) {
	report, err := Recover(d.Context(), d.cfg[at], nil, Extras{}, r)
	return summary(report), err
}

func summary(r recovery.Report) string {
	text := string(r.Outcome)
	for _, g := range r.Partitions {
		text += fmt.Sprintf(", %s:%d %s %s %d", g.Topic, g.Partition, g.Action, g.Winner, g.End)
	}
	return text
}

func (d *disaster) recovers(at int, r recovery.Request, want string) {
	d.Helper()
	if got, err := d.recover(at, r); got != want || err != nil {
		d.Fatalf("%s, %v; want %s", got, err, want)
	}
}

func (d *disaster) refuses(at int, r recovery.Request, want string) {
	d.Helper()
	_, err := d.recover(at, r)
	wantRefusal(d.T, err, want)
}

func (d *disaster) dial(at int) *client.Client {
	d.Helper()
	c, err := client.Dial(d.Context(), d.nodes[at].node.Addr().String(), client.WithPassword("iggy", "iggy"), client.WithRetryBudget(time.Minute), client.WithConnectTimeout(time.Minute))
	d.must(nil, err)
	d.Cleanup(func() { c.Close() })
	return c
}

func (d *disaster) createTopic(c *client.Client, partitions uint32) {
	d.Helper()
	d.must(c.CreateStream(d.Context(), "s"))
	d.must(c.CreateTopic(d.Context(), streamS, client.TopicSpec{Name: "t", Partitions: partitions}))
}

// send sends each letter in a batch of its own. A capital is repeated, so that it is written directly to a segment.
func (d *disaster) send(c *client.Client, partition uint32, letters string) {
	d.Helper()
	for _, letter := range []byte(letters) {
		payload := bytes.Repeat([]byte{letter}, 64)
		if letter < 'a' {
			payload = append(payload, testenv.Noise(int(d.cfg[0].Partition.WriteOnceFrom))...)
		}
		d.must(c.SendMessages(d.Context(), streamS, topicT, galgo.ToPartition(partition), []galgo.Message{{Payload: payload}}))
	}
}

// has waits until a node serves exactly some letters.
func (d *disaster) has(at int, partition uint32, want string) {
	d.Helper()
	c := d.dial(at)
	defer c.Close()
	eventuallyNil(d.T, func() error {
		b, err := c.Poll(d.Context(), client.PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: streamS, Topic: topicT, Partition: partition, Strategy: galgo.FromOffset(0), Count: 100,
		})
		if err != nil {
			return err
		}
		var got []byte
		for m := range b.Messages() {
			got = append(got, m.Payload[0])
		}
		if string(got) != want {
			return fmt.Errorf("node %d has %q in partition %d, want %q", at, got, partition, want)
		}
		return nil
	})
}

var threeLost = []string{"n2", "n3", "n4"}

const ofTwoSurvivors = ", s.t:0 forced n1 4, s.t:1 forced n0 0, s.late:0 forced n1 0"

// twoOfFive leaves the founders n0 and n1. n0 has missed two messages and a topic, and only the lost nodes have
// the last message.
func twoOfFive(t *testing.T) *disaster {
	d := newDisaster(t, members(t, 5))
	d.start(0, 1, 2, 3, 4)
	c := d.dial(4)
	d.createTopic(c, 2)
	d.send(c, 0, "ab")
	d.has(0, 0, "ab")
	d.kill(0)
	d.must(c.CreateTopic(d.Context(), streamS, client.TopicSpec{Name: "late", Partitions: 1}))
	d.send(c, 0, "Cd")
	d.has(1, 0, "abCd")
	d.kill(1)
	d.send(c, 0, "x")
	c.Close()
	d.kill(2, 3, 4)
	return d
}

func TestRecoveryOfFounders(t *testing.T) {
	t.Parallel()
	d := twoOfFive(t)
	yes := recovery.Request{Lost: threeLost, Yes: true}
	d.refuses(0, yes, "start the survivors with --await-recovery")
	d.await(true, 0)
	d.refuses(0, yes, `node "n1" at`)
	d.await(true, 1, 2)
	d.refuses(0, yes, `node "n2" is named as lost, but responds`)
	d.refuses(0, recovery.Request{Lost: threeLost[1:], Yes: true}, "every group has a quorum")
	d.kill(2)
	d.start(2, 3, 4)
	d.refuses(0, yes, `node "n3" is named as lost, but responds`)
	d.kill(2, 3, 4)
	d.refuses(0, recovery.Request{Lost: append([]string{"n9"}, threeLost...), Yes: true}, "no such node")
	d.refuses(0, recovery.Request{Lost: threeLost, Empty: []string{"s.t:2"}, Yes: true}, "no such topic or partition")
	d.recovers(0, recovery.Request{Lost: threeLost}, "planned"+ofTwoSurvivors)
	if planned, _ := recovery.HasPlan(d.disks[0]); planned {
		t.Fatal("a plan is stored without --yes")
	}
	d.recovers(1, yes, "recovered"+ofTwoSurvivors)
	d.serve(0, 1)
	d.send(d.dial(0), 0, "e")
	d.send(d.dial(1), 1, "z")
	d.has(0, 0, "abCde")

	for _, lost := range []int{2, 3, 4} { // Together they are a quorum of every old epoch.
		d.nodes[lost] = begin(t, d.cfg[lost], d.disks[lost])
	}
	for _, lost := range []int{2, 3, 4} {
		_, err := d.nodes[lost].ends(t)
		wantRefusal(t, err, "was named as lost")
	}
	d.kill(0, 1)
	d.keepsDisplaced(0, 1)
	d.await(true, 0, 1)
	d.recovers(0, yes, "recovered")
	d.serve(0, 1)

	d.cfg[3].Replace, d.disks[3] = true, empty()
	d.start(3)
	eventuallyNil(t, func() error {
		for a := range d.nodes[3].node.engine.View().Assignments() {
			if a.Recorded.Len() != 3 {
				return fmt.Errorf("%+v has not grown", a)
			}
		}
		return nil
	})
	d.kill(1)
	d.has(3, 0, "abCde")
	d.has(3, 1, "z")
}

// The metadata keeps its only voter, and the partitions of the other node have no copy.
func TestPartitionWithoutACopy(t *testing.T) {
	t.Parallel()
	d := newDisaster(t, strangers(t, 2))
	d.start(0)
	s := d.nodes[0].node.cluster.services.Load().Resize
	d.start(1)
	eventuallyNil(t, func() error {
		if n := s.Nodes(t.Context()).Nodes[1]; n.State != "active" {
			return errors.New(n.State)
		}
		return nil
	})
	c := d.dial(0)
	d.createTopic(c, 4)
	var closed []uint32
	for p := range d.nodes[0].node.engine.View().AllPartitions() {
		d.send(c, p.ID, "a")
		if _, there := d.nodes[0].node.engine.View().MemberID(p.Group, 1); there {
			closed = append(closed, p.ID)
		}
	}
	c.Close()
	d.kill(0, 1)
	d.await(true, 0)
	d.refuses(0, recovery.Request{Lost: []string{"n1"}, Yes: true}, "name those partitions with --empty")
	d.recovers(0, recovery.Request{Lost: []string{"n1"}, Empty: []string{fmt.Sprint("s.t:", closed[0])}, Yes: true},
		fmt.Sprintf("recovered, s.t:%d emptied  0, s.t:%d closed  0", closed[0], closed[1]))
	d.serve(0)
	c = d.dial(0)
	d.send(c, closed[0], "b")
	d.has(0, closed[0], "b")
	d.resumes(c, closed[0], 1, "b")
	d.has(0, closed[0]^1, "a")
	d.must(nil, c.DeleteTopic(t.Context(), streamS, topicT))
	eventuallyNil(t, func() error {
		if n, stays := d.nodes[0].node.engine.View().Node(1); stays {
			return fmt.Errorf("%+v stays", n)
		}
		return nil
	})
}

// The survivor has only learners: of the metadata, and of a partition whose reassignment waits for a third node.
func TestRecoveryFromLearners(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDisaster(t, strangers(t, 2))
	d.start(0)
	founder := d.nodes[0].node
	c := d.dial(0)
	d.createTopic(c, 1)
	d.send(c, 0, "aB")
	d.start(1)
	absent := topology.NodeInfo{Name: "absent", Disk: topology.DiskID{1}, Addresses: []topology.Address{{Listener: resize.PeerListener, HostPort: members(t, 1)[0].Cluster.Nodes[0].PeerAddress()}}}
	d.must(founder.cluster.admit(t.Context(), resize.JoinRequest(absent, false)))
	a, _ := founder.engine.View().Assignment(1)
	move := topology.ReassignOp{Step: topology.ReassignRequest, Groups: []topology.ReassignEntry{a.Entry(0, 1, 2)}}
	d.must(nil, founder.runOperation(t.Context(), schema.OperationReassign, move.Encode()))
	d.send(c, 0, "cd")
	eventuallyNil(t, func() error {
		if got, want := d.applied(1), d.applied(0); got != want {
			return fmt.Errorf("the learner has applied %d ops of %d", got, want)
		}
		return nil
	})
	c.Close()
	d.kill(0, 1)
	d.await(true, 1)
	d.recovers(1, recovery.Request{Lost: []string{"n0", "absent"}, Yes: true}, "recovered, s.t:0 forced n1 4")
	d.serve(1)
	d.send(d.dial(1), 0, "e")
	d.has(1, 0, "aBcde")
}

// applied returns the last op that a node has applied in group 1.
func (d *disaster) applied(at int) vsr.Op {
	op, e := make(chan vsr.Op), d.nodes[at].node.engine
	d.nodes[at].node.loops[2].Post(func() { s, _ := e.Status(1); op <- s.CommitMin })
	return <-op
}

// Only the survivor has the op that creates a topic, so it has not created its replica. The op may have been acknowledged.
func TestRecoveryKeepsUncommittedOps(t *testing.T) {
	t.Parallel()
	d := newDisaster(t, members(t, 3))
	for i := range d.cfg {
		d.cfg[i].System.Encryption, d.cfg[i].Cluster.Timing.HeartbeatTimeout = config.Encryption{}, time.Minute
	}
	d.start(0, 1, 2)
	c := d.dial(0)
	d.must(c.CreateStream(t.Context(), "s"))
	for _, backup := range d.disks[1:] {
		backup.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpWrite, Times: memdisk.Forever})
	}
	go c.CreateTopic(t.Context(), streamS, client.TopicSpec{Name: "uncommitted", Partitions: 1})
	eventuallyNil(t, func() error {
		for _, b := range d.disks[0].Files() {
			if bytes.Contains(b, []byte("uncommitted")) {
				return nil
			}
		}
		return errors.New("the op is not in the log")
	})
	c.Close()
	d.kill(0, 1, 2)
	d.await(true, 0)
	d.recovers(0, recovery.Request{Lost: []string{"n1", "n2"}, Yes: true}, "recovered, s.uncommitted:0 forced n0 0")
	d.serve(0)
	d.must(d.dial(0).SendMessages(t.Context(), streamS, galgo.NamedID("uncommitted"), galgo.ToPartition(0), []galgo.Message{{Payload: []byte("a")}}))
}

// Lost nodes that have only been cut off remove the survivor. It must not obey them.
func TestLostNodeCannotExpelASurvivor(t *testing.T) {
	t.Parallel()
	d := newDisaster(t, members(t, 3))
	d.start(0, 1, 2)
	s := d.nodes[1].node.cluster.services.Load().Resize
	c := d.dial(0)
	c.Close()
	d.kill(0)
	eventuallyNil(t, func() error {
		return s.Remove(t.Context(), adminapi.NodeRemoval{Name: "n0", Dead: true, FewerReplicas: true})
	})
	eventuallyNil(t, func() error {
		if _, stays := d.nodes[1].node.engine.View().Node(0); stays {
			return errors.New("n0 is not removed")
		}
		return nil
	})
	d.kill(1, 2)
	d.await(true, 0)
	d.recovers(0, recovery.Request{Lost: []string{"n1", "n2"}, Yes: true}, "recovered")
	d.serve(0)
	d.kill(0)

	// The start dials the configured founders before it has read its metadata.
	d.start(1, 2)
	d.start(0)
	d.createTopic(d.dial(0), 1)

	// A disk in memory may have been read before their refusal arrives.
	starting := &cluster{boot: 1, node: &Node{log: slog.New(slog.DiscardHandler), fatal: func(err error) { t.Errorf("the start ends with %v", err) }}}
	starting.refused(peer.ErrRemoved)
}

// The partition has applied purges that the surviving metadata lacks.
func TestMetadataOlderThanAPurge(t *testing.T) {
	t.Parallel()
	d := newDisaster(t, members(t, 3))
	d.start(0, 1, 2)
	c := d.dial(0)
	d.createTopic(c, 1)
	d.send(c, 0, "ab")
	old := d.disks[0].Clone().Files()
	for range 20 { // more than the generations that the first purge after a recovery skips anyway
		d.must(nil, c.PurgeTopic(t.Context(), streamS, topicT))
	}
	d.send(c, 0, "c")
	d.has(0, 0, "c")
	c.Close()
	d.kill(0, 1, 2)
	for _, name := range d.disks[0].Names() {
		if b, ok := old[name]; strings.HasPrefix(name, "metadata/") && ok {
			d.disks[0].Put(name, b)
		}
	}
	d.await(true, 0)
	d.recovers(0, recovery.Request{Lost: []string{"n1", "n2"}, Yes: true}, "recovered, s.t:0 forced n0 1")
	d.serve(0)
	d.has(0, 0, "c")
	c = d.dial(0)
	d.must(nil, c.PurgeTopic(t.Context(), streamS, topicT))
	d.send(c, 0, "d")
	d.has(0, 0, "d")
}

func TestRecoveryOfACorruptLog(t *testing.T) {
	t.Parallel()
	d := newDisaster(t, members(t, 3))
	for i := range d.cfg {
		d.cfg[i].System.Encryption = config.Encryption{}
	}
	d.start(0, 1, 2)
	c := d.dial(0)
	d.createTopic(c, 1)
	d.send(c, 0, "aqCde")
	d.has(0, 0, "aqCde")
	c.Close()
	d.kill(0, 1, 2)
	for name, b := range d.disks[0].Files() {
		if at := bytes.Index(b, bytes.Repeat([]byte{'q'}, 64)); at >= 0 && strings.HasSuffix(name, ".wal") {
			d.disks[0].FlipBit(name, int64(at), 0)
		}
	}
	d.await(true, 0)
	r := recovery.Request{Lost: []string{"n1", "n2"}, Yes: true}
	d.refuses(0, r, "no copy with all committed ops of s.t:0")
	r.AcceptCorruption = true
	d.recovers(0, r, "recovered, s.t:0 forced n0 1")
	d.serve(0)
	d.send(d.dial(0), 0, "Fg")
	d.kill(0)
	d.start(0)
	d.has(0, 0, "aFg")
}

// offline returns the options with which a founder opens its disk.
func (d *disaster) offline(i int) engine.Options {
	keys, err := Keys(d.cfg[i].System.Encryption)
	d.must(nil, err)
	return engine.Options{
		Config: d.cfg[i], Keys: keys, Node: membership.NodeID(i), Nodes: len(d.cfg), Clock: wallClock{}, Clocks: newClocks(), Random: randomUint64, Tails: int64(d.cfg[i].TailsMemory()),
		SegmentFiles: 8, UnsyncedSegments: 8, Members: groups.NewMembers(metadata.Home{}, time.Second), Fail: func(error) {}, Note: func(string, ...any) {},
	}
}

// cutting breaks a connection when the command is about to send a request of some kind.
type cutting struct {
	net.Conn
	kind int
}

func (c *cutting) Write(b []byte) (int, error) {
	if int(b[0]) == c.kind {
		c.Close()
	}
	return c.Conn.Write(b)
}

// The kinds of these requests.
const cutPrepare, cutCommit = 4, 5

// direct runs the command on disks without nodes and links. It cuts the connection to each node at a request, unless that is 0.
func (d *disaster) direct(disks map[int]*memdisk.Disk, r recovery.Request, cuts ...int) (string, error) {
	var serving sync.WaitGroup
	defer serving.Wait()
	for i, n := range d.cfg[0].Cluster.Nodes {
		r.Configured = append(r.Configured, topology.NodeInfo{ID: membership.NodeID(i), Name: n.Name, Addresses: []topology.Address{{Listener: resize.PeerListener, HostPort: n.Name}}})
		if disks[i] != nil {
			r.Addresses = append(r.Addresses, n.Name)
		}
	}
	r.Dial = func(_ context.Context, to peer.Node) (net.Conn, string, error) {
		i := int(to.Address[1] - '0')
		if disks[i] == nil {
			return nil, "", net.ErrClosed
		}
		s, err := recovery.Open(disks[i], func() engine.Options { return d.offline(i) })
		if err != nil {
			return nil, "", err
		}
		near, far := net.Pipe()
		serving.Go(func() { s.Serve(far); far.Close() })
		if i < len(cuts) {
			near = &cutting{near, cuts[i]}
		}
		return near, to.Address, nil
	}
	report, err := recovery.Run(d.Context(), r)
	return summary(report), err
}

// inventory describes what a disk has, without the numbers that depend on the attempt.
func (d *disaster) inventory(i int, disk *memdisk.Disk) (text string, metadataEpoch uint32) {
	d.Helper()
	in, state, err := engine.Survey(disk, d.offline(i))
	d.must(nil, err)
	if planned, _ := recovery.HasPlan(disk); planned {
		d.Errorf("node %d still has a plan", i)
	}
	for _, c := range in.Partitions {
		a, _ := state.Assignment(uint64(c.Group))
		text += fmt.Sprintf("%d: %v %v, op %d, offset %d; ", c.Group, c.Epoch == a.Epoch, c.Members, c.Commit, c.NextOffset)
	}
	return text, uint32(in.Metadata.Epoch)
}

func (d *disaster) survivors() map[int]*memdisk.Disk {
	return map[int]*memdisk.Disk{0: d.disks[0].Clone(), 1: d.disks[1].Clone()}
}

// wantDirect expects a summary, or a part of an error.
func (d *disaster) wantDirect(disks map[int]*memdisk.Disk, r recovery.Request, cut int, text string) {
	d.Helper()
	if got, err := d.direct(disks, r, cut); err == nil && got != text || err != nil && !strings.Contains(err.Error(), text) {
		d.Fatalf("%s, %v; want %s", got, err, text)
	}
}

func TestInterruptedRecovery(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := twoOfFive(t)
	yes, cancel := recovery.Request{Lost: threeLost, Yes: true}, recovery.Request{Cancel: true, Yes: true}
	want := d.wantDirect
	whole := d.survivors()
	want(whole, yes, 0, "recovered"+ofTwoSurvivors)
	want(whole, cancel, 0, "nothing_to_cancel")

	// Each call of each disk is the last before a crash.
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range 2 {
		expected, _ := d.inventory(i, whole[i])
		for call := 1; ; call += testenv.Stride() {
			disks := d.survivors()
			disks[i] = memdisk.CrashAt(call, rng)
			for name, b := range d.disks[i].Files() {
				disks[i].Put(name, b)
			}
			for _, dir := range []string{"metadata/snapshot", "groups", "shards/0/checkpoint", "shards/1/checkpoint"} { // Files omits empty directories.
				if _, err := disks[i].List(dir); err != nil {
					disks[i].Put(dir+"/keep.tmp", nil)
				}
			}
			if _, err := d.direct(disks, yes, 0); err == nil {
				t.Logf("node %d has made %d calls", i, call)
				break
			}
			if call%3 == 0 {
				disks[i] = disks[i].Kill()
			} else {
				disks[i] = disks[i].PowerLoss(rng)
			}
			if got, err := d.direct(disks, yes, 0); err != nil {
				t.Fatalf("node %d, call %d: %s, %v", i, call, got, err)
			}
			got, epoch := d.inventory(i, disks[i].PowerLoss(nil))
			if _, other := d.inventory(1-i, disks[1-i]); got != expected || epoch != other {
				t.Fatalf("node %d, call %d: %s in epoch %d, want %s in epoch %d", i, call, got, epoch, expected, other)
			}
		}
	}

	// Only n1 has prepared.
	disks := d.survivors()
	want(disks, yes, cutPrepare, "unfinished")
	want(map[int]*memdisk.Disk{1: disks[1]}, cancel, 0, "may have committed")
	want(disks, cancel, 0, "cancelled")
	if _, epoch := d.inventory(1, disks[1]); epoch != 0 {
		t.Errorf("after the cancellation the metadata is in epoch %d", epoch)
	}

	// Only n1 has committed. n0 must not start, and may not cancel.
	want(disks, yes, cutCommit, "unfinished")
	want(disks, cancel, 0, "cannot be cancelled")
	d.disks[0] = disks[0].Clone()
	d.await(false, 0)

	// Then n1 is lost too. n0 goes on from its own copies, with other numbers than n1.
	_, committed := d.inventory(1, disks[1])
	d.recovers(0, recovery.Request{Lost: slices.Concat(threeLost, []string{"n1"}), Yes: true}, "recovered, s.t:0 forced n0 2, s.t:1 forced n0 0")
	d.serve(0)
	d.has(0, 0, "ab")
	if a, _ := d.nodes[0].node.engine.View().Assignment(0); uint32(a.Epoch) <= committed {
		t.Errorf("the metadata is in epoch %d, and the lost node in %d", a.Epoch, committed)
	}
}

// Three of seven nodes survive. n1 has the best copies, and is the only one that commits the first plan.
func TestRecoveryWithSeveralPlans(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDisaster(t, members(t, 7))
	for i := range d.cfg {
		d.cfg[i].Cluster.Rebalance.Settled = time.Hour // All seven keep voting.
	}
	d.start(0, 1, 2, 3, 4, 5, 6)
	c := d.dial(6)
	d.createTopic(c, 1)
	placed := []backend.PartitionMove{{Group: 1, Step: topology.ReassignPin, Nodes: []membership.NodeID{0, 1, 3, 4, 5}}}
	eventuallyNil(t, func() error {
		a, _ := d.nodes[6].node.engine.View().Assignment(1)
		if a.Recorded.Set() == membership.SetOf(placed[0].Nodes...) && !a.Reassigning() {
			return nil
		}
		return fmt.Errorf("%+v, %v", a, d.nodes[6].node.cluster.services.Load().Resize.Move(t.Context(), placed))
	})
	d.send(c, 0, "ab")
	d.has(0, 0, "ab")
	d.has(2, 0, "ab")
	d.kill(0, 2)
	d.must(c.CreateStream(t.Context(), "late"))
	d.send(c, 0, "c")
	d.has(1, 0, "abc")
	d.must(d.dial(1).Stream(t.Context(), galgo.NamedID("late")))
	c.Close()
	d.kill(1, 3, 4, 5, 6)

	lost, cancel := []string{"n3", "n4", "n5", "n6"}, recovery.Request{Cancel: true, Yes: true}
	yes, without := recovery.Request{Lost: lost, Yes: true}, func(name string) recovery.Request {
		return recovery.Request{Lost: append([]string{name}, lost...), Yes: true}
	}
	first := map[int]*memdisk.Disk{0: d.disks[0], 1: d.disks[1], 2: d.disks[2]}
	interrupt := func(disks map[int]*memdisk.Disk, r recovery.Request, cuts ...int) {
		t.Helper()
		_, err := d.direct(disks, r, cuts...)
		wantRefusal(t, err, "unfinished")
	}
	interrupt(first, yes, cutCommit, 0, cutCommit)
	copyOf := func(nodes ...int) map[int]*memdisk.Disk {
		disks := map[int]*memdisk.Disk{}
		for _, i := range nodes {
			disks[i] = first[i].Clone()
		}
		return disks
	}
	wantOneEpoch := func(disks map[int]*memdisk.Disk) {
		t.Helper()
		epochs := map[uint32]bool{}
		for i, disk := range disks {
			_, epoch := d.inventory(i, disk)
			epochs[epoch] = true
		}
		if len(epochs) != 1 {
			t.Fatalf("the survivors are in the epochs %v", epochs)
		}
	}

	// A missing survivor stops the recovery. If it is lost, it must leave the cluster.
	disks := copyOf(0, 1)
	d.wantDirect(disks, yes, 0, `node "n2" at`)
	d.wantDirect(disks, without("n2"), 0, "recovered")
	wantOneEpoch(disks)
	if _, state, _ := engine.Survey(disks[0], d.offline(0)); len(slices.Collect(state.Nodes())) != 2 {
		t.Errorf("the cluster has the nodes %v", slices.Collect(state.Nodes()))
	}

	// A second plan without n1 reaches only n0, and then n1 returns.
	disks = copyOf(0, 2)
	interrupt(disks, without("n1"), 0, 0, cutPrepare)
	disks[1] = first[1].Clone()
	d.wantDirect(disks, yes, 0, "recovered")
	wantOneEpoch(disks)

	// Only n1 commits a second plan too. A third one without n1 must get other numbers than that.
	disks = copyOf(0, 1)
	interrupt(disks, without("n2"), cutCommit)
	_, second := d.inventory(1, disks[1])
	alone := map[int]*memdisk.Disk{0: disks[0]}
	d.wantDirect(alone, recovery.Request{Lost: append([]string{"n1", "n2"}, lost...), Yes: true}, 0, "recovered, s.t:0 forced n0 2")
	if _, third := d.inventory(0, disks[0]); third <= second {
		t.Errorf("the third plan has epoch %d, and the second %d", third, second)
	}

	// The second plan reaches both, and neither commits it. They must not go back to the metadata that n1 has left.
	disks = copyOf(0, 2)
	interrupt(disks, without("n1"), cutCommit, 0, cutCommit)
	d.wantDirect(disks, cancel, 0, "may have committed")
	disks[1] = first[1].Clone()
	d.wantDirect(disks, cancel, 0, "cannot be cancelled")
	d.wantDirect(disks, yes, 0, "recovered")
	for i, disk := range disks {
		d.disks[i] = disk
	}
	d.start(0, 1, 2)
	d.has(0, 0, "abc")
}
