package data

import (
	"errors"
	"testing"

	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

var (
	firstUpload = partition.Upload{Series: 1, Group: 1, Pieces: 1, Layout: partition.UploadLayout{BlockShift: 10, PieceShift: 12}}
	firstLog    = segment.Extent{}.File(1)
)

func withUploads(c *Config) {
	c.Histories = &Histories{Enabled: func() bool { return true }, Cache: func() uint64 { return 1 }, Gap: partition.GapSize}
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
	_, bound, _ := d.Oldest(1, 1)
	d.Truncate(1, 0, bound, func() {})
	drive(d, exec)
	again, _ := reopened(t, disk.PowerLoss(nil), s)
	if again.Machine(1).Store().Len() > 0 {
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
	pass := &cleaning{cleaner: s.cleaner, g: s.groups.byID[1], machine: s.Machine(1)}
	cold := membership.Frame{Message: vsr.Message{Rest: new(vsr.Rest)}}
	if err := pass.judge(segment.Position{}, []segment.RangeSum{{End: 1}}, []membership.Frame{cold, cold}); err != nil {
		t.Errorf("it needs the hashes of cold replicas: %v", err)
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
