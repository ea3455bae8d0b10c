package data

import (
	"bytes"
	"slices"
	"sort"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const smallDisk = 4 << 20

// tendedSpace returns the manager of a small disk after its first measurement.
func tendedSpace(d *memdisk.Disk, free func() uint64) *space.Manager {
	m := space.New(space.Options{Disk: d, Note: func(string, ...any) {}, Free: func() (uint64, uint64, error) { return min(free(), smallDisk), smallDisk, nil }})
	m.Tend()
	return m
}

// spaceAtLevel returns a manager that stays at a level, whatever a shard writes.
func spaceAtLevel(t *testing.T, level space.Level) *space.Manager {
	t.Helper()
	free, mark := uint64(smallDisk), space.Watermark(smallDisk)
	m := tendedSpace(memdisk.New(memdisk.Options{}), func() uint64 { return free })
	free = map[space.Level]uint64{space.Ample: smallDisk, space.Low: mark, space.Full: mark - 1}[level]
	if m.Tend(); m.Level() != level {
		t.Fatalf("level %d, want %d", m.Level(), level)
	}
	return m
}

// threeWithFull describes three nodes that respond, of which some are full.
func threeWithFull(nodes ...membership.NodeID) membership.Liveness {
	return membership.Liveness{Responsive: membership.All(3).Set(), Full: membership.SetOf(nodes...)}
}

func fixedLiveness(l membership.Liveness) func() membership.Liveness {
	return func() membership.Liveness { return l }
}

// learnerShard has a replica of group 1 that is not among its three members.
func learnerShard(t *testing.T) *Shard {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.Replication = replica.Replication{Founders: 4, Node: 3, Peers: peersOf(3, 4), Boot: 1, Network: &sent{}}
	})
	d.Create(clusterSpec(1))
	drive(d, exec)
	return d
}

func bytesInSegments(d *memdisk.Disk) (n uint64) {
	for _, name := range d.Names() {
		if isSegment(name) {
			n += uint64(len(d.Bytes(name)))
		}
	}
	return n
}

func TestSendNeedsAQuorumWithSpace(t *testing.T) {
	cluster, all := newIdleCluster(t, 1), membership.All(3).Set()
	primary, first, last := cluster.shards[1], membership.SetOf(0), membership.SetOf(2)
	for name, c := range map[string]struct {
		own   space.Level
		nodes membership.Liveness
		want  galgo.Code
	}{
		"one backup is full":            {space.Low, threeWithFull(0), galgo.CodeOK},
		"the primary is full":           {space.Full, threeWithFull(1), galgo.CodeTransientNotAccepted},
		"both backups are full":         {space.Ample, threeWithFull(0, 2), galgo.CodeTransientNotAccepted},
		"one is full, and one silent":   {space.Ample, membership.Liveness{Responsive: all.Minus(last), Full: first}, galgo.CodeTransientNotAccepted},
		"one is full, and one degraded": {space.Ample, membership.Liveness{Responsive: all, Degraded: last, Full: first}, galgo.CodeTransientNotAccepted},
		"the full node is no member":    {space.Ample, membership.Liveness{Responsive: all, Degraded: all, Full: membership.SetOf(3)}, galgo.CodeOK},
	} {
		primary.cfg.Space, primary.cfg.Liveness = spaceAtLevel(t, c.own), fixedLiveness(c.nodes)
		got := primary.store(1, 10)
		if cluster.run(idleHeartbeat); *got != c.want {
			t.Errorf("%s: got %v, want %v", name, *got, c.want)
		}
	}
}

func TestWhichMessagesAFullReplicaDrops(t *testing.T) {
	cluster := newIdleCluster(t, 1)
	backup, primary := cluster.shards[0], cluster.shards[1]
	primary.store(1, 10)
	cluster.run(idleHeartbeat)
	cluster.lost = func(m *vsr.Message) bool { return m.To == 0 && m.Prepare != nil }
	primary.store(1, 10)
	cluster.run(2 * idleHeartbeat)
	committed, allFull := primary.groups.byID[1].replica.Core().Head(), threeWithFull(0, 1, 2)
	oneDown := membership.Liveness{Responsive: membership.SetOf(0, 1), Full: membership.SetOf(0, 1)}
	for name, c := range map[string]struct {
		at    *Shard
		own   space.Level
		nodes membership.Liveness
		op    vsr.Op
		size  int
		want  bool
	}{
		"just below the watermark":     {backup, space.Full, threeWithFull(0), committed, 0, false},
		"the others are a quorum":      {backup, space.Critical, threeWithFull(0), committed, 0, true},
		"an op within its log":         {backup, space.Critical, threeWithFull(0), committed - 1, smallDisk, false},
		"the primary":                  {primary, space.Critical, threeWithFull(1), committed + 1, 0, false},
		"a learner":                    {learnerShard(t), space.Critical, allFull, committed, 0, true},
		"a deletion will need it":      {backup, space.Critical, allFull, committed, 0, false},
		"it is too far behind":         {backup, space.Critical, allFull, committed, smallDisk, true},
		"the op needs it for a quorum": {backup, space.Critical, allFull, committed + 1, smallDisk, false},
		"another replica is down":      {backup, space.Critical, oneDown, committed, smallDisk, true},
		"the level is out of date":     {backup, space.Low, threeWithFull(), committed, smallDisk, true},
	} {
		c.at.cfg.Space, c.at.cfg.Liveness = spaceAtLevel(t, c.own), fixedLiveness(c.nodes)
		g := c.at.groups.byID[1]
		got := c.at.cfg.declines(g, g.replica.Core(), c.op, c.size)
		if got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

// The metadata may already have recorded a shorter list of members, which has no place for the index of the old primary.
func TestFullReplicaOfAnEarlierEpochDeclines(t *testing.T) {
	backup := newIdleCluster(t, 1).shards[0]
	g := backup.groups.byID[1]
	g.replica.Assign(membership.Assignment{Epoch: 1, Recorded: membership.NewList(2)}, membership.NodeSet{})
	backup.cfg.Space, backup.cfg.Liveness = spaceAtLevel(t, space.Critical), fixedLiveness(threeWithFull(0))
	if !backup.cfg.declines(g, g.replica.Core(), g.replica.Core().Head()+1, 0) {
		t.Error("it takes messages")
	}
}

func TestReplicaThatDropsMessagesServesNoReads(t *testing.T) {
	cluster := newIdleCluster(t, 1)
	backup := cluster.shards[0]
	backup.cfg.Liveness = fixedLiveness(threeWithFull(0))
	cluster.shards[1].store(1, 10)
	for _, level := range []space.Level{space.Critical, space.Ample} {
		backup.cfg.Space = spaceAtLevel(t, level)
		cluster.run(10 * idleElection)
		lacks, absent := backup.Machine(1).NextOffset() == 0, backup.PartitionStats(1).CatchingUp.Load()
		if full := level == space.Critical; lacks != full || absent != full {
			t.Errorf("at level %d it lacks the message: %t; readers go elsewhere: %t", level, lacks, absent)
		}
	}
}

func TestFullReplicaAppendsNoMessagesThatItHasPutAside(t *testing.T) {
	cluster := newIdleCluster(t, 1)
	backup, primary := cluster.shards[0], cluster.shards[1]
	core := backup.groups.byID[1].replica.Core()
	barrier := core.Head() + 1
	cluster.lost = func(m *vsr.Message) bool { return m.To == 0 && m.Prepare != nil && m.Prepare.Op == barrier }
	primary.Confirm(partition.WriteHeader{Group: 1}, partition.ReadBarrier{}, nil, func(partition.OffsetReply) {})
	for range 3 {
		primary.store(1, 10)
		cluster.run(1)
	}
	cluster.lost = nil
	backup.cfg.Space, backup.cfg.Liveness = spaceAtLevel(t, space.Critical), fixedLiveness(threeWithFull(0))
	cluster.run(10 * idleElection)
	if core.Head() < barrier || backup.Machine(1).NextOffset() > 0 || !core.Declining() {
		t.Errorf("its log ends at op %d, with %d messages; it declines: %t", core.Head(), backup.Machine(1).NextOffset(), core.Declining())
	}
	backup.cfg.Space = spaceAtLevel(t, space.Ample)
	cluster.run(10 * idleElection)
	got := backup.Machine(1).NextOffset()
	if got != 3 {
		t.Errorf("with room it has %d messages", got)
	}
}

// roomOf returns the size of the largest batch that a manager holds, once it has forgotten those in flight.
func roomOf(m *space.Manager) int {
	m.Tend()
	return sort.Search(smallDisk, func(n int) bool { return !m.Holds(n + 1) })
}

func TestFullReplicaCountsMessagesUntilTheyAreInTheirSegment(t *testing.T) {
	const size = 2000
	full := spaceAtLevel(t, space.Full)
	cluster := createdCluster(t, 1, func(c *Config) {
		if c.Node == 0 {
			c.Space, c.Liveness = full, fixedLiveness(threeWithFull(0))
		}
	})
	cluster.run(2 * idleElection)
	backup, primary, room := cluster.shards[0], cluster.shards[1], roomOf(full)
	expect := func(when string, messages uint64, counted bool) {
		t.Helper()
		cluster.run(idleHeartbeat)
		got, left := backup.Machine(1).NextOffset(), roomOf(full)
		if got != messages || (left <= room-size/2) != counted {
			t.Fatalf("%s it has applied %d messages, and has room for %d of %d bytes", when, got, left, room)
		}
	}
	cluster.lost = func(m *vsr.Message) bool { return m.To == 1 }
	primary.store(1, size)
	expect("before the commit", 0, true)
	cluster.lost = nil
	cluster.run(2 * idleElection)
	expect("after the commit", 1, true)

	primary.store(1, room)
	cluster.lost = func(m *vsr.Message) bool { return m.To == 0 && m.Kind == vsr.MessagePrepare }
	cluster.run(dropCheckpointTicks / 2)
	expect("when the next does not fit", 1, true)
	full.HasLacked()
	cluster.run(1)
	if !full.HasLacked() {
		t.Error("the node does not learn that a replica lacks room")
	}
	backup.MakeRoom()
	cluster.run(2 * dropCheckpointTicks)
	if backup.groups.byID[1].saved.head.Op == 0 {
		t.Error("it has taken no checkpoint")
	}
}

func TestOnlyANeededTransferCountsOnTheReserve(t *testing.T) {
	member := newIdleCluster(t, 1).shards[0]
	for name, c := range map[string]struct {
		at    *Shard
		nodes membership.Liveness
		want  space.Use
	}{
		"sends go on":        {member, threeWithFull(0), space.Copying},
		"sends have stopped": {member, threeWithFull(0, 1), space.Freeing},
		"a learner":          {learnerShard(t), threeWithFull(0, 1), space.Copying},
	} {
		c.at.cfg.Liveness = fixedLiveness(c.nodes)
		if got := c.at.cfg.transferUse(c.at.groups.byID[1]); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestFullReplicaEmptiesAPurgedSegmentForItsTransfer(t *testing.T) {
	for name, free := range map[string]uint64{"no space": 0, "just above the watermark": space.Watermark(smallDisk) + 1} {
		t.Run(name, func(t *testing.T) { purgeWithFreeSpace(t, free) })
	}
}

func purgeWithFreeSpace(t *testing.T, free uint64) {
	const purged = 5000
	r := newFetchRig(t)
	source, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	transfer := func(size int) {
		stored(t, source, exec, 1, size)
		if err := checkpointed(t, source, exec); err != nil {
			t.Fatal(err)
		}
		r.offer, r.bytes = offerOf(t, source, 1)
		r.fetch()
	}
	source.Create(spec(1))
	transfer(purged)
	r.cfg.Space = tendedSpace(memdisk.New(memdisk.Options{}), func() uint64 {
		if bytesInSegments(r.cfg.Disk.(*memdisk.Disk)) >= purged {
			return free
		}
		return smallDisk
	})
	source.Purge(1, 1, func() {})
	transfer(10)
	for range 1000 {
		if r.Machine(1).Generation() == 0 {
			r.Tick()
			r.fetch()
		}
	}
	if r.Machine(1).Generation() != 1 {
		t.Errorf("the replica lacks the purge: %+v", r.cfg.Transfers.Status())
	}
}

// The end of a fetch does not wait for its job, and the group goes on without its segments until that has returned.
func TestNoSegmentIsWrittenWhileAFetchMayEmptyIt(t *testing.T) {
	const large = 512 << 10
	raw := memdisk.New(memdisk.Options{})
	d, exec := newData(t, raw, func(c *Config) { c.TailsBytes, c.DirectFrom = large, large })
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	g, before := d.groups.byID[1], bytesInSegments(raw)

	// The job of the plan is kept from running. It will find enough space, and so remove nothing.
	g.catchUp = new(catchUp)
	f := &fetch{fr: d.fetcher, g: g, ckpt: peerCheckpoint{Checkpoint: new(partition.Checkpoint)}}
	ample := d.fetcher.cfg.Space
	d.fetcher.cfg.Space = spaceAtLevel(t, space.Full)
	f.plan()
	job := exec.jobs[len(exec.jobs)-1]
	exec.jobs = exec.jobs[:len(exec.jobs)-1]
	d.fetcher.stop(f)
	d.fetcher.cfg.Space, g.catchUp = ample, nil

	for range 2 {
		stored(t, d, exec, 1, large)
	}
	saved := false
	d.Checkpoint(func(err error) { saved = err == nil })
	drive(d, exec)
	if now := bytesInSegments(raw); now != before || saved {
		t.Fatalf("during the job, the segments grow from %d to %d bytes; checkpointed: %t", before, now, saved)
	}
	job()
	drive(d, exec)
	if now := bytesInSegments(raw); now < before+2*large || !saved {
		t.Errorf("after the job, the segments have %d bytes; checkpointed: %t", now, saved)
	}
}

// If the primary is full too, compaction may be what frees all disks.
func TestPassStopsOnlyIfTheQuorumIsFullerThanThePrimary(t *testing.T) {
	for own, want := range map[space.Level]bool{space.Ample: false, space.Full: true} {
		s := newCompactedShard(t)
		s.cfg.Space, s.cfg.Liveness = spaceAtLevel(t, own), fixedLiveness(threeWithFull(0, 1, 2))
		if s.retain(); s.PartitionStats(1).Snapshot().Messages < 40 != want {
			t.Errorf("at level %d: %+v; want a pass: %t", own, s.Stats().Cleaner, want)
		}
	}
}

func TestSegmentsAreDeletedWithoutAFreeByte(t *testing.T) {
	raw := memdisk.New(memdisk.Options{})
	m := tendedSpace(raw, func() uint64 { free, _, _ := raw.Free(); return free })
	d, exec := newData(t, raw, func(c *Config) { c.Disk, c.Space = m.Disk(), m })
	s := spec(1)
	s.SegmentSize = 100 << 10
	d.Create(s)
	for range 10 {
		stored(t, d, exec, 1, 50<<10)
	}
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	raw.LeaveFree(0)
	m.Tend()
	before, refused, deleted := bytesInSegments(raw), d.store(1, 10), false
	generation, bound, _ := d.Oldest(1, 4)
	d.Truncate(1, generation, bound, func() { deleted = true })
	for range 2 * dropCheckpointTicks {
		d.Tick()
		drive(d, exec)
	}
	if left := bytesInSegments(raw); *refused != galgo.CodeTransientNotAccepted || !deleted || left > before/2 {
		t.Fatalf("a send gets %v; the deletion has ended: %t, and left %d of %d bytes", *refused, deleted, left, before)
	}
	m.Tend()
	stored(t, d, exec, 1, 10)
}

func TestPurgedValueLeavesTheLogInTimeOrOnAFullDisk(t *testing.T) {
	retain := func(d *Shard) { d.Retain(func(vsr.GroupID) partition.Retention { return partition.Retention{} }) }
	for name, erase := range map[string]func(*Shard){"the second pass": retain, "a full disk": func(d *Shard) { d.Eraser.NoteFullDisk() }} {
		raw, value := memdisk.New(memdisk.Options{}), []byte("private")
		d, exec := newData(t, raw, func(c *Config) { c.EraseAfter = 2 })
		isStored := func() bool {
			drive(d, exec)
			return slices.ContainsFunc(raw.Names(), func(name string) bool { return bytes.Contains(raw.Bytes(name), value) })
		}
		d.Create(spec(1))
		b, _ := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: value}})
		d.Send(partition.SendRequest{Group: 1, Batch: b}, func(partition.SendReply) {})
		d.Purge(1, 1, func() {})
		drive(d, exec)
		retain(d)
		before := isStored()
		if erase(d); !before || isStored() {
			t.Errorf("a file has the value before %s: %t, and after it: %t", name, before, isStored())
		}
		files := raw.Names()
		erase(d)
		if drive(d, exec); !slices.Equal(raw.Names(), files) {
			t.Errorf("after %s, a log without new records is replaced again", name)
		}
	}
}
