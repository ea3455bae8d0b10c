package engine

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard/meta"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// firstStream is the stream "s" in the memory of a node; nil if the node has none yet.
func (c *cluster) firstStream(i int) *metadata.Stream {
	for s := range c.nodes[i].engine.View().Streams() {
		return s
	}
	return nil
}

// served is the name of that stream as clients of a node get it; "" if they get none.
func (c *cluster) served(i int) string {
	if s := c.firstStream(i); s != nil && c.nodes[i].engine.Current() {
		return s.Name
	}
	return ""
}

func (c *cluster) allServe(name string) {
	c.t.Helper()
	for i, w := range c.nodes {
		if w != nil {
			c.until(fmt.Sprintf("node %d serves the name %q", i, name), func() bool { return c.served(i) == name })
		}
	}
}

// A name changes in the memory of the leader. It was served for good, and a replaced node copied it.
func TestWrongNameInTheLeaderIsMended(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, _ := c.begin()
	c.allServe("s")
	c.firstStream(0).Name = "x"
	for i := range 5 {
		c.call(admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: fmt.Sprint("n", i)}.Append(nil))
		c.checkpoints()
	}
	if c.served(0) == "x" {
		t.Error("the wrong name is served after five checkpoints")
	}
	c.lose(2)
	c.start(2, true)
	c.allServe("s")
	c.kill(0)
	c.start(0, false)
	c.allServe("s")
	if _, ok := c.nodes[0].engine.View().Stream(galgo.NamedID("n4")); !ok {
		t.Error("the last stream is lost")
	}
}

// comparing is a cluster of three with one partition that has messages.
type comparing struct {
	*cluster
	admin *session
	group uint64
	want  []string
}

const compareTicks = 50

func newComparing(t *testing.T) *comparing {
	cfg := worldConfig()
	cfg.Cluster.Timing.Compare = compareTicks * Tick
	c := &comparing{cluster: newCluster(t, 3, cfg)}
	admin, group := c.begin()
	c.createTopic(admin, "t")
	c.admin, c.group = admin, group("t", 0)
	c.more(3)
	c.equal(c.group, c.want)
	c.allServe("s")
	return c
}

func (c *comparing) more(n int) {
	for range n {
		c.want = append(c.want, fmt.Sprint("m", len(c.want)))
		c.send(c.group, c.want[len(c.want)-1])
	}
}

// change moves the metadata to an op of which no majority is remembered.
func (c *comparing) change() {
	c.call(c.admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: fmt.Sprint("n", c.admin.request)}.Append(nil))
}

func (c *comparing) machine(i int) *partition.Machine {
	e := c.nodes[i].engine
	return e.data[e.shardOf(c.group)].Machine(vsr.GroupID(c.group))
}

func (c *comparing) standing(i int) replica.Verdict { return c.status(i, 0).Verdict }

// holds checks a condition for the time of several comparisons.
func (c *comparing) holds(what string, cond func() bool) {
	c.t.Helper()
	for range 4 * compareTicks {
		if c.round(); !cond() {
			c.t.Fatalf("not always: %s", what)
		}
	}
}

// stopped waits for a dispute about the metadata, and checks that it lasts.
func (c *comparing) stopped(nodes ...int) {
	c.t.Helper()
	all := func() bool {
		return !slices.ContainsFunc(nodes, func(i int) bool { return c.standing(i)&replica.Disputed == 0 || c.served(i) != "" })
	}
	c.until("the state is disputed", all)
	c.holds("the state is disputed", all)
}

// unnoticed has names change in memory and get into checkpoints while no hash arrives.
func (c *comparing) unnoticed(names ...string) {
	c.lost = func(m vsr.Message) bool { return m.Kind == vsr.MessageHash }
	c.change()
	c.level()
	for i, name := range names {
		c.firstStream(i).Name = name
	}
	c.checkpoints()
}

// level waits until all nodes that run have the metadata of the first.
func (c *comparing) level() {
	c.until("all are at one op", func() bool {
		return !slices.ContainsFunc(c.nodes, func(w *world) bool { return w != nil && w.engine.CommitOp() != c.nodes[0].engine.CommitOp() })
	})
}

func (c *comparing) noticed() { c.lost = func(vsr.Message) bool { return false } }

func TestIdlePartitionIsMended(t *testing.T) {
	for victim := range 3 {
		c := newComparing(t)
		c.checkpoints()
		c.machine(victim).CorruptState(7)
		c.until("the state is replaced", func() bool { return c.machine(victim).CorruptionMark() == 0 && c.status(victim, c.group).Verdict == 0 })
		c.kill((victim + 1) % 3)
		c.more(2)
		c.equal(c.group, c.want)
	}
}

// The wrong replica is needed for each commit while it is mended, as the third has gone.
func TestOutvotedReplicaKeepsWhatItAcknowledged(t *testing.T) {
	c := newComparing(t)
	leader := c.leader(c.group)
	victim, third := (leader+1)%3, (leader+2)%3
	c.machine(victim).CorruptState(7)
	c.until("it is outvoted", func() bool { return c.status(victim, c.group).Verdict == replica.Outvoted })
	c.kill(third)
	c.more(20)
	c.until("the state is replaced", func() bool { return c.machine(victim).CorruptionMark() == 0 })
	c.kill(leader)
	c.start(third, false)
	c.equal(c.group, c.want)
}

func TestTwoThatDifferWaitForTheThird(t *testing.T) {
	c := newComparing(t)
	c.unnoticed("x")
	c.kill(2)
	c.noticed()
	c.stopped(0, 1)
	c.more(1) // other groups go on
	c.lost = func(m vsr.Message) bool { return m.Kind == vsr.MessageHash }
	c.kill(0)
	c.start(0, false)
	c.holds("a restart ends no dispute", func() bool { return c.served(0) == "" })
	c.noticed()
	c.start(2, false)
	c.allServe("s")
}

func TestOperatorDecidesAmongThreeThatDiffer(t *testing.T) {
	c := newComparing(t)
	if err := replica.Trust(c.disks[2], 0); !errors.Is(err, replica.ErrNotDisputed) {
		t.Errorf("trust without a dispute: %v", err)
	}
	c.unnoticed("x", "y")
	c.noticed()
	c.stopped(0, 1, 2)
	c.kill(2)
	if err := replica.Trust(c.disks[2], 0); err != nil {
		t.Fatal(err)
	}
	c.start(2, false)
	c.allServe("s")
	c.until("all marks are gone", func() bool { return c.standing(0)|c.standing(1)|c.standing(2) == 0 })
}

func TestReplacedNodeCopiesNoContradictedState(t *testing.T) {
	c := newComparing(t)
	c.unnoticed("x")
	c.lose(2)
	c.start(2, true)
	c.noticed()
	c.holds("the new node has no wrong name", func() bool { return c.firstStream(2) == nil || c.firstStream(2).Name == "s" })
	c.stopped(0, 1)
}

// A node that lags copies the wrong state while the right one is away. Two of three then have it.
func TestCopyIsNoSecondWitness(t *testing.T) {
	c := newComparing(t)
	c.kill(2)
	c.change()
	c.unnoticed("x")
	c.kill(1)
	c.noticed()
	c.start(2, false)
	c.allServe("x")
	c.kill(2)
	c.start(2, false)
	c.start(1, false)
	c.stopped(0, 1, 2)
}

func TestHashesOfAnotherVersionRaiseNoAlarm(t *testing.T) {
	c := newComparing(t)
	c.lost = func(m vsr.Message) bool {
		if m.Kind != vsr.MessageHash {
			return false
		}
		m.Rest = &vsr.Rest{Offset: m.Offset + 1}
		m.Identity[0] ^= 1 + m.From
		c.nodes[m.To].engine.Deliver(membership.Frame{Message: m})
		return true
	}
	c.change()
	c.holds("all are sound", func() bool { return c.standing(0)|c.standing(1)|c.standing(2) == 0 })
}

func TestNodeThatDoesNotCompareServesWhatItHas(t *testing.T) {
	c := newComparing(t)
	c.unnoticed("x", "y")
	c.noticed()
	c.stopped(0, 1, 2)
	c.cfg.Cluster.Timing.Compare = 0
	c.kill(1)
	c.start(1, false)
	c.until("it serves", func() bool { return c.served(1) == "y" })
}

// With its wrong name a node refuses a topic that the others make, and gives its group to the next.
func TestWrongPartitionsStopTheNode(t *testing.T) {
	c := newComparing(t)
	c.unnoticed("s", "x")
	c.kill(1)
	c.start(1, false)
	c.createTopic(c.admin, "u")
	for _, stream := range []galgo.Identifier{galgo.NamedID("x"), galgo.NumericID(0)} {
		c.call(c.admin, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Name: fmt.Sprint("v", c.admin.request), Partitions: 2}.Append(nil))
	}
	c.level()
	c.noticed()
	c.until("the node stops", func() bool {
		for c.pass() {
		}
		return errors.Is(c.nodes[1].failed, meta.ErrPartitionsDiverged)
	})
	c.kill(1)
	if err := c.startOn(1, c.disks[1], false); !errors.Is(err, meta.ErrPartitionsDiverged) {
		t.Errorf("the next start: %v", err)
	}
}

func TestBatchThatChangesInMemoryIsNeitherServedNorWritten(t *testing.T) {
	for _, first := range []string{"poll", "write", "poll of a written batch"} {
		t.Run(first, func(t *testing.T) {
			c := newComparing(t)
			if first == "poll of a written batch" {
				c.checkpoints()
			}
			c.machine(0).Store().CorruptBatch(1, 8*len(batchOf("m1"))-1)
			if first == "write" {
				c.checkpoints()
				c.round()
			} else if _, err := c.nodes[0].poll(c.group, 0); !errors.Is(err, partition.ErrStale) {
				t.Fatalf("the poll is not repeated: %v", err)
			}
			c.equal(c.group, c.want)
			c.checkpoints()
			c.kill(0)
			c.start(0, false)
			c.equal(c.group, c.want)
		})
	}
}

// A condemned state is replaced although its hash is right. A segment that it has begun in a wrong
// place goes with it.
func TestCondemnedStateIsReplaced(t *testing.T) {
	c := newComparing(t)
	c.checkpoints()
	c.kill(0)
	c.condemn(0, "metadata/standing", 0)
	c.condemn(0, "shards/0/standing", c.group)
	c.start(0, false)
	if err := disk.Replace(c.disks[0], fmt.Sprintf("%s/%020d.log", segment.Dir(c.group), 2), [][]byte{batchOf("m2")}); err != nil {
		t.Fatal(err)
	}
	c.equal(c.group, c.want)
	c.allServe("s")
	if c.kinds[vsr.MessageChunk] == 0 || c.data[vsr.MessageChunk] == 0 {
		t.Error("it serves without a checkpoint of another")
	}
}

// No replica has a sound copy of such a batch. That must not make all checkpoints fail.
func TestBatchThatWasDamagedBeforeTheLogStopsNoCheckpoint(t *testing.T) {
	c := newComparing(t)
	damaged := batchOf("m3")
	damaged[len(damaged)-1] ^= 1
	c.nodes[c.leader(c.group)].engine.Send(partition.SendRequest{Group: c.group, Batch: damaged}, func(partition.SendReply) {})
	c.all(c.group, 4)
	c.checkpoints()
	c.checkpoints()
	if s := c.status(0, c.group); s.Saved != s.Head {
		t.Errorf("op %d of %d is in a checkpoint", s.Saved, s.Head)
	}
}

func TestIdleGroupIsComparedOncePerInterval(t *testing.T) {
	c := newComparing(t)
	c.holds("the first rounds pass", func() bool { return true })
	clear(c.data)
	c.holds("all are sound", func() bool { return c.status(0, c.group).Verdict == 0 })
	if frames := c.data[vsr.MessageRequestHash] + c.data[vsr.MessageHash]; frames < 3*8 || frames > 4*8 {
		t.Errorf("%d frames in four intervals, want 8 in each", frames)
	}
}

// The primary of the partition grants, by its wrong name, a purge that the others refuse.
func TestOutvotedMetadataPurgesNothing(t *testing.T) {
	c := newComparing(t)
	c.unnoticed("s", "x")
	c.noticed()
	c.until("it is outvoted", func() bool { return c.standing(1) == replica.Outvoted })
	c.lost = func(m vsr.Message) bool {
		return m.Kind == vsr.MessageHash || m.Kind == vsr.MessageRequestHash || m.Kind == vsr.MessageOffer
	}
	c.round()
	for range 2 { // the second start finds the purge in its log
		c.kill(1)
		c.start(1, false)
		c.until("it leads the partition", func() bool {
			for _, i := range []int{0, 2} {
				_, _ = c.nodes[i].engine.data[0].StepDown(vsr.GroupID(c.group))
			}
			return c.status(1, c.group).Primary
		})
		c.call(c.admin, schema.OperationPurgeStream, schema.StreamRequest{Stream: galgo.NamedID("x")}.Append(nil))
		c.change()
		c.level()
		if p, _ := c.nodes[1].engine.View().PartitionOf(c.group); p.PurgeGeneration == 0 {
			t.Fatal("the wrong node has not granted the purge")
		}
		c.holds("the messages stay", func() bool { return c.machine(0).Generation() == 0 })
	}
}

func TestDisputedPartitionDoesNotPinTheLog(t *testing.T) {
	c := newComparing(t)
	c.createTopic(c.admin, "u")
	c.cfg.WAL.Limit = 4 << 10
	for i := range 3 {
		c.kill(i)
	}
	c.start(0, false)
	c.start(1, false)
	c.machine(0).CorruptState(7)
	c.until("it is disputed", func() bool { return c.status(0, c.group).Verdict == replica.Disputed })
	for range 100 {
		c.send(c.group+1, "other")
	}
	if s := c.status(0, c.group); s.Saved != s.CommitMin {
		t.Errorf("op %d of %d is in a checkpoint", s.Saved, s.CommitMin)
	}
}

func TestCondemnedStateIsReplacedByPeersThatDoNotCompare(t *testing.T) {
	c := newComparing(t)
	c.lost = func(m vsr.Message) bool { return m.Kind == vsr.MessageHash || m.Kind == vsr.MessageRequestHash }
	c.kill(1)
	c.condemn(1, "metadata/standing", 0)
	c.start(1, false)
	c.change()
	c.allServe("s")
}

func (c *comparing) condemn(i int, dir string, group uint64) {
	if err := errors.Join(c.disks[i].MkdirAll(dir), disk.Replace(c.disks[i], fmt.Sprintf("%s/%020d.condemned", dir, group), nil)); err != nil {
		c.t.Fatal(err)
	}
}
