package segment

import "testing"

// The batch of an op that a view change has replaced lies after the last message, at this replica alone.
func TestSealTruncatesTheFile(t *testing.T) {
	d := newDisk()
	cfg := smallConfig(d)
	cfg.DirectWriteMin = 1
	r := newRig(t, cfg)
	r.send(1, 10)
	r.must(r.save())
	j := r.st.BeginDirectWrite(makeBatch(t, 9, 1, 100), 0)
	r.must(j.Run(false))
	r.st.DirectWriteDone(j)
	r.must(SyncDirectWrites([]*DirectWriteJob{j}))
	r.sealEarly(0)
	r.send(1, 10)
	r.must(r.write(false))
	if s := r.st.segments[0]; len(d.Bytes(s.logName)) != int(s.size) {
		t.Errorf("the file has %d bytes, its messages %d", len(d.Bytes(s.logName)), s.size)
	}
}

func TestShortSegmentIsNoSpare(t *testing.T) {
	d := newDisk()
	r := newRig(t, smallConfig(d))
	r.st.KeepSpares()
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
	if s := r.st.segments[0]; len(d.Bytes(s.logName)) != int(s.size) {
		t.Errorf("the file has %d bytes, its messages %d", len(d.Bytes(s.logName)), s.size)
	}
	if r.st.NextWrite(true) != nil {
		t.Error("a write is due without an op above the checkpoint")
	}
}
