package partition

import (
	"encoding/hex"
	"testing"
)

func (r *rig) sealEarly(base uint64) { r.apply(Entry{Operation: OpSeal, Body: AppendSeal(nil, base)}) }

func TestSealGolden(t *testing.T) {
	if got := hex.EncodeToString(AppendSeal([]byte{OpSeal}, 0x0102)); got != "a40201000000000000" {
		t.Error(got)
	}
}

func TestSealActsOnce(t *testing.T) {
	d := newDisk()
	r := newRig(t, smallConfig(d))
	for range 3 {
		r.sealEarly(0)
		r.send(1, 10)
	}
	if s := r.m.Segments(); len(s) != 2 || !s[0].Sealed || s[1].Base != 1 || s[1].Sealed {
		t.Fatalf("segments %+v, want a sealed and an open one", s)
	}
	r.must(r.save())
	r.must(r.reopen(d.PowerLoss(nil)))
	mustEqual(t, "after a start", r, r.twin())
}

// The batch of an op that a view change has replaced lies behind the last message, at this replica alone.
func TestSealCutsTheFile(t *testing.T) {
	d := newDisk()
	cfg := smallConfig(d)
	cfg.DirectWriteMin = 1
	r := newRig(t, cfg)
	r.send(1, 10)
	r.must(r.save())
	j := r.m.BeginDirectWrite(makeBatch(t, 9, 1, 100), 0)
	r.must(j.Run(false))
	r.m.DirectWriteDone(j)
	r.must(SyncDirectWrites([]*DirectWriteJob{j}))
	r.sealEarly(0)
	r.send(1, 10)
	r.must(r.write(false))
	if s := r.m.segments[0]; len(d.Bytes(s.logName)) != int(s.size) {
		t.Errorf("the file has %d bytes, its messages %d", len(d.Bytes(s.logName)), s.size)
	}
}

func TestShortSegmentIsNoSpare(t *testing.T) {
	d := newDisk()
	r := newRig(t, smallConfig(d))
	r.m.KeepSpares()
	r.send(1, 10)
	r.must(r.save())
	r.sealEarly(0)
	r.truncate(0)
	r.must(r.save())
	if files := segmentFiles(d); len(files) > 0 {
		t.Errorf("%v are kept", files)
	}
}

func TestCheckpointLeavesNoCutToDo(t *testing.T) {
	d := newDisk()
	cfg := smallConfig(d)
	cfg.Preallocate = true
	r := newRig(t, cfg)
	r.send(1, 10)
	r.must(r.save())
	r.sealEarly(0)
	r.send(1, 10)
	r.must(r.save())
	if s := r.m.segments[0]; len(d.Bytes(s.logName)) != int(s.size) {
		t.Errorf("the file has %d bytes, its messages %d", len(d.Bytes(s.logName)), s.size)
	}
	if r.m.NextWrite(true) != nil {
		t.Error("a write is due without an op above the checkpoint")
	}
}
