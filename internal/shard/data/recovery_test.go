package data

import (
	"errors"
	"strings"
	"testing"

	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// A group on the disk that the metadata does not name was deleted, and leaves the log. If the
// metadata has never given it out, the metadata is older than the disk, and the start is
// refused.
func TestGroupsThatTheMetadataDoesNotName(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, nil)
	d.Create(spec(5))
	stored(t, d, exec, 5, 10)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dataConfig(t, disk, exec), nil, 4); !errors.Is(err, datadir.ErrMetadataLost) || !strings.Contains(err.Error(), "group 5") {
		t.Errorf("groups up to 4 were given out: %v, want %v", err, datadir.ErrMetadataLost)
	}
	again, _ := reopened(t, disk)
	if n := again.log.Stats().Groups; n != 0 {
		t.Errorf("the log still has %d groups", n)
	}
}

// A start is refused also if only the table names a group that the metadata has never given
// out, as the log has nothing of the group any more.
func TestTableNamesAGroupThatWasNeverGivenOut(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, nil)
	sum, err := tablesOf(*d.cfg).write(1, []tableRow{row(5, 7, "")})
	if err != nil {
		t.Fatal(err)
	}
	named := wal.Record{Kind: wal.KindState, Group: pairingGroup, State: pairing{1, sum}.append(nil)}
	if err := errors.Join(d.log.Write([]wal.Record{named}, true), d.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dataConfig(t, disk, exec), nil, 4); !errors.Is(err, datadir.ErrMetadataLost) || !strings.Contains(err.Error(), "group 5") {
		t.Errorf("groups up to 4 were given out: %v, want %v", err, datadir.ErrMetadataLost)
	}
	if _, err := Open(dataConfig(t, disk, exec), nil, 5); err != nil {
		t.Errorf("group 5 was deleted: %v", err)
	}
}

// Deleted groups leave the log in the order of their numbers, not in that of a map: two
// starts of one disk write the same.
func TestGroupsThatAreGoneAreForgottenInOrder(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	data, exec := newData(t, d, nil)
	for id := vsr.GroupID(1); id <= 20; id++ {
		data.Create(spec(id))
		data.store(id, 10<<10) // the log begins a second file, so that there is one to free
	}
	drive(data, exec)
	data.Checkpoint(func(error) {})
	drive(data, exec)
	if err := data.Close(); err != nil {
		t.Fatal(err)
	}
	lives := [2]*memdisk.Disk{d.Clone(), d.Clone()}
	for _, d := range lives {
		data, exec := newData(t, d, nil)
		data.Create(spec(21))
		for range 10 {
			data.store(21, 10<<10)
		}
		drive(data, exec)
		data.Checkpoint(func(error) {})
		drive(data, exec)
	}
	if diff := memdisk.Diff(lives[0], lives[1]); diff != "" {
		t.Errorf("two starts of one disk do not write the same: %s", diff)
	}
}

// Segments of a topic that does not wait for syncs may reach further than the log after a
// power loss, and a start cuts them. If it is killed before the names are synced, a later
// power loss must not bring cut segments back: the first checkpoint after a start syncs the
// names.
//
// The start is killed at each call to the disk in turn, and later messages are divided
// differently among the segments.
func TestCutOfSegmentsThatWasNotSynced(t *testing.T) {
	memory := spec(1)
	memory.Sync, memory.SegmentSize, memory.MessagesToSave = false, 4<<10, 1
	ahead := memdisk.New(memdisk.Options{})
	d, exec := newData(t, ahead, nil)
	d.Create(memory)
	stored(t, d, exec, 1, 700)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	stored(t, d, exec, 1, 700)
	files := ahead.Files()
	for range 5 {
		stored(t, d, exec, 1, 700)
	}
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	for name, b := range ahead.Files() {
		if strings.HasPrefix(name, segment.Dir(1)) && files[name] == nil {
			files[name] = b
		}
	}
	for k := 1; ; k++ {
		disk := memdisk.CrashAt(k, nil)
		for name, b := range files {
			disk.Put(name, b)
		}
		_, died := Open(dataConfig(t, disk, &manual{}), []shard.GroupSpec{memory}, 1<<20)
		disk = disk.Kill()
		again, exec := reopened(t, disk, memory)
		for range 6 {
			stored(t, again, exec, 1, 10)
		}
		if err := checkpointed(t, again, exec); err != nil {
			t.Fatal(err)
		}
		if last, err := Open(dataConfig(t, disk.PowerLoss(nil), &manual{}), []shard.GroupSpec{memory}, 1<<20); err != nil {
			t.Errorf("killed at call %d: %v", k, err)
		} else {
			wantMessages(t, last, 1, 8)
		}
		if died == nil {
			return
		}
	}
}

// A directory sync fails during formatting, and the next process continues. It rewrites FORMAT and
// the first superblock, so that the node still starts with its acknowledged messages after a power
// loss.
func TestFormatOverNamesInDoubt(t *testing.T) {
	cfg := datadir.Config{Identity: superblock.Identity{ReplicaCount: 1, Node: [16]byte{7}}, Shards: 1, WALFileSize: 64 << 10}
	for at := 1; ; at++ {
		disk := memdisk.New(memdisk.Options{})
		disk.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, At: at})
		err := datadir.Format(disk, cfg)
		disk = disk.Kill()
		if err := datadir.Format(disk, cfg); err != nil {
			t.Fatal(err)
		}
		d, exec := reopened(t, disk)
		d.Create(spec(1))
		stored(t, d, exec, 1, 10)
		after := disk.PowerLoss(nil)
		if err := datadir.Format(after, cfg); err != nil {
			t.Errorf("sync %d: %v", at, err)
		}
		if _, _, err := datadir.OpenSuperblock(after, [16]byte{}, &replica.Replication{Founders: 1}); err != nil {
			t.Errorf("sync %d: %v", at, err)
		}
		last, _ := reopened(t, after, spec(1))
		wantMessages(t, last, 1, 1)
		if err == nil {
			return
		}
	}
}
