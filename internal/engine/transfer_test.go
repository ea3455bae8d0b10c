package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/shard/data"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// behind is a cluster of three in which node 2 is down. The others have released the part of their
// logs that it lacks, of the metadata and of the partition.
type behind struct {
	*cluster
	admin   *session
	group   uint64
	sent    []string
	streams int
}

func newBehind(t *testing.T) *behind {
	cfg := worldConfig()
	cfg.WAL.FileSize = 8 << 10
	b := &behind{cluster: newCluster(t, 3, cfg), streams: 1}
	admin, group := b.begin()
	b.createTopic(admin, "t")
	b.admin, b.group = admin, group("t", 0)
	b.more(3)
	b.equal(b.group, b.sent)
	b.kill(2)
	b.leave()
	return b
}

func (b *behind) more(n int) { b.sent = b.sendMany(b.group, b.sent, n) }

func (b *behind) stream() {
	b.call(b.admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: fmt.Sprint("x", b.streams)}.Append(nil))
	b.streams++
}

// leave has the other nodes work on and release their logs.
func (b *behind) leave() {
	b.t.Helper()
	for range 10 {
		b.more(2)
		b.stream()
	}
	b.checkpoints()
	b.more(2)
}

// caughtUp waits until node 2 has everything.
func (b *behind) caughtUp() {
	b.t.Helper()
	b.equal(b.group, b.sent)
	b.until("node 2 has the metadata", func() bool {
		return len(slices.Collect(b.nodes[2].engine.View().Streams())) == b.streams
	})
}

// named matches files whose names contain all parts.
func named(parts ...string) func(string) bool {
	return func(name string) bool {
		return !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(name, p) })
	}
}

// The disk fails at some step while a node takes a checkpoint from a peer. The node tries the step
// again, or stops and completes the transfer after its next start. In the end it has everything.
func TestTransferOverFaults(t *testing.T) {
	var b *behind
	const metadata, partition = "metadata/transfer/", "shards/0/transfer/"
	isLog := func(name string) bool {
		return strings.HasSuffix(name, ".log") && b.nodes[2] != nil && b.status(2, b.group).Transferring && b.data[vsr.MessageSum] > 0
	}
	type fault struct {
		memdisk.Fault
		stops int // how often the node stops
	}
	faults := map[string]fault{
		"segment not made":        {memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Match: named(".log", ".staged"), Times: 2}, 0},
		"segment not counted":     {memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRename, Match: named(".log", ".staged")}, 0},
		"segment not copied":      {memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpWrite, Match: isLog, Keep: 10}, 0},
		"copy not synced":         {memdisk.Fault{Class: memdisk.SyncFailure, Match: isLog}, 1},
		"staged not read":         {memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead, Match: named(".staged")}, 0},
		"index not written":       {memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Match: named(".index", ".staged")}, 0},
		"install not written":     {memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpWrite, Match: named(partition, ".install"), Times: 2}, 0},
		"install not synced":      {memdisk.Fault{Class: memdisk.SyncFailure, Match: named(partition, ".install")}, 0},
		"install not renamed":     {memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRename, Match: named(partition, ".install")}, 0},
		"install not in dir":      {memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: named("shards/0/transfer")}, 0},
		"segment not written":     {memdisk.Fault{Class: memdisk.ShortWrite, Keep: 10, Match: named(".log", ".staged")}, 0},
		"segment not synced":      {memdisk.Fault{Class: memdisk.SyncFailure, Match: named(".log", ".staged")}, 1},
		"segments not in dir":     {memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: named("groups/")}, 1},
		"log not synced":          {memdisk.Fault{Class: memdisk.SyncFailure, Match: named("shards/0/wal"), At: 2}, 1},
		"snapshot not named":      {memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRename, Match: named(metadata, ".part")}, 0},
		"name not synced":         {memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: named("metadata/snapshot")}, 1},
		"superblock not written":  {memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpCreate, Match: named("superblock"), Times: 5}, 0},
		"superblock not synced":   {memdisk.Fault{Class: memdisk.SyncFailure, Match: named("superblock")}, 0},
		"checkpoint not written":  {memdisk.Fault{Class: memdisk.NoSpace, Match: named(".ckpt"), Times: 3}, 0},
		"log of metadata refused": {memdisk.Fault{Class: memdisk.SyncFailure, Match: named("metadata/wal"), At: 2}, 1},
	}
	for name, f := range map[string]memdisk.Fault{
		"no directory":       {Class: memdisk.NoSpace, Ops: memdisk.OpMkdirAll, Match: named(strings.TrimSuffix(metadata, "/"))},
		"offer not made":     {Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Match: named(metadata, ".offer"), Times: 2},
		"offer not written":  {Class: memdisk.NoSpace, Ops: memdisk.OpWrite, Match: named(metadata, ".offer")},
		"offer not synced":   {Class: memdisk.SyncFailure, Match: named(metadata, ".offer")},
		"offer not renamed":  {Class: memdisk.Fail, Ops: memdisk.OpRename, Match: named(metadata, ".offer")},
		"offer not in dir":   {Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: named(strings.TrimSuffix(metadata, "/"))},
		"part not made":      {Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Match: named(metadata, ".part"), Times: 2},
		"part not opened":    {Class: memdisk.Fail, Ops: memdisk.OpOpen, Match: named(metadata, ".part"), Times: 2},
		"piece not written":  {Class: memdisk.NoSpace, Ops: memdisk.OpWrite, Match: named(metadata, ".part"), Keep: 100, Times: 3},
		"piece lost":         {Class: memdisk.LostWrite, Match: named(metadata, ".part")},
		"part not read":      {Class: memdisk.Fail, Ops: memdisk.OpRead, Match: named(metadata, ".part")},
		"part not read late": {Class: memdisk.Fail, Ops: memdisk.OpRead, Match: named(metadata, ".part"), At: 2},
		"part not sized":     {Class: memdisk.Fail, Ops: memdisk.OpSize, Match: named(metadata, ".part")},
		"part not synced":    {Class: memdisk.SyncFailure, Match: named(metadata, ".part")},
	} {
		faults["metadata, "+name] = fault{f, 0}
	}
	for name, f := range faults {
		t.Run(name, func(t *testing.T) {
			b = newBehind(t)
			b.start(2, false)
			b.disks[2].Inject(f.Fault)
			b.restarts = true
			disk := b.disks[2]
			b.caughtUp()
			if disk.Fired() == 0 || b.stopped != f.stops {
				t.Errorf("the fault came %d times, the node stopped %d times, want %d", disk.Fired(), b.stopped, f.stops)
			}
			if b.kinds[vsr.MessageChunk] == 0 || b.data[vsr.MessageChunk] == 0 {
				t.Error("no checkpoint was sent")
			}
			b.kill(2)
			b.start(2, false)
			b.caughtUp()
		})
	}
}

// A checkpoint from a peer is complete on disk, but no checkpoint table names it yet. The next
// offer must not replace it, also after a restart: the node has nothing else to start from.
func TestNextTransferWaitsForTheTable(t *testing.T) {
	b := newBehind(t)
	b.disks[2].Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead, Match: named(".staged"), Times: memdisk.Forever}) // at the installation
	b.start(2, false)
	b.until("the files are refused", func() bool { return b.disks[2].Fired() > 0 })
	b.kill(2)
	b.disks[2].Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Match: named(".ckpt"), Times: memdisk.Forever})
	b.lost = func(m vsr.Message) bool { return m.From == 2 || m.To == 2 }
	b.start(2, false)
	b.leave()
	asked := false
	b.lost = func(m vsr.Message) bool {
		asked = asked || m.From == 2 && m.Kind == vsr.MessageRequestOffer && uint64(m.Group) == b.group
		if m.From == 2 && m.Kind == vsr.MessageRequestChunk && uint64(m.Group) == b.group {
			t.Error("the next transfer has begun")
		}
		return false
	}
	b.until("the node asks for the next", func() bool { return asked })
	for range 10 {
		b.round()
	}
	b.kill(2)
	b.lost = func(vsr.Message) bool { return false }
	b.start(2, false)
	b.caughtUp()
}

// A client waits for a purge that reaches the node as part of a checkpoint from a peer. The client
// is answered, even if nothing else happens in the partition.
func TestPurgeThatComesWithACheckpoint(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, group := c.begin()
	c.createTopic(admin, "t")
	g := group("t", 0)
	want := c.sendMany(g, nil, 3)
	c.equal(g, want)
	c.until("node 0 leads the metadata", func() bool { return c.status(0, 0).Primary })
	c.lost = func(m vsr.Message) bool { return uint64(m.Group) == g && m.To == 0 }
	answered := false
	admin.request++
	c.nodes[0].engine.Metadata(metadata.Request{
		Operation: schema.OperationPurgeTopic, Client: admin.id, Session: admin.epoch, Request: admin.request, Body: topicBody("t"),
	}, func(r metadata.Response) { answered = r.Outcome == metadata.OutcomeReply })
	c.until("the others have purged", func() bool {
		f, ok := c.nodes[1].engine.Stats(g)
		return ok && f.Messages == 0
	})
	c.checkpoints()
	if answered {
		t.Fatal("answered before it is done here")
	}
	c.lost = func(vsr.Message) bool { return false }
	c.until("the purge is answered", func() bool { return answered })
	if c.data[vsr.MessageChunk] == 0 {
		t.Error("no checkpoint was sent")
	}
	c.equal(g, nil)
}

// A message for another replica is dropped before it reaches a consensus core.
func TestMessagesForAnotherReplicaAreDropped(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, group := c.begin()
	c.createTopic(admin, "t")
	g := group("t", 0)
	c.sendMany(g, nil, 1)
	for _, id := range []uint64{0, g} {
		before := c.status(1, id)
		m := vsr.Message{Kind: vsr.MessageStartViewChange, From: 2, To: 0, Group: vsr.GroupID(id), Incarnation: before.Incarnation, Boot: 1 << 40, View: before.State.View + 7}
		c.nodes[1].engine.Deliver(membership.Frame{Message: m})
		for c.nodes[1].step() {
		}
		if after := c.status(1, id); after.State != before.State {
			t.Errorf("group %d went from %+v to %+v", id, before.State, after.State)
		}
		m.To = 1
		c.nodes[1].engine.Deliver(membership.Frame{Message: m})
		for c.nodes[1].step() {
		}
		if after := c.status(1, id); after.State.View != m.View {
			t.Errorf("group %d did not take its own message: %+v", id, after.State)
		}
	}
}

// A group is removed at each step of taking its checkpoint from a peer. Neither its files nor the
// received parts are left.
func TestGroupRemovedDuringATransfer(t *testing.T) {
	testenv.Long(t)
	for step := 0; ; step++ {
		b := newBehind(t)
		u := func() uint64 { return b.nodes[0].group("s", "u", 0) }
		b.createTopic(b.admin, "u")
		b.until("there is another topic", func() bool { return u() != 0 })
		b.lost = func(m vsr.Message) bool { return uint64(m.Group) == b.group && m.To == 2 }
		b.start(2, false)
		b.until("node 2 has the metadata, which would make the group again", func() bool { return b.nodes[2].group("s", "u", 0) != 0 })
		b.lost = func(vsr.Message) bool { return false }
		b.untilGathering()
		for range step {
			b.pass()
		}
		ended := !b.gathering()
		e := b.nodes[2].engine // node 2 removes the group now, the others when the metadata says so
		e.onData(b.group, func(d *data.Shard) { d.Remove(vsr.GroupID(b.group), false) }, func() {})
		b.call(b.admin, schema.OperationDeleteTopic, topicBody("t"))
		b.until("the group is gone on node 2", func() bool {
			_, there := b.nodes[2].engine.Stats(b.group)
			return !there
		})
		for range 20 {
			b.round()
		}
		for _, name := range b.disks[2].Names() {
			if strings.Contains(name, fmt.Sprintf("%020d", b.group)) && (strings.HasPrefix(name, "groups/") || strings.HasPrefix(name, "shards/0/transfer/")) {
				t.Errorf("step %d: %s is still there", step, name)
			}
		}
		b.send(u(), "still served")
		b.equal(u(), []string{"still served"})
		b.kill(2)
		b.start(2, false)
		b.equal(u(), []string{"still served"})
		if ended || t.Failed() {
			t.Logf("%d steps", step)
			return
		}
		if step > 500 {
			t.Fatal("the transfer does not end")
		}
	}
}

// gathering reports whether node 2 is fetching or installing the partition's checkpoint.
func (b *behind) gathering() bool {
	return b.status(2, b.group).Transferring || b.disks[2].Bytes(fmt.Sprintf("shards/0/transfer/%020d.install", b.group)) != nil
}

// untilGathering runs single steps until node 2 begins to take the checkpoint of the partition.
func (b *behind) untilGathering() {
	b.t.Helper()
	for range 10 * roundsMax {
		if b.gathering() {
			return
		}
		if !b.pass() {
			b.tick()
		}
	}
	b.t.Fatal("the transfer does not begin")
}

// A node is stopped in order at each step of taking a checkpoint. Its disk jobs end first, and the
// next start continues the transfer.
func TestCloseDuringATransfer(t *testing.T) {
	testenv.Long(t)
	for step, over := 0, false; !over; step++ {
		b := newBehind(t)
		b.start(2, false)
		b.untilGathering()
		for range step {
			b.pass()
		}
		over = !b.gathering()
		b.lost = isolated(2)
		for b.nodes[2].step() {
		}
		if err := b.nodes[2].engine.Close(); err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
		b.kill(2)
		b.lost = func(vsr.Message) bool { return false }
		b.start(2, false)
		b.caughtUp()
	}
}

// A node takes its own checkpoints all the time while it takes those of a peer.
func TestCheckpointsDuringATransfer(t *testing.T) {
	b := newBehind(t)
	b.start(2, false)
	for range 200 {
		if !b.pass() {
			b.tick()
		}
		w := b.nodes[2]
		for i, d := range w.engine.Drivers() {
			w.loops[i].Post(func() { d.Checkpoint(func(error) {}) })
		}
	}
	b.caughtUp()
	if b.kinds[vsr.MessageChunk] == 0 || b.data[vsr.MessageChunk] == 0 {
		t.Error("no checkpoint was sent")
	}
	b.kill(2)
	b.start(2, false)
	b.caughtUp()
}

// A node keeps offering the same snapshot of the metadata while it has no newer one. So the parts
// that a peer received before it was restarted remain useful.
func TestOffersStayTheSame(t *testing.T) {
	b := newBehind(t)
	offers := map[vsr.Offer]bool{}
	b.lost = func(m vsr.Message) bool {
		if m.Kind == vsr.MessageOffer && m.Group == vsr.MetadataGroup {
			offers[m.Offer] = true
		}
		return m.Kind == vsr.MessageChunk
	}
	for range 3 {
		b.stream() // an op that the snapshot does not cover
		b.start(2, false)
		for range 100 {
			b.round()
		}
		b.kill(2)
	}
	if len(offers) != 1 {
		t.Errorf("%d different offers", len(offers))
	}
}

// A node installed a snapshot from a peer, but the sync of the file's name failed, and the node
// was restarted. The start relies on that snapshot, and the next transfer removes the parts that
// it was made of. The next power loss must not take the snapshot away.
//
// It fails if the start does not write such a snapshot anew.
func TestSnapshotOfAPeerWhoseNameIsInDoubt(t *testing.T) {
	b := newBehind(t)
	b.start(2, false)
	b.disks[2].Inject(memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: named("metadata/snapshot"), At: 2}) // the first is for its copy
	b.restarts = true
	b.caughtUp()
	if b.stopped != 1 {
		t.Fatalf("the node stopped %d times", b.stopped)
	}
	const staging = "metadata/transfer" // emptied here, as a new transfer does
	for _, name := range b.disks[2].Names() {
		if strings.HasPrefix(name, staging+"/") {
			if err := b.disks[2].Remove(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := b.disks[2].SyncDir(staging); err != nil {
		t.Fatal(err)
	}
	b.nodes[2] = nil
	b.disks[2] = b.disks[2].PowerLoss(nil)
	b.start(2, false)
	b.caughtUp()
}

// An earlier release may never remove staged files, so a node that awaits the raise leaves none when it stops.
func TestStopRemovesStagedFilesBeforeTheRaise(t *testing.T) {
	for _, raised := range []bool{false, true} {
		b := newBehind(t)
		if !raised {
			b.levelServed = schema.LevelServed
		}
		b.disks[2].Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Match: named(".index", ".staged"), Times: memdisk.Forever})
		b.start(2, false)
		b.until("a segment is staged", func() bool {
			return b.disks[2].Fired() > 0 && b.nodes[2].engine.View().Level() == b.nodes[0].engine.View().Level()
		})
		if err := b.nodes[2].close(); err != nil {
			t.Fatal(err)
		}
		if kept := slices.ContainsFunc(b.disks[2].Names(), named(".staged")); kept != raised {
			t.Errorf("the level is served: %v; staged files are kept: %v", raised, kept)
		}
		b.levelServed = schema.Level1
		b.kill(2)
		b.start(2, false)
		b.caughtUp()
	}
}

// A transfer may have removed the oldest segments to make room. So a start reports them as missing, and
// repairs them, only if the partition still has them once it has caught up.
func TestMissingOldSegmentWaitsForTheCatchUp(t *testing.T) {
	t.Run("the oldest", func(t *testing.T) { testMissingSegment(t, "/00000000000000000000.log") })
	t.Run("the second, as after a power loss", func(t *testing.T) { testMissingSegment(t, "/00000000000000000003.log") })
}

func testMissingSegment(t *testing.T, file string) {
	c := newCluster(t, 3, worldConfig())
	admin, group := c.begin()
	options, _ := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue(galgo.OptionSegmentSize), Value: galgo.Uint64Value(1 << 20)}})
	c.call(admin, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 1, Options: options}.Append(nil))
	g := group("t", 0)
	for range 8 {
		c.send(g, strings.Repeat("x", 400<<10))
	}
	c.all(g, 8)
	c.checkpoints()
	c.kill(2)
	name := segment.Dir(g) + file
	size := len(c.disks[2].Bytes(name))
	if size == 0 {
		t.Fatalf("%s is no segment", name)
	}
	c.disks[2].Delete(name)
	c.lost = func(m vsr.Message) bool { return uint64(m.Group) == g && (m.From == 2 || m.To == 2) }
	c.start(2, false)
	c.idle(200)
	c.nodes[2].engine.Corruption(func(found adminapi.NodeDamage) {
		if len(found.Waiting) > 0 {
			t.Errorf("the node reports %+v", found)
		}
	})
	c.idle(1)
	c.lost = func(vsr.Message) bool { return false }
	c.until("the segment is repaired", func() bool { return len(c.disks[2].Bytes(name)) == size })
}
