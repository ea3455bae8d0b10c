package segment

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk/memdisk"
)

// Sizes of payloads that are above and below the threshold for direct writes.
const bulk, little = 600, 20

func TestEncryptedDirectWrites(t *testing.T) {
	encrypted(t)
	for name, test := range map[string]func(*testing.T){
		"written once": TestDirectWriteIsNotRepeated, "open": TestRecoverKeepsDirectWrites, "restore": TestInstallKeepsDirectWrites,
		"full segment": TestFullSegmentDropsReplacedDirectWrite, "unlogged": TestDirectWriteWithoutItsOp,
	} {
		t.Run(name, test)
	}
}

// directWriteRig has one batch, in a segment that is ready for direct writes.
func directWriteRig(t *testing.T) (*rig, *memdisk.Disk) {
	d := newDisk()
	cfg := smallConfig(d)
	cfg.DirectWriteMin, cfg.SegmentSize = bulk, 8192
	r := newRig(t, cfg)
	r.send(1, bulk)
	r.must(r.write(true))
	return r, d
}

// writeDirect writes and syncs the batch of the next op, and returns the op without applying it.
func (r *rig) writeDirect(size int) entry {
	r.t.Helper()
	e := r.stamp(makeBatch(r.t, r.sent, 1, size))
	j := r.st.BeginDirectWrite(e.Body, 0)
	if j == nil {
		r.t.Fatalf("the batch behind op %d is not placed", r.op())
	}
	r.must(j.Run(true))
	r.st.DirectWriteDone(j)
	r.must(SyncDirectWrites([]*DirectWriteJob{j}))
	e.Direct = j.Extent
	return e
}

// withoutDirectWrites is a twin in which all batches have gone through the log.
func (r *rig) withoutDirectWrites() *rig {
	plain := *r
	plain.log, plain.cfg.DirectWrites = slices.Clone(r.log), nil
	for i := range plain.log {
		plain.log[i].Direct = Extent{}
	}
	return plain.twin()
}

// readBack returns an error unless the disk has the directly written batch of an op.
func (r *rig) readBack(d *memdisk.Disk, e entry) error {
	cfg := r.cfg
	cfg.Disk = d
	_, err := ReadExtent(cfg, e.Direct, func(b []byte) error {
		if !bytes.Equal(b, e.Body) {
			return errors.New("another batch")
		}
		return nil
	})
	return err
}

func TestConditionsForDirectWrite(t *testing.T) {
	r, _ := directWriteRig(t)
	body, space := make(batch.Batch, bulk), r.cfg.SegmentSize-r.st.segments[0].size
	body.WriteHeader(0, 1)
	for _, c := range []struct {
		what   string
		body   []byte
		ahead  uint64
		direct bool
	}{
		{"too small", body[1:], 0, false},
		{"just large enough", body, 0, true},
		{"on the last byte of another", body, bulk - 1, false},
		{"right behind another", body, bulk, true},
		{"where the next segment begins", body, space, false},
		{"several, of which one begins the next segment", slices.Concat(body, body), space - 1, false},
		{"the last of its segment", body, space - 1, true},
	} {
		if direct := r.st.BeginDirectWrite(c.body, c.ahead) != nil; direct != c.direct {
			t.Errorf("%s: placed %v", c.what, direct)
		}
	}
	if (&Config{}).wantsDirectWrite(1 << 30) {
		t.Error("batches are placed without Config.PlaceFrom")
	}
	if r.st.Close() == nil || r.st.Remove() != nil {
		t.Error("the machine ends while batches are being placed")
	}
}

// Direct writes wait until the segment's name is durable. The write of a large batch syncs the name.
func TestDirectWriteWaitsForDurableName(t *testing.T) {
	r, d := directWriteRig(t)
	r.purge(1)
	for i, step := range []func(){func() {}, func() { r.send(1, little) }, func() { r.must(r.write(true)) }, func() { r.send(1, bulk) }} {
		if step(); r.st.BeginDirectWrite(make([]byte, bulk), 0) != nil {
			t.Fatalf("placed after step %d", i)
		}
	}
	r.must(r.write(true))
	e := r.writeDirect(bulk)
	r.must(r.readBack(d.PowerLoss(nil), e))
}

// Writes skip directly written batches, so a bit flipped in one stays. The files equal those without direct writes.
func TestDirectWriteIsNotRepeated(t *testing.T) {
	r, d := directWriteRig(t)
	flip := func(e entry) { d.FlipBit(r.st.segments[0].logName, int64(e.Direct.Pos+e.Direct.Size-1), 0) }
	var direct []entry
	for i := range 3 {
		e := r.writeDirect(bulk)
		flip(e)
		if r.apply(e); i == 0 && r.st.Unwritten() > 0 {
			t.Error("a placed batch with nothing before it waits for a write")
		}
		r.send(1, little)
		direct = append(direct, e)
	}
	r.must(r.write(true))
	for _, e := range direct {
		flip(e)
		r.must(r.readBack(d, e))
	}
	r.apply(r.writeDirect(2 * bulk)) // these get their index entries with no batch to write
	r.apply(r.writeDirect(bulk))
	mustEqual(t, "placed", r, r.withoutDirectWrites())
}

func TestRecoverKeepsDirectWrites(t *testing.T) {
	for name, saved := range map[string]bool{"in a segment of the checkpoint": true, "in a newer segment": false} {
		r, d := directWriteRig(t)
		if saved {
			r.must(r.save())
		}
		r.send(1, little) // leaves a hole
		applied := r.writeDirect(bulk)
		r.apply(applied)
		open := r.writeDirect(bulk)
		r.cfg.DirectWrites = []Extent{applied.Direct, open.Direct}
		r.must(r.reopen(d.PowerLoss(nil)))
		r.must(r.save())
		if r.st.BeginDirectWrite(open.Body, 0) != nil {
			t.Fatalf("%s: a batch is placed over one that the log names", name)
		}
		r.apply(open)
		mustEqual(t, name, r, r.withoutDirectWrites())
	}
}

func TestInstallKeepsDirectWrites(t *testing.T) {
	for name, install := range map[string]func(Config, *Manifest) error{"running": Install, "at startup": ResumeInstall} {
		r, d := directWriteRig(t)
		r.must(r.save())
		c, _ := r.recovered()
		src, e := bytesOf(t, r, d), r.writeDirect(bulk)
		r.must(r.st.Close())
		r.cfg.DirectWrites = []Extent{e.Direct}
		_, err := stageAll(r.cfg, &Manifest{}, c, src)
		r.must(err)
		r.must(install(r.cfg, c))
		if err := r.readBack(d.PowerLoss(nil), e); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A directly written batch is replaced by a shorter one that fills the segment: the file is as on every other replica.
func TestFullSegmentDropsReplacedDirectWrite(t *testing.T) {
	r, _ := directWriteRig(t)
	r.writeDirect(9000)
	r.send(1, 8000)
	mustEqual(t, "replaced", r, r.withoutDirectWrites())
}

// The log has nothing above the checkpoint, and the segment has. That is cut if it may have been written directly just before
// a crash. If it must have been committed, the log is lost.
func TestDirectWriteWithoutItsOp(t *testing.T) {
	for name, c := range map[string]struct {
		beyond func(*rig)
		want   error
	}{
		"placed":                       {func(r *rig) { r.writeDirect(bulk) }, nil},
		"placed under another setting": {func(r *rig) { r.writeDirect(DirectWriteFloor); r.cfg.DirectWriteMin = 0 }, nil},
		"too small to be placed":       {func(r *rig) { r.send(1, little) }, ErrUnexplained},
		"in the index":                 {func(r *rig) { r.apply(r.writeDirect(bulk)); r.apply(r.writeDirect(bulk)) }, ErrUnexplained},
		"the first of a segment":       {func(r *rig) { r.purge(1); r.send(1, bulk) }, ErrUnexplained},
	} {
		r, d := directWriteRig(t)
		r.must(r.save())
		c.beyond(r)
		r.must(r.write(true))
		r.log = r.log[:r.freed]
		if err := r.reopen(d.Kill()); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		} else if err == nil {
			mustEqual(t, name, r, r.withoutDirectWrites())
		}
	}
}

// The system reports lost bytes to one sync of a file. The other, of a checkpoint or of direct writes, fails too.
func TestFailedSyncIsSharedWithDirectWrites(t *testing.T) {
	for first := range 2 {
		r, d := directWriteRig(t)
		j := r.st.BeginDirectWrite(make([]byte, bulk), 0)
		r.must(j.Run(false))
		r.st.DirectWriteDone(j)
		d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Match: memdisk.Named(j.name)})
		syncs := []func() error{r.save, func() error { return SyncDirectWrites([]*DirectWriteJob{j}) }}
		if a, b := syncs[first](), syncs[1-first](); !errors.Is(a, ErrSync) || !errors.Is(b, ErrSync) {
			t.Errorf("%v, and then %v; want %v twice", a, b, ErrSync)
		}
	}
}

// The segment is large, because a full file would count as reused.
func TestGatheredWriteWithoutItsOp(t *testing.T) {
	for never, want := range map[bool]error{false: nil, true: ErrUnexplained} {
		r, d := directWriteRig(t)
		r.must(r.save())
		r.writeDirect(GatherFloor)
		r.cfg.DirectWriteMin, r.cfg.SegmentSize, r.cfg.NeverGathered = 0, SizeMax, never
		r.log = r.log[:r.freed]
		if err := r.reopen(d.Kill()); !errors.Is(err, want) {
			t.Errorf("NeverGathered %v: %v, want %v", never, err, want)
		}
	}
}
