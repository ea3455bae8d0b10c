package data

import (
	"errors"
	"strings"
	"testing"

	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

var (
	firstUpload = partition.Upload{Series: 1, Group: 1, Sum: [16]byte{1}, Pieces: 1, Layout: partition.UploadLayout{BlockShift: 10, PieceShift: 12}}
	firstLog    = segment.Extent{}.File(1)
)

func withUploads(c *Config) {
	c.Histories = &Histories{Cache: func() uint64 { return 1 }, Gap: partition.GapSize}
}

// uploadFirst seals the first segment of group 1, and records its upload.
func uploadFirst(t *testing.T, d *Shard, exec *manual) {
	t.Helper()
	recorded := false
	d.Tier.Seal(1, 0)
	d.Tier.RecordUpload(partition.Uploaded{Upload: firstUpload, Size: d.Machine(1).Store().At(0).Size}, func(ok bool) { recorded = ok })
	if drive(d, exec); !recorded {
		t.Fatal("the upload is not recorded")
	}
}

func evictFirst(t *testing.T, d *Shard, exec *manual) {
	t.Helper()
	d.Tier.Evict(1, segment.Position{}, firstUpload, true)
	if drive(d, exec); d.PartitionStats(1).Snapshot().ColdBytes == 0 {
		t.Fatal("it is not cold")
	}
}

func TestUploadsAndDropsAreSynced(t *testing.T) {
	disk, s := memdisk.New(memdisk.Options{}), spec(1)
	d, exec := newData(t, disk, withUploads)
	s.Sync = false
	d.Create(s)
	stored(t, d, exec, 1, 10)
	uploadFirst(t, d, exec)
	if again, _ := reopened(t, disk.Clone().PowerLoss(nil), s); len(again.Tier.States(nil)) != 1 {
		t.Error("a power loss takes the upload back")
	}

	disk = memdisk.New(memdisk.Options{})
	d, exec = newData(t, disk, func(*Config) {}) // The level may be raised just after the drop.
	d.Create(s)
	stored(t, d, exec, 1, 10)
	d.Tier.Seal(1, 0)
	drive(d, exec)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	stored(t, d, exec, 1, 10) // The first op above a checkpoint may be synced anyway.
	_, bound, _ := d.Oldest(1, 1)
	d.Truncate(1, 0, bound, func() {})
	drive(d, exec)
	again, _ := reopened(t, disk.PowerLoss(nil), s)
	if st := again.Machine(1).Store(); st.Len() > 0 && st.At(0).Base == 0 {
		t.Error("a power loss brings the segment back")
	}
}

// The replica's own file has the full size, but only the first batch.
func TestResumedInstallationRemovesWhatIsLeftOut(t *testing.T) {
	source := memdisk.New(memdisk.Options{})
	d, exec := newData(t, source, withUploads)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	err := checkpointed(t, d, exec)
	stored(t, d, exec, 1, 20)
	uploadFirst(t, d, exec)
	receiver := source.Clone()
	receiver.Put(firstLog, append(receiver.Bytes(firstLog), make([]byte, 4096)...))
	evictFirst(t, d, exec)
	o, b := offerOf(t, d, 1)
	c, invalid := decoded(b, spec(1), o)
	there := dataConfig(t, receiver, exec)
	if err := errors.Join(err, invalid, installFileOf(&there, 1).write(c.row)); err != nil {
		t.Fatal(err)
	}
	for range 2 { // The second start finds no file.
		receiver = receiver.PowerLoss(nil)
		again, _ := reopened(t, receiver, spec(1))
		if s := again.PartitionStats(1).Snapshot(); s.Messages != 2 || s.ColdBytes != s.SizeBytes || len(again.Tier.States(nil)) > 0 {
			t.Fatalf("%+v", s)
		}
	}
}

func TestFetchLeavesOutWhatHasNoRoom(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), withUploads)
	d.Create(spec(1))
	stored(t, d, exec, 1, 2000)
	uploadFirst(t, d, exec)
	stored(t, d, exec, 1, 10)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	r := newFetchRig(t)
	r.offer, r.bytes = offerOf(t, d, 1)
	r.free, r.groups.byID[1].spec.Tiered = 1000, true
	r.fetch()
	if s := r.PartitionStats(1).Snapshot(); s.Messages != 2 || s.ColdBytes == 0 {
		t.Errorf("%+v", s)
	}
}

// Without that checkpoint the file could be neither removed nor recalled until the next pass of retention.
func TestACopiedUploadOfAnEvictedFilePlansACheckpoint(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), withUploads)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	uploadFirst(t, d, exec)
	d.Tier.Evict(1, segment.Position{}, firstUpload, false)
	d.ckpt.dueIn = 0 // as when the checkpoint for the eviction has begun
	copied := firstUpload
	copied.Series++
	d.Tier.RecordUpload(partition.Uploaded{Upload: copied, Size: d.Machine(1).Store().At(0).Size, Replaces: firstUpload.Series}, func(bool) {})
	if drive(d, exec); d.Tier.States(nil)[0].Sealed[0].Upload != copied || d.ckpt.dueIn == 0 {
		t.Errorf("a checkpoint is due in %d ticks for %+v", d.ckpt.dueIn, d.Tier.States(nil)[0].Sealed)
	}
}

func TestAPassRecallsItsInputs(t *testing.T) {
	s := newCompactedShard(t)
	s.setPolicy(false)
	withUploads(s.cfg)
	uploadFirst(t, s.Shard, s.exec)
	batches := s.disk.Bytes(firstLog)
	evictFirst(t, s.Shard, s.exec)
	s.setPolicy(true)
	if s.retain(); !s.Tier.States(nil)[0].Sealed[0].Needed || s.Stats().Cleaner.Failures > 0 {
		t.Fatal("the pass does not wait for its input")
	}
	s.Tier.BeginRecall(1, segment.Position{}, func(r partition.Recall) {
		if err := errors.Join(r.Write(batches), r.Sync()); err != nil {
			t.Fatal(err)
		}
		s.Tier.EndRecall(r, func(bool) {})
	})
	drive(s.Shard, s.exec)
	s.wantMessages(1, 1)
	if s.Tier.States([]vsr.GroupID{1})[0].Sealed[0].Needed {
		t.Error("it stays needed")
	}
}

// behindAnUpload returns a replica with the sealed first segment, and an offer that has its upload and one more message.
func behindAnUpload(t *testing.T, evicted bool) (*fetchRig, *dataGroup) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), withUploads)
	r := newFetchRig(t)
	offer := func() {
		stored(t, d, exec, 1, 10)
		if err := checkpointed(t, d, exec); err != nil {
			t.Fatal(err)
		}
		r.offer, r.bytes = offerOf(t, d, 1)
	}
	d.Create(spec(1))
	stored(t, d, exec, 1, 2000)
	d.Tier.Seal(1, 0)
	offer()
	r.fetch()
	if uploadFirst(t, d, exec); evicted {
		evictFirst(t, d, exec)
	}
	offer()
	g := r.groups.byID[1]
	g.spec.Tiered = true
	return r, g
}

func (r *fetchRig) hasFirst() bool { return r.cfg.Disk.(*memdisk.Disk).Bytes(firstLog) != nil }

func (r *fetchRig) fetchAgain() {
	r.groups.byID[1].replica.Core().TransferFailed(r.offer)
	r.fetch()
}

func TestAFullReplicaGivesUpNoLastCopy(t *testing.T) {
	for _, evicted := range []bool{false, true} {
		r, g := behindAnUpload(t, evicted)
		r.free = 200
		if r.fetch(); r.hasFirst() != evicted {
			t.Fatalf("it has the file: %v, and so has the source", !evicted)
		}
		if evicted {
			g.repair.disputed++ // Even a state in question must get its room.
			s := r.Tier.States([]vsr.GroupID{1})[0]
			if s.WantsFree <= r.free || s.Active.Size == 0 || s.Sealed[0].Upload != firstUpload || !r.Tier.Evict(1, segment.Position{}, firstUpload, true) {
				t.Fatalf("the tier sees %+v", s)
			}
			g.repair.disputed--
			if r.fetchAgain(); r.hasFirst() {
				t.Fatal("the file stays after the verification")
			}
		}
		r.free += 2000
		r.fetchAgain()
		wantMessages(t, r.Shard, 1, 3)
	}
}

// Its intact blocks may be those that the store has lost.
func TestATransferKeepsATruncatedFileThatItsSourceHasEvicted(t *testing.T) {
	r, _ := behindAnUpload(t, true)
	disk := r.cfg.Disk.(*memdisk.Disk)
	disk.Put(firstLog, disk.Bytes(firstLog)[:1000])
	if r.fetch(); !r.hasFirst() || len(r.repairer.ranges)+len(r.repairer.files) == 0 {
		t.Error("the file is removed, or counts as intact")
	}
	wantMessages(t, r.Shard, 1, 3)
}

func TestAnAbandonedFetchLeavesNoLocalSegmentWithoutAFile(t *testing.T) {
	r, g := behindAnUpload(t, false)
	r.free = 200
	r.fetch()
	if g.tier().Record(9, firstUpload, g.machine.Store().At(0).Size, 0); g.tier().IsLocal(0) {
		t.Error("polls would read the removed file")
	}
}

func TestADistrustedReplicaKeepsWhatItsSourceHasEvicted(t *testing.T) {
	r, g := behindAnUpload(t, true)
	g.catchUp = &catchUp{distrusts: true}
	if r.fetch(); !r.hasFirst() || g.tier().Sealed()[0].Residence != segment.Damaged {
		t.Errorf("%+v", g.tier().Sealed())
	}
}

func TestColdReplicasCountOnlyForAConfirmedFile(t *testing.T) {
	r, g := behindAnUpload(t, true)
	r.fetch()
	other := newFetchRig(t)
	other.offer, other.bytes = r.offer, r.bytes
	other.fetch()
	behind := membership.Frame{Message: vsr.Message{Kind: vsr.MessageRequestSum, From: 1, Rest: new(vsr.Rest)}}
	other.repairer.serveRange(other.groups.byID[1], &behind)
	cold := membership.Frame{Message: vsr.Message{Rest: other.network.messages[0].Rest}}
	judge := func(responses ...membership.Frame) error {
		p := &cleaning{cleaner: r.cleaner, g: g, machine: g.machine}
		own := p.ownRange(segment.Position{}, []segment.RangeSum{{End: 1}})
		return p.judge(own, own.tally(responses, true))
	}
	if judge(cold, cold) == nil {
		t.Error("a pass takes a file that nothing confirms")
	}
	g.tier().Need(segment.Range{To: 1})
	r.Tier.Confirm(1, segment.Position{}, firstUpload)
	if all, one := judge(cold, cold), judge(cold, behind); all != nil || !errors.Is(one, errPeerBehind) {
		t.Errorf("beside cold replicas: %v; if one is behind: %v", all, one)
	}
}

func TestTheLogAndAReshardNeedNoEvictedFile(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, func(c *Config) { withUploads(c); c.DirectFrom = bulk })
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	if err := checkpointed(t, d, exec); err != nil { // A direct write needs a durable file.
		t.Fatal(err)
	}
	stored(t, d, exec, 1, bulk)
	direct := d.log.DirectOpsAbove(1, 0)
	uploadFirst(t, d, exec)
	evictFirst(t, d, exec)
	if len(direct) == 0 || d.log.First(1) <= direct[0].Op || d.Usage().CheckpointBytes == 0 {
		t.Fatalf("the log begins at op %d; direct writes %v; %+v", d.log.First(1), direct, d.Usage())
	}
	if err := disk.SyncDir(segment.Dir(1)); err != nil { // A power loss would bring the file back.
		t.Fatal(err)
	}
	for _, reshards := range []bool{false, true} {
		after := disk.Clone().PowerLoss(nil)
		if cfg := dataConfig(t, after, exec); reshards {
			for _, cfg.Shards = range []uint32{2, 1} {
				if _, err := Reshard(cfg, 3-int(cfg.Shards), func(vsr.GroupID) bool { return true }); err != nil {
					t.Fatal(err)
				}
			}
		}
		again, _ := reopened(t, after, spec(1))
		if s := again.PartitionStats(1).Snapshot(); s.Messages != 2 || s.ColdBytes == 0 {
			t.Errorf("reshards %v: %+v", reshards, s)
		}
	}
}

func TestAnOpInARemovedFileIsADiskErrorOnlyAboveTheCheckpoint(t *testing.T) {
	notes := ""
	c := createdCluster(t, 1, func(c *Config) { c.DirectFrom, c.Note = bulk, func(msg string, _ ...any) { notes += msg } })
	c.run(2 * idleElection)
	d, exec, g := c.shards[1], c.execs[1], c.shards[1].groups.byID[1]
	d.store(1, 10)
	c.run(idleHeartbeat)
	err := checkpointed(t, d, exec) // A direct write needs a durable file.
	d.store(1, bulk)
	c.run(idleHeartbeat)
	if err := errors.Join(err, d.cfg.Disk.Remove(firstLog)); err != nil {
		t.Fatal(err)
	}
	request := vsr.Message{Kind: vsr.MessageRequestPrepares, To: 1, Group: 1, Boot: 1, Rest: &vsr.Rest{Refs: []vsr.Ref{{Op: g.head.Op, Identity: g.head.Identity}}}}
	for _, covered := range []bool{false, true} {
		if notes = ""; covered {
			g.synced.head = g.head // as if the log kept the op for a peer
		}
		d.Deliver(membership.Frame{Message: request})
		if drive(d, exec); strings.Contains(notes, "cannot read an op") == covered {
			t.Errorf("covered %v: the log has %q", covered, notes)
		}
	}
}

// fullShard has a group whose first segment is uploaded and evicted, and whose checkpoint has found no room for the batches
// that fill stores.
func fullShard(t *testing.T, fill func(*Shard, *manual)) (*Shard, *manual, *memdisk.Disk) {
	t.Helper()
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, withUploads)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	fill(d, exec)
	uploadFirst(t, d, exec)
	disk.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate | memdisk.OpWrite, Times: memdisk.Forever, Match: isSegment})
	d.Tier.Evict(1, segment.Position{}, firstUpload, true)
	drive(d, exec)
	if !d.ckpt.lacksSpace() {
		t.Fatal("the checkpoint has room")
	}
	return d, exec, disk
}

// planFor lets the tier look at the shard for some ticks, or until done.
func planFor(d *Shard, exec *manual, done func() bool) {
	for i := 0; i < 10*segmentRetryTicks && !done(); i++ {
		d.Tier.States(nil)
		d.Tick()
		drive(d, exec)
	}
}

func TestEvictionNeedsNoRoomForACheckpoint(t *testing.T) {
	for name, fill := range map[string]func(*Shard, *manual){
		"the unwritten batch is in the evicted segment": func(d *Shard, exec *manual) { stored(t, d, exec, 1, 10) },
		"it is in the next one": func(d *Shard, exec *manual) {
			d.Tier.Seal(1, 0)
			stored(t, d, exec, 1, 10)
		},
	} {
		d, exec, disk := fullShard(t, fill)
		planFor(d, exec, func() bool { return disk.Bytes(firstLog) == nil })
		if disk.Bytes(firstLog) != nil {
			t.Fatalf("%s: the file stays", name)
		}
		disk.ClearFaults()
		again, exec2 := reopened(t, disk.Clone().Kill(), spec(1))
		drive(again, exec2)
		if again.PartitionStats(1).Snapshot().ColdBytes == 0 || len(again.repairer.ranges)+len(again.repairer.files) > 0 {
			t.Errorf("%s: after a crash the segment is not cold, or counts as corrupt", name)
		}
		planFor(d, exec, d.Checkpointed)
		if s := d.PartitionStats(1).Snapshot(); s.Messages != 2 || s.ColdBytes == 0 || !d.Checkpointed() {
			t.Errorf("%s: checkpointed: %t; %+v", name, d.Checkpointed(), s)
		}
	}
}

func TestAnAbandonedFileStaysWhileTheLogRefersToIt(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, func(c *Config) { withUploads(c); c.DirectFrom = bulk })
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	if err := checkpointed(t, d, exec); err != nil { // A direct write needs a durable file.
		t.Fatal(err)
	}
	stored(t, d, exec, 1, bulk)
	uploadFirst(t, d, exec)
	g := d.groups.byID[1]
	sync := g.machine.Store().BeginSync() // as a checkpoint does that then finds no room for its table
	g.machine.Store().SyncDone(sync, sync.Run())
	g.tier().Evict(segment.Position{}, firstUpload)
	g.tier().AbandonLeaving()
	d.groups.activate(g)
	drive(d, exec)
	again, _ := reopened(t, disk.Kill(), spec(1))
	wantMessages(t, again, 1, 2)
}
