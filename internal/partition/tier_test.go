package partition

import (
	"bytes"
	"encoding/hex"
	"testing"

	"galgo"
	"galgo/internal/storage/segment"
)

func uploadedOf(s SegmentInfo) Uploaded {
	return Uploaded{Upload: Upload{Series: 1, Group: testGroup, Base: s.Base, Edition: s.Edition, Pieces: 1, Layout: UploadLayout{BlockShift: 10, PieceShift: 12}}, Size: s.Size}
}

func (r *rig) recordUpload(u Uploaded) bool {
	return r.apply(Entry{Operation: OpUploaded, Body: u.Append(nil)}).Code == galgo.CodeOK
}

func TestAnUploadMustFitItsSegment(t *testing.T) {
	r := transactionRig(t)
	for range 10 {
		r.send(1, 300)
	}
	all := r.segments()
	for name, change := range map[string]func(*Uploaded){
		"group":      func(u *Uploaded) { u.Upload.Group++ },
		"generation": func(u *Uploaded) { u.Upload.Generation++ },
		"base":       func(u *Uploaded) { u.Upload.Base++ },
		"edition":    func(u *Uploaded) { u.Upload.Edition++ },
		"size":       func(u *Uploaded) { u.Size++ },
		"replaces":   func(u *Uploaded) { u.Replaces++ },
		"active":     func(u *Uploaded) { *u = uploadedOf(all[1]) },
	} {
		u := uploadedOf(all[0])
		if change(&u); r.recordUpload(u) {
			t.Fatalf("%s is ignored", name)
		}
	}
	u := uploadedOf(all[0])
	if r.m.Stats().Snapshot().BacklogBytes != u.Size || !r.recordUpload(u) || r.recordUpload(u) {
		t.Fatal("it does not apply exactly once")
	}
	u.Upload.Series, u.Replaces = 2, 1
	r.recordUpload(u)
	r.must(r.save())
	r.must(r.reopen(r.cfg.Disk))
	if s := r.m.Stats().Snapshot(); r.segments()[0].Upload != u.Upload || s.UploadedBytes != u.Size || s.BacklogBytes+s.ColdBytes > 0 {
		t.Errorf("%+v, %+v", r.segments()[0], s)
	}
}

func adoptionAt(base, time uint64) *Adoption {
	s := SegmentInfo{Base: base, Last: base + 9, Size: 5000, Time: time, Indexed: 7, Entries: 2, Sealed: true, Removed: 3}
	s.Upload = uploadedOf(s).Upload
	return &Adoption{[]SegmentInfo{s}}
}

func TestAdoptionsMixWithImports(t *testing.T) {
	r := transactionRig(t)
	imported := func(base, time uint64) []byte {
		b := makeBatch(t, base, 1, 8)
		stampRecord(b, testPartition, base, time)
		return b
	}
	for _, req := range []ImportRequest{
		{Adopt: adoptionAt(100, 1)}, {After: 110, Batches: imported(110, 2)}, {After: 111, Adopt: adoptionAt(111, 3)}, {After: 121, Batches: imported(121, 4)},
		{After: 122, End: &ImportEnd{First: 100, Next: 122, Time: 4}},
	} {
		e := Entry{Offset: req.After}
		e.Operation, e.Body = req.Operation()
		r.m.ResetFrontier()
		r.m.Frontier().Inherit(e)
		ahead := r.m.frontier
		r.mustApply(e)
		if r.m.ResetFrontier(); ahead.next != r.m.frontier.next || ahead.open != r.m.frontier.open || r.apply(e).Code != CodeOutdated {
			t.Fatalf("after %d: the frontier was %+v, or the op applies twice", req.After, ahead)
		}
		r.must(r.reopen(r.cfg.Disk))
		r.must(r.save())
		r.must(r.reopen(r.cfg.Disk))
	}
	if s := r.m.Stats().Snapshot(); s.ColdBytes != 10000 || s.Segments != 4 || s.Messages != 16 || r.polledOffsets(galgo.FromOffset(121), 1) != "[121]" {
		t.Errorf("%+v", s)
	}
}

func TestARewriteRecallsFewSegments(t *testing.T) {
	r := transactionRig(t)
	for range 60 {
		r.sendIn(1, 1, 300)
	}
	r.apply(endOf(1, false))
	r.send(1, 8)
	if c, due := r.m.DueCleaning(Retention{Aborted: 1, Tiered: true}); !due || len(c.Segments) != 2 {
		t.Errorf("%d segments, due: %v", len(c.Segments), due)
	}
}

func TestAbortedRangesDoNotWaitForColdSegments(t *testing.T) {
	r := transactionRig(t)
	for range 30 {
		r.sendIn(1, 1, 300)
		r.send(1, 300)
	}
	r.apply(endOf(1, false))
	store, u := r.m.Store(), Upload{Series: 1}
	store.Tier().Record(1, u, store.At(0).Size, 0)
	store.Tier().Evict(u.Start(), u)
	if c, due := r.m.DueCleaning(Retention{Aborted: 30, Tiered: true}); !due || c.Segments[0].Base != 0 {
		t.Errorf("with few local ranges: %+v", c)
	}
	c, due := r.m.DueCleaning(Retention{Aborted: 4, Tiered: true})
	if !due || !store.Tier().Need(c.Offsets()) {
		t.Fatalf("with many: %+v", c)
	}
	done, known := c.Removed(nil), &r.m.Transactions
	if known.forgetRemoved(done.Below, done.Kept); len(known.aborted) == 30 || known.aborted[0].From != 0 {
		t.Errorf("it remembers %v", known.aborted)
	}
}

func FuzzTierFormats(f *testing.F) {
	a := adoptionAt(100, 1)
	c := &Checkpoint{Group: testGroup, Op: 2, Manifest: segment.Manifest{Low: 100, Next: 110, Time: 1, Segments: a.Segments}, imports: importing, retired: new(retiredState)}
	for golden, b := range map[string][]byte{
		"01000000000000000700000000000000000000000000000064000000000000000000000000000000000000000000000000000000000000000000000000000000" +
			"010000000a0c000088130000000000000900000000000000": Uploaded{a.last().Upload, 5000, 9}.Append(nil),

		"640000000000000088130000000000006d0000000000000001000000000000000700000000000000020000000100000003000000000000000100000000000000" +
			"0700000000000000000000000000000064000000000000000000000000000000000000000000000000000000000000000000000000000000010000000a0c0000": a.Append(nil),

		"4750434b0b00000003020000000000000700000000000000000000000000000002000000000000006e0000000000000064000000000000000100000000000000" +
			"000000000000000001000000000000000000000000000000640000000000000088130000000000006d0000000000000001000000000000000700000000000000" +
			"02000000010000000000000000000000000000000000000000000000000000000300000000000000000000000000000000000000000000000000000000000000" +
			"00000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000" +
			"00000000000000000000000000000000010000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000" +
			"00000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000" +
			"00000000000000000000000000000000000000000000000000" +
			"00000000000000000000000000000000000000000000000000000100000000000000070000000000000000000000000000006400000000000000000000000000" +
			"0000000000000000000000000000000000000000000000000000010000000a0c0000c7cd77e00870a0fb": c.Append(nil),
	} {
		if f.Add(b); hex.EncodeToString(b) != golden {
			f.Errorf("encoded as %x, want %s", b, golden)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if u, err := DecodeUploaded(b); err == nil && !bytes.Equal(u.Append(nil), b) {
			t.Errorf("%x gives %+v", b, u)
		}
		if a, err := DecodeAdoption(b); err == nil && !bytes.Equal(a.Append(nil), b) {
			t.Errorf("%x gives %+v", b, a)
		}
		if len(b) >= checkpointHeader {
			b = withChecksum(bytes.Clone(b))
		}
		if c, err := DecodeCheckpoint(b); err == nil && !bytes.Equal(c.Append(nil), b) {
			t.Errorf("%x gives %+v", b, c)
		}
	})
}
