package data

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// offerOf is the newest checkpoint of a group as a peer is offered it.
func offerOf(t *testing.T, d *Shard, id vsr.GroupID) (vsr.Offer, []byte) {
	t.Helper()
	g := d.groups.byID[id]
	p := partsOf(d.cfg.machineConfig(g.spec), g)
	b := make([]byte, p.Size())
	r := p.Open(d.cfg.Disk)
	defer r.Close()
	if _, err := r.ReadAt(b, 0); err != nil {
		t.Fatal(err)
	}
	head := g.synced.head
	o := vsr.Offer{Op: head.Op, Identity: head.Identity, Timestamp: head.Timestamp, Size: p.Size()}
	var err error
	if o.Sum, err = replica.Checksum(p.Open(d.cfg.Disk), o.Size); err != nil {
		t.Fatal(err)
	}
	return o, b
}

// decoded decodes the table of an offer.
func decoded(b []byte, s shard.GroupSpec, o vsr.Offer) (peerCheckpoint, error) {
	c, err := decodeOffered(b, s)
	if err == nil {
		err = c.check(o)
	}
	return c, err
}

// stageSegments leaves the staged files of a complete fetch.
func stageSegments(cfg segment.Config, s shard.GroupSpec, o vsr.Offer, b []byte) (peerCheckpoint, error) {
	return stageFrom(func(at, n uint64) []byte { return b[at : at+n] }, cfg, s, o)
}

// stage leaves on a disk what the transfer of an earlier release leaves there.
func stage(t *testing.T, d disk.Disk, id vsr.GroupID, o vsr.Offer, b []byte) replica.Staging {
	t.Helper()
	place := replica.NewStaging(d, transferDir(0), id, testVault)
	if _, err := place.Begin(o); err != nil {
		t.Fatal(err)
	}
	for off := 0; off < len(b); off += replica.ChunkSize {
		if err := place.Write(o, uint64(off), b[off:min(off+replica.ChunkSize, len(b))]); err != nil {
			t.Fatal(err)
		}
	}
	if err := place.Finish(o); err != nil {
		t.Fatal(err)
	}
	return place
}

// A checkpoint from a peer is installed whose op is in the log, with a purge between it and
// the older checkpoint. Power is lost when its files are made, those of the older checkpoint
// are gone, and no table names it yet. The next start finishes the installation; without
// that, files would be missing that the table names.
func TestStartAfterACheckpointInsideTheLog(t *testing.T) {
	source := memdisk.New(memdisk.Options{})
	d, exec := newData(t, source, nil)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	d.Purge(1, 1, func() {})
	drive(d, exec)
	stored(t, d, exec, 1, 20)
	stored(t, d, exec, 1, 30)
	receiver := source.Clone()
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	o, b := offerOf(t, d, 1)
	there := dataConfig(t, receiver, exec)
	cfg := there.machineConfig(spec(1))
	c, err := stageSegments(cfg.Config, spec(1), o, b)
	if err := errors.Join(err, installFileOf(&there, 1).write(c.row), segment.Install(cfg.Config, &c.Manifest)); err != nil {
		t.Fatal(err)
	}
	if _, err := partition.Open(cfg, c.Checkpoint, c.Op+1); err != nil {
		t.Fatal(err)
	}
	again, _ := reopened(t, receiver.PowerLoss(nil), spec(1))
	wantMessages(t, again, 1, 2)
}

// offeredWithinTheLog is a disk whose log goes beyond its checkpoint, with a newer checkpoint
// from a peer that is staged. spoil changes its bytes before the peer computes their
// checksum.
func offeredWithinTheLog(t *testing.T, corrupt func(b []byte, o vsr.Offer)) (receiver *memdisk.Disk) {
	t.Helper()
	source := memdisk.New(memdisk.Options{})
	d, exec := newData(t, source, nil)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	stored(t, d, exec, 1, 20)
	receiver = source.Clone()
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	o, b := offerOf(t, d, 1)
	corrupt(b, o)
	var err error
	if o.Sum, err = replica.Checksum(bytes.NewReader(b), o.Size); err != nil {
		t.Fatal(err)
	}
	stage(t, receiver, 1, o, b)
	return receiver.PowerLoss(nil)
}

// Power is lost when a checkpoint that was corrupt on the peer is staged completely but not
// verified. The next start verifies it before restoring anything, and keeps this replica's own
// data.
func TestStartWithACorruptCheckpointOfAPeer(t *testing.T) {
	after := offeredWithinTheLog(t, func(b []byte, o vsr.Offer) {
		c, err := decoded(b, spec(1), o)
		if err != nil {
			t.Fatal(err)
		}
		b[c.files+c.Segments[0].Size-1] ^= 4 // of the last message
	})
	again, exec := reopened(t, after, spec(1))
	wantMessages(t, again, 1, 2)
	if again.groups.byID[1].install.unsaved != 0 {
		t.Error("it counts as taken")
	}
	if err := checkpointed(t, again, exec); err != nil {
		t.Fatal(err)
	}
	offered, sent := offerOf(t, again, 1)
	if _, err := stageSegments(segment.Config{Group: 1, Disk: memdisk.New(memdisk.Options{})}, spec(1), offered, sent); err != nil {
		t.Errorf("what it has now: %v", err)
	}
	if left := after.Bytes(replica.NewStaging(after, transferDir(0), 1, testVault).OfferFile()); left != nil {
		t.Error("it is kept")
	}
}

// sourceOfOne is a checkpoint of a group with two messages, as a peer sends it.
func sourceOfOne(t *testing.T) (vsr.Offer, []byte) { return sourceOf(t, 10, 20) }

func sourceOf(t *testing.T, sizes ...int) (vsr.Offer, []byte) {
	t.Helper()
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	for _, size := range sizes {
		stored(t, d, exec, 1, size)
	}
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	return offerOf(t, d, 1)
}

// Bytes from a peer are a checkpoint of this very group at the op, identity and time of the
// offer, or they are refused: a wrong time would set the clock of the group. Their size is
// compared before a length in them is used.
func TestDecodeOffered(t *testing.T) {
	o, b := sourceOfOne(t)
	decode := func(b []byte, s shard.GroupSpec, o vsr.Offer) error {
		_, err := decoded(b, s, o)
		return err
	}
	if err := decode(b, spec(1), o); err != nil {
		t.Fatal(err)
	}
	for n := range len(b) {
		cut := o
		cut.Size = uint64(n)
		if err := decode(b[:n], spec(1), cut); !errors.Is(err, replica.ErrStaged) {
			t.Fatalf("%d of %d bytes: %v", n, len(b), err)
		}
	}
	later, forged, timed, huge := o, o, o, o
	later.Op++
	forged.Identity[0] ^= 1
	timed.Timestamp = 1<<64 - 1
	huge.Size = 1<<64 - 1
	stranger := spec(1)
	stranger.Incarnation = 5
	lying := bytes.Clone(b)
	copy(lying, []byte{255, 255, 255, 255})
	for name, err := range map[string]error{
		"another op":             decode(b, spec(1), later),
		"another identity":       decode(b, spec(1), forged),
		"another time":           decode(b, spec(1), timed),
		"a size without end":     decode(b, spec(1), huge),
		"another group":          decode(b, spec(2), o),
		"another incarnation":    decode(b, stranger, o),
		"a length without end":   decode(lying, spec(1), o),
		"... of a size to match": decode(lying, spec(1), huge),
	} {
		if !errors.Is(err, replica.ErrStaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzDecodeOffered(f *testing.F) {
	p := chain(1, 1)[0]
	f.Add([]byte{4, 0, 0, 0, 0, 0, 0, 0}, uint64(8), uint64(1))
	row := tableRow{id: p.Group, incarnation: p.Incarnation, groupCheckpoint: groupCheckpoint{head: p.Header, blob: []byte("no checkpoint")}}
	table := appendTable(make([]byte, 4), []tableRow{row})
	table[0] = byte(len(table) - 4)
	f.Add(table, uint64(len(table)), uint64(p.Op))
	f.Fuzz(func(t *testing.T, b []byte, size, op uint64) {
		o := vsr.Offer{Op: vsr.Op(op), Identity: p.Identity, Timestamp: p.Timestamp, Size: size}
		c, err := decoded(b, shard.GroupSpec{ID: p.Group, Incarnation: p.Incarnation}, o)
		row, files := c.row, c.files
		if err != nil {
			return
		}
		if row.head.Op != o.Op || c.Op != op || files < 4 || files > size {
			t.Fatalf("accepted %x as op %d with files at %d of %d", b, row.head.Op, files, size)
		}
	})
}

// The log restarts after a peer's checkpoint, but the staged data is corrupt or missing. The start
// fails and names the group, because nothing else holds those ops.
func TestStartWithoutWhatTheLogBeginsBehind(t *testing.T) {
	o, b := sourceOfOne(t)
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	receiver := d.cfg.Disk.(*memdisk.Disk)
	c, err := decoded(b, spec(1), o)
	row := c.row
	if err != nil {
		t.Fatal(err)
	}
	d.writer.Append(wal.Record{Kind: wal.KindReset, Group: 1, Header: &row.head}, true, nil)
	drive(d, exec)
	whole := stage(t, receiver, 1, o, b)
	again, _ := reopened(t, receiver.Clone().PowerLoss(nil), spec(1))
	wantMessages(t, again, 1, c.Next)
	for name, damage := range map[string]func(*memdisk.Disk){
		"part rotten":  func(d *memdisk.Disk) { d.FlipBit(whole.DataFile(), int64(o.Size)-1, 0) },
		"part lost":    func(d *memdisk.Disk) { _ = d.Remove(whole.DataFile()) },
		"offer rotten": func(d *memdisk.Disk) { d.FlipBit(whole.OfferFile(), 9, 0) },
	} {
		bad := receiver.Clone()
		damage(bad)
		_, err := Open(dataConfig(t, bad, &manual{}), []shard.GroupSpec{spec(1)}, 1<<20)
		if !errors.Is(err, replica.ErrLogGap) || !strings.Contains(err.Error(), "group 1") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A checkpoint of several segments arrives as identical files or, with encryption, as files with
// the same batches.
func TestCheckpointOfSeveralSegments(t *testing.T) {
	small := spec(1)
	small.SegmentSize = 1 << 10
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(small)
	for range 5 {
		stored(t, d, exec, 1, 700)
	}
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	o, b := offerOf(t, d, 1)
	receiver, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	c, err := decoded(b, small, o)
	row := c.row
	if err != nil {
		t.Fatal(err)
	}
	receiver.writer.Append(wal.Record{Kind: wal.KindReset, Group: 1, Header: &row.head}, true, nil)
	drive(receiver, exec)
	stage(t, receiver.cfg.Disk, 1, o, b)
	after := receiver.cfg.Disk.(*memdisk.Disk).PowerLoss(nil)
	again, _ := reopened(t, after, small)
	wantMessages(t, again, 1, 5)
	files := 0
	for name, b := range d.cfg.Disk.(*memdisk.Disk).Files() {
		if strings.HasPrefix(name, layout.Groups) {
			sealedLog := testVault != nil && strings.HasSuffix(name, ".log")
			if files++; bytes.Equal(after.Bytes(name), b) == sealedLog || len(after.Bytes(name)) != len(b) {
				t.Errorf("%s: %d bytes, want %d; equal: %v", name, len(after.Bytes(name)), len(b), !sealedLog)
			}
		}
	}
	if files < 4 {
		t.Errorf("%d files", files)
	}
	again.Create(small)
	drive(again, &manual{})
	if _, got := offerOf(t, again, 1); !bytes.Equal(got, b) {
		t.Error("what it offers itself is not what it was sent")
	}
}

// Every flipped bit in a transferred message is detected before anything changes, so a peer's
// corruption never replaces intact data.
func TestCorruptionInATransferIsFound(t *testing.T) {
	o, b := sourceOfOne(t)
	c, err := decoded(b, spec(1), o)
	files := int64(c.files)
	if err != nil {
		t.Fatal(err)
	}
	verify := func() error {
		_, err := stageSegments(segment.Config{Group: 1, Disk: memdisk.New(memdisk.Options{})}, spec(1), o, b)
		return err
	}
	if err := verify(); err != nil {
		t.Fatal(err)
	}
	log := c.Files("")[0]
	for at := files; at < files+log.Size; at++ {
		b[at] ^= 1 << (at % 8)
		if !isCorruption(verify()) {
			t.Errorf("byte %d of the log: %v", at-files, verify())
		}
		b[at] ^= 1 << (at % 8)
	}
}

// diskBehindAReset returns the disk of a replica whose log restarts after a peer's checkpoint. The
// checkpoint has two messages and is staged, but its files do not exist yet.
func diskBehindAReset(t *testing.T) *memdisk.Disk {
	t.Helper()
	o, b := sourceOfOne(t)
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	c, err := decoded(b, spec(1), o)
	row := c.row
	if err != nil {
		t.Fatal(err)
	}
	stage(t, d.cfg.Disk, 1, o, b)
	d.writer.Append(wal.Record{Kind: wal.KindReset, Group: 1, Header: &row.head}, true, nil)
	drive(d, exec)
	return d.cfg.Disk.(*memdisk.Disk).PowerLoss(nil)
}

// restoreAfterAFailedSync has a start fail at a sync of the files that it restores. The next
// start finishes, a table names the files, the staged bytes are removed, and power is lost.
func restoreAfterAFailedSync(t *testing.T, f memdisk.Fault) {
	t.Helper()
	disk := diskBehindAReset(t)
	f.Class, f.KeepCache = memdisk.SyncFailure, true
	disk.Inject(f)
	if _, err := Open(dataConfig(t, disk, &manual{}), []shard.GroupSpec{spec(1)}, 1<<20); err == nil || disk.Fired() != 1 {
		t.Fatalf("the fault came %d times: %v", disk.Fired(), err)
	}
	disk = disk.Kill()
	d, exec := reopened(t, disk, spec(1))
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	if d.groups.byID[1].install.unsaved != 0 {
		t.Fatal("what the peer sent is kept")
	}
	again, _ := reopened(t, disk.PowerLoss(nil), spec(1))
	wantMessages(t, again, 1, 2)
	p := partsOf(again.cfg.machineConfig(spec(1)), again.groups.byID[1])
	if _, err := replica.Checksum(p.Open(again.cfg.Disk), p.Size()); err != nil {
		t.Error(err)
	}
}

// A start restores the files of a peer's checkpoint, and the sync of their directory fails. The
// next start must recreate the files, because their names might not survive a power loss.
func TestRestoredFilesWhoseNamesAreInDoubt(t *testing.T) {
	restoreAfterAFailedSync(t, memdisk.Fault{Ops: memdisk.OpSyncDir, Match: memdisk.Named(segment.Dir(1))})
}

// A start restores the files of a peer's checkpoint, and the sync of a file fails. The next start
// must recreate the file, because its content might not survive a power loss.
func TestRestoredFilesWhoseBytesAreInDoubt(t *testing.T) {
	ofGroup := func(name string) bool { return strings.HasPrefix(name, segment.Dir(1)+"/") }
	for _, test := range []string{"clear", "sealed"} {
		t.Run(test, func(t *testing.T) {
			if test == "sealed" {
				encrypted(t)
			}
			restoreAfterAFailedSync(t, memdisk.Fault{Ops: memdisk.OpSync, Match: ofGroup})
		})
	}
}

// Power is lost when a checkpoint from a peer is complete and does not decode, and the log
// goes on without it. The start removes it, as the transfer would have, and is not refused.
func TestStartWithACheckpointThatDoesNotDecode(t *testing.T) {
	after := offeredWithinTheLog(t, func(b []byte, _ vsr.Offer) { b[4+4+rowHead+40] ^= 1 }) // of the checkpoint in the row
	again, _ := reopened(t, after, spec(1))
	wantMessages(t, again, 1, 2)
}

// A peer is sent the same bytes whether this disk is encrypted or not.
func TestOfferIsInTheClear(t *testing.T) {
	o, b := sourceOfOne(t)
	encrypted(t)
	so, sb := sourceOfOne(t)
	if o != so || !bytes.Equal(b, sb) {
		t.Errorf("offered are %+v, want %+v", so, o)
	}
}
