package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/groups"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/partition"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// cluster runs the engines of several nodes on one goroutine.
type cluster struct {
	homes []metadata.Home // see separateHomes
	t     testing.TB
	nodes []*world // nil: down
	disks []*memdisk.Disk
	mail  []vsr.Message
	lost  func(vsr.Message) bool
	kinds map[vsr.MessageKind]int // delivered messages of the metadata group
	data  map[vsr.MessageKind]int // delivered messages of partition groups
	bytes int                     // delivered bytes of partition checkpoints
	boot  uint64
	lives [8]uint64 // number of each node's present life
	cfg   config.Config
	// levelServed is Level1 unless a test changes it. The members then stay fixed, and a new disk needs no admission, which
	// is the work of package resize.
	levelServed schema.Level
	// restarts has a node that decides to stop started again; stopped counts how often.
	restarts bool
	stopped  int
}

// clusterNetwork carries what a node sends to the others.
type clusterNetwork struct{ c *cluster }

func (p clusterNetwork) Send(f membership.Frame) { p.c.mail = append(p.c.mail, f.Message) }

var clusterTiming = vsr.Timing{
	HeartbeatTicks: 3, RetransmitTicks: 3, ElectionTicks: 15, ViewChangeTicks: 15, RepeatTicks: 4,
	ProbeTicks: 4, ProbeAttempts: 3, RepairTicks: 4, TransferRounds: 5,
}

func newCluster(t testing.TB, n int, cfg config.Config) *cluster {
	c := &cluster{t: t, nodes: make([]*world, n), disks: make([]*memdisk.Disk, n), lost: func(vsr.Message) bool { return false }, boot: 1, cfg: cfg, levelServed: schema.Level1}
	c.kinds, c.data = make(map[vsr.MessageKind]int), make(map[vsr.MessageKind]int)
	for i := range n {
		c.disks[i] = memdisk.New(memdisk.Options{})
		c.start(i, false)
	}
	return c
}

func (c *cluster) start(i int, replace bool) {
	c.t.Helper()
	if err := c.startOn(i, c.disks[i], replace); err != nil {
		c.t.Fatalf("node %d: %v", i, err)
	}
}

// startOn starts a node on a disk, and returns the error if the disk is refused.
func (c *cluster) startOn(i int, d disk.Disk, replace bool) error {
	c.boot++
	w := &world{t: c.t, disk: d, rng: rand.New(rand.NewPCG(uint64(i), c.boot)), now: 1_000_000 + c.boot*1000, patience: 4}
	e, err := Open(d, c.options(i, w, replace))
	if err != nil {
		return err
	}
	w.engine = e
	c.nodes[i], c.lives[i] = w, c.boot
	return nil
}

func (c *cluster) options(i int, w *world, replace bool) Options {
	return Options{
		Members: groups.NewMembers(metadata.Home{}, c.cfg.ConsumerGroup.RebalancingTimeout),
		Keys:    keysOf(i),
		Config:  c.cfg, Clock: w, Random: w.rng.Uint64, Tails: worldTails, SegmentFiles: 64, UnsyncedSegments: 64, SyncApart: worldApart,
		Node: membership.NodeID(i), Nodes: len(c.nodes), Boot: c.boot, Replace: replace, Network: clusterNetwork{c}, Timing: clusterTiming, ChooseNodes: worldChooseNodes,
		LevelServed: c.levelServed,
		Loop: func() Loop {
			l := &inlineLoop{}
			w.loops = append(w.loops, l)
			return l
		},
		Fail: func(err error) { w.failed = errors.Join(w.failed, err) },
		Note: func(msg string, args ...any) { c.t.Log(append([]any{i, msg}, args...)...) },
	}
}

func (c *cluster) kill(i int) {
	c.nodes[i] = nil
	c.disks[i] = c.disks[i].Kill()
}

func (c *cluster) lose(i int) {
	c.nodes[i] = nil
	c.disks[i] = memdisk.New(memdisk.Options{})
}

// dropCrashed takes a node down whose disk has crashed.
func (c *cluster) dropCrashed(i int) {
	if w := c.nodes[i]; w != nil {
		if m, ok := w.disk.(*crashingDisk); ok && m.dead {
			c.nodes[i] = nil
		}
	}
}

// round runs everything that can happen without time passing, and then one tick on every node.
func (c *cluster) round() {
	for c.pass() {
	}
	c.tick()
}

// pass has each node do one step and then delivers their messages. It reports whether anything
// happened.
func (c *cluster) pass() (busy bool) {
	for i, w := range c.nodes {
		if w != nil && w.failed == nil {
			busy = w.step() || busy
		}
		c.dropCrashed(i)
	}
	mail := c.mail
	c.mail = nil
	for _, m := range mail {
		if w := c.nodes[m.To]; w != nil && !c.lost(m) {
			head, body := vsr.AppendFrame(nil, &m)
			got, err := vsr.DecodeFrame(append(head, body...))
			if err != nil {
				c.t.Fatal(err)
			}
			if m.Group == vsr.MetadataGroup {
				c.kinds[m.Kind]++
			} else {
				c.data[m.Kind]++
				if m.Kind == vsr.MessageChunk {
					c.bytes += len(m.Data)
				}
			}
			w.engine.Deliver(membership.Frame{Message: got})
			busy = true
		}
	}
	return busy
}

// tick passes one unit of time on every node.
func (c *cluster) tick() {
	for i, w := range c.nodes {
		if w == nil {
			continue
		}
		if w.failed != nil {
			if !c.restarts {
				c.t.Fatalf("node %d failed: %v", i, w.failed)
			}
			c.stopped++
			c.kill(i)
			c.start(i, false)
			continue
		}
		for j := range w.loops {
			w.driver(j).Tick()
			w.driver(j).Turn()
		}
	}
}

const roundsMax = 2000

// until runs rounds until cond is true.
func (c *cluster) until(what string, cond func() bool) {
	c.t.Helper()
	for range roundsMax {
		if cond() {
			return
		}
		c.round()
	}
	c.t.Fatalf("not within %d ticks: %s", roundsMax, what)
}

// asking tries one node after the other until one accepts the request.
func (c *cluster) asking(what string, ask func(w *world, done func(ok bool))) {
	c.t.Helper()
	waiting, finished := false, false
	next := 0
	c.until(what, func() bool {
		for n := 0; !waiting && !finished && n < len(c.nodes); n++ {
			w := c.nodes[next%len(c.nodes)]
			next++
			if w != nil {
				waiting = true
				ask(w, func(ok bool) { waiting, finished = false, finished || ok })
			}
		}
		return finished
	})
}

// metadata runs a metadata operation, at whichever node takes it, and returns the answer.
func (c *cluster) metadata(req metadata.Request) (reply metadata.Response) {
	c.t.Helper()
	c.asking(fmt.Sprintf("operation %v is answered", req.Operation), func(w *world, done func(bool)) {
		w.engine.Metadata(req, func(r metadata.Response) { reply = r; done(r.Outcome == metadata.OutcomeReply) })
	})
	return reply
}

func (c *cluster) send(group uint64, payload string) {
	c.t.Helper()
	c.asking("send is answered", func(w *world, done func(bool)) {
		w.engine.Send(partition.SendRequest{Group: group, Batch: batchOf(payload)}, func(r partition.SendReply) {
			done(r.Code == galgo.CodeOK)
		})
	})
}

func (c *cluster) all(group uint64, want int) {
	c.t.Helper()
	for i, w := range c.nodes {
		if w == nil {
			continue
		}
		c.until(fmt.Sprintf("node %d has %d messages of group %d", i, want, group), func() bool {
			f, ok := w.engine.Stats(group)
			return ok && f.Messages == uint64(want)
		})
	}
}

// raise gives the cluster the newest level, at which the metadata stores its nodes.
func (c *cluster) raise() { c.raiseTo(schema.LevelKnown) }

func (c *cluster) raiseTo(level schema.Level) {
	raise := metadata.RaiseLevel{Level: level, ID: metadata.ClusterID{1}}
	for i, w := range c.nodes {
		raise.Founders = append(raise.Founders, topology.NodeInfo{ID: membership.NodeID(i), Name: fmt.Sprint("n", i), Disk: w.engine.disk.Node})
	}
	c.metadata(metadata.Request{Operation: schema.OperationRaiseLevel, Body: raise.Encode()})
}

func (c *cluster) begin() (admin *session, group func(topic string, partition uint32) uint64) {
	c.t.Helper()
	body, err := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64}}.Encode()
	if err != nil {
		c.t.Fatal(err)
	}
	c.metadata(metadata.Request{Operation: schema.OperationBootstrap, Body: body})
	id := galgo.ClientID{9}
	r := c.metadata(metadata.Request{Operation: schema.OperationRegister, Client: id, Body: rootPassword(1)})
	admin = &session{id: id, epoch: r.Op}
	c.call(admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil))
	return admin, func(topic string, partition uint32) (found uint64) {
		c.until("the group is known", func() bool {
			for _, w := range c.nodes {
				if w != nil && found == 0 {
					found = w.group("s", topic, partition)
				}
			}
			return found != 0
		})
		return found
	}
}

func (c *cluster) call(s *session, op schema.Operation, body []byte) metadata.Response {
	s.request++
	return c.metadata(metadata.Request{Operation: op, Client: s.id, Session: s.epoch, Request: s.request, Body: body})
}

func TestThreeNodesReplicate(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, group := c.begin()
	c.call(admin, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 1}.Append(nil))
	g := group("t", 0)
	for i := range 20 {
		c.send(g, fmt.Sprint("m", i))
	}
	sent := 20
	for victim := range 3 {
		c.kill(victim)
		for i := range 5 {
			c.send(g, fmt.Sprint("without", victim, i))
		}
		c.call(admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: fmt.Sprint("x", victim)}.Append(nil))
		c.start(victim, false)
		sent += 5
	}
	for _, w := range c.nodes {
		c.until("messages are the same everywhere", func() bool {
			f, ok := w.engine.Stats(g)
			return ok && f.Messages >= uint64(sent)
		})
	}
}

// everything polls all messages of a group on a node.
func (c *cluster) everything(i int, group uint64) []string {
	c.t.Helper()
	var got []string
	c.until(fmt.Sprintf("node %d can be read", i), func() bool {
		var plan partition.Plan
		read := false
		c.nodes[i].engine.Poll(backend.PollRequest{Group: group, Strategy: galgo.FromOffset(0), Count: 1 << 20, Plan: &plan}, func(r backend.PollReply) {
			if r.Code == galgo.CodeOK {
				payloads, err := payloadsOf(&plan, 0)
				if err != nil {
					c.t.Fatal(err)
				}
				got, read = payloads, true
			}
		})
		c.round()
		return read
	})
	return got
}

// equal waits until all nodes have exactly these messages of a group.
func (c *cluster) equal(group uint64, want []string) {
	c.t.Helper()
	c.all(group, len(want))
	for i, w := range c.nodes {
		if w != nil {
			if got := c.everything(i, group); !slices.Equal(got, want) {
				c.t.Errorf("node %d has %q, want %q", i, got, want)
			}
		}
	}
}

// checkpoints has every node take a checkpoint of the metadata and of each shard.
func (c *cluster) checkpoints() {
	c.t.Helper()
	for _, w := range c.nodes {
		if w == nil {
			continue
		}
		for i, d := range w.engine.Drivers() {
			done := false
			w.loops[i].Post(func() { d.Checkpoint(func(error) { done = true }) })
			c.until("a checkpoint ends", func() bool { return done })
		}
	}
}

func (c *cluster) createTopic(s *session, name string) {
	c.t.Helper()
	c.call(s, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: name, Partitions: 1}.Append(nil))
}

// A node was away until the others released the part of their logs that it lacks. It takes their
// checkpoints, of the metadata and of the partitions, and then votes.
func TestNodeFarBehindTakesCheckpoints(t *testing.T) {
	for _, lost := range []bool{false, true} {
		t.Run(fmt.Sprintf("disk lost %v", lost), func(t *testing.T) {
			c := newCluster(t, 3, worldConfig())
			admin, group := c.begin()
			c.createTopic(admin, "t")
			g := group("t", 0)
			var want []string
			send := func(n int) {
				for range n {
					want = append(want, fmt.Sprint("m", len(want)))
					c.send(g, want[len(want)-1])
				}
			}
			send(5)
			c.equal(g, want)
			if lost {
				c.lose(2)
			} else {
				c.kill(2)
			}
			send(300)
			for i := range 300 {
				c.call(admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: fmt.Sprint("x", i)}.Append(nil))
			}
			c.checkpoints()
			send(5)
			c.createTopic(admin, "u")
			c.checkpoints()
			for _, i := range []int{0, 1} {
				if first := c.nodes[i].engine.meta.LogFirst(); first < 300 {
					t.Fatalf("node %d still has op %d in its log", i, first)
				}
			}
			c.start(2, lost)
			c.equal(g, want)
			u := group("u", 0)
			c.send(u, "only")
			c.kill(0)
			send(5) // needs the vote of the node that came back
			c.equal(g, want)
			c.equal(u, []string{"only"})
			c.start(0, false)
			c.equal(g, want)
			if c.kinds[vsr.MessageChunk] == 0 || c.data[vsr.MessageChunk] == 0 {
				t.Errorf("no checkpoint was sent: %d pieces of the metadata, %d of partitions", c.kinds[vsr.MessageChunk], c.data[vsr.MessageChunk])
			}
		})
	}
}

// A node takes checkpoints from its peers and loses power at each of its disk calls in turn. After
// the next start it has everything.
func TestTransferCutAtEachDiskCall(t *testing.T) {
	testenv.Long(t)
	cfg := worldConfig()
	cfg.WAL.FileSize = 8 << 10
	base := newCluster(t, 3, cfg)
	admin, group := base.begin()
	base.createTopic(admin, "t")
	g := group("t", 0)
	var want []string
	send := func(c *cluster, n int) {
		for range n {
			want = append(want, fmt.Sprint("m", len(want)))
			c.send(g, want[len(want)-1])
		}
	}
	send(base, 3)
	base.equal(g, want)
	base.kill(2)
	for i := range 20 {
		send(base, 2)
		base.call(admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: fmt.Sprint("x", i)}.Append(nil))
	}
	base.checkpoints()
	send(base, 2)
	for k := 1; ; k++ {
		c := &cluster{t: t, nodes: make([]*world, 3), disks: make([]*memdisk.Disk, 3), lost: base.lost, boot: base.boot + uint64(2*k), cfg: cfg}
		c.kinds, c.data = make(map[vsr.MessageKind]int), make(map[vsr.MessageKind]int)
		for i := range 3 {
			c.disks[i] = base.disks[i].Kill()
		}
		c.start(0, false)
		c.start(1, false)
		m := &crashingDisk{Disk: c.disks[2], left: k}
		err := c.startOn(2, m, false)
		if err != nil && !errors.Is(err, memdisk.ErrCrashed) {
			t.Fatalf("call %d: %v", k, err)
		}
		c.until("the node is up to date or dead", func() bool {
			if m.dead {
				c.nodes[2] = nil
				return true
			}
			f, ok := c.nodes[2].engine.Stats(g)
			streams := slices.Collect(c.nodes[2].engine.View().Streams())
			return ok && f.Messages == uint64(len(want)) && len(streams) == 21
		})
		if m.dead {
			c.disks[2] = c.disks[2].PowerLoss(rand.New(rand.NewPCG(uint64(k), 7)))
			c.start(2, false)
		}
		m.left = 0 // the transfer is complete: later disk calls are not part of it
		c.equal(g, want)
		if !m.dead {
			if c.kinds[vsr.MessageChunk] == 0 || c.data[vsr.MessageChunk] == 0 {
				t.Error("no checkpoint was sent")
			}
			t.Logf("%d crash points", k-1)
			return
		}
	}
}

// separateHomes gives each node its own home, so that a member is local to only one of them.
func (c *cluster) separateHomes() {
	c.homes = make([]metadata.Home, len(c.nodes))
	for i, w := range c.nodes {
		c.homes[i] = metadata.Home{Replica: membership.NodeID(i), Boot: c.lives[i]}
		*w.groups() = *groups.NewMembers(c.homes[i], c.cfg.ConsumerGroup.RebalancingTimeout)
		w.groups().Attach(w.engine.View, w.engine.poll, func(uint64) bool { return true })
	}
}
