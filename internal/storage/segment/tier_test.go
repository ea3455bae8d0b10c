package segment

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk/memdisk"
)

// tierRig has some sealed segments in its checkpoint. Its methods act on the first.
type tierRig struct {
	*rig
	batches []byte
}

func newTierRig(t *testing.T) *tierRig {
	r := &tierRig{rig: newRig(t, smallConfig(newDisk()))}
	for range 25 {
		r.send(1, 300)
	}
	r.must(r.save())
	var err error
	r.batches, err = exportedFirst(NewExport(r.st, false))
	r.must(err)
	return r
}

func exportedFirst(x *Export) (all []byte, err error) {
	err = x.Read(0, 0, 0, x.Segments[0].Size, func(b batch.Batch) error { all = append(all, b...); return nil })
	return all, err
}

func uploadAt(base uint64) Upload {
	return Upload{Series: 1, Group: testGroup, Base: base, Pieces: 1, Layout: Layout{10, 12}}
}

func (r *tierRig) disk() *memdisk.Disk { return r.cfg.Disk.(*memdisk.Disk) }

func (r *tierRig) upload() {
	r.apply(entry{change: func(st *Store, op uint64) { st.tier.Record(op, uploadAt(0), st.At(0).Size, 0) }})
}

func (r *tierRig) evict() bool { return r.st.tier.Evict(Position{}, uploadAt(0)) }

func (r *tierRig) makeCold() {
	r.upload()
	r.evict()
	r.must(r.save())
	r.want(Cold, 0)
}

func (r *tierRig) files() (n int) {
	for _, name := range r.disk().Names() {
		if strings.Contains(name, "/00000000000000000000.") {
			n++
		}
	}
	return n
}

func (r *tierRig) want(residence Residence, files int) {
	r.t.Helper()
	if got := r.st.tier.Sealed()[0].Residence; got != residence || r.files() != files {
		r.t.Fatalf("residence %d with %d files, want %d with %d", got, r.files(), residence, files)
	}
}

// download makes a recall up to its End.
func (r *tierRig) download(batches []byte) *Recall {
	c := r.st.tier.BeginRecall(Position{}, 1)
	_ = c.Create()
	c.Created()
	_, _ = c.Write(batches), c.Sync()
	return c
}

func endRecall(c *Recall) bool {
	c.End()
	return c.Finished(c.Finish())
}

func TestEvictionWaitsForTheCheckpointAndTheBackup(t *testing.T) {
	r := newTierRig(t)
	if r.evict() {
		t.Fatal("evicted without an upload")
	}
	r.upload()
	if r.st.tier.Need(Range{0, 1}); r.evict() {
		t.Fatal("evicted although it is needed")
	}
	r.st.tier.Need(Range{})
	r.evict()
	r.must(r.remove())
	r.want(Leaving, 2)

	r = newTierRig(t)
	packing := NewExport(r.st, true)
	r.upload()
	if r.evict() || !r.st.tier.Sealed()[0].Packed {
		t.Fatal("evicted although a backup packs it")
	}
	r.must(r.save())
	r.want(Local, 2)
	if got, err := exportedFirst(packing); err != nil || !bytes.Equal(got, r.batches) {
		t.Fatalf("the backup reads %d bytes: %v", len(got), err)
	}
	if packing.Unpin(); r.st.tier.Sealed()[0].Packed {
		t.Error("it stays packed")
	}
	naming := NewExport(r.st, true)
	r.evict()
	r.must(r.remove())
	r.want(Cold, 0)
	if _, err := exportedFirst(naming); !errors.Is(err, ErrStale) || naming.IsLocal(0) || !naming.IsLocal(1) {
		t.Errorf("the next backup reads it: %v", err)
	}
	if at, _ := r.st.Seek(Position{}); r.st.Scan(Position{}) != nil || at.Base != r.st.At(1).Base {
		t.Error("a cold segment is scanned")
	}
	naming.Unpin()
	r.st.KeepSpares()
	r.truncate(r.st.At(0).Last)
	r.must(r.save())
	if uploaded, cold, _ := r.st.tier.Bytes(); len(r.st.reuse.spares) > 0 || uploaded+cold > 0 {
		t.Errorf("after its drop: %d spares, %d and %d bytes", len(r.st.reuse.spares), uploaded, cold)
	}
}

func TestEvictionAndRecallSurviveACrashAtEachStep(t *testing.T) {
	for _, encrypts := range []bool{false, true} {
		if encrypts {
			encrypted(t)
		}
		for k, complete := 1, false; !complete; k++ {
			base := newTierRig(t)
			d := memdisk.FailFrom(base.disk().Calls() + k)
			r := &tierRig{rig: newRig(t, smallConfig(d))}
			for _, e := range base.log {
				r.apply(e)
			}
			if r.save() != nil {
				continue
			}
			r.upload()
			r.evict()
			complete = r.save() == nil && endRecall(r.download(base.batches))
			for seed := range uint64(8) {
				after := d.Clone().PowerLoss(seeded(seed))
				if seed == 0 {
					after = d.Clone().PowerLoss(nil)
				}
				if r.must(r.reopen(after)); !complete && r.st.segments[0].residence == Cold {
					r.want(Cold, 0)
					endRecall(r.download(base.batches))
				}
				if complete && filesOf(t, r.rig) != filesOf(t, base.rig) {
					t.Fatalf("recalled: %s", filesOf(t, r.rig))
				}
				mustPollEqual(t, fmt.Sprint("call ", k), r.rig, base.rig)
			}
		}
	}
}

func TestRecallTakesOnlyTheWholeOfARetainedSegment(t *testing.T) {
	r := newTierRig(t)
	r.makeCold()
	flipped := slices.Clone(r.batches)
	flipped[400]++
	for _, wrong := range [][]byte{flipped, r.batches[:batch.Batch(r.batches).Length()], slices.Concat(r.batches, r.batches)} {
		endRecall(r.download(wrong))
		r.want(Cold, 0)
	}
	c := r.download(r.batches)
	r.purge(1)
	if r.must(r.save()); endRecall(c) || r.files() > 0 {
		t.Errorf("a purged segment has %d files", r.files())
	}

	r = newTierRig(t)
	r.makeCold()
	c = r.download(r.batches)
	c.End()
	r.purge(1)
	r.must(r.save())
	if r.st.Remove() != nil || c.Finished(c.Finish()) {
		t.Fatal("a removal overtakes the recall")
	}
	if r.must(r.remove()); r.files() > 0 {
		t.Errorf("a segment that was purged at the last moment has %d files", r.files())
	}

	r = newTierRig(t)
	r.makeCold()
	c = r.download(r.batches)
	if r.must(r.st.Remove().Run()); endRecall(c) || slices.Contains(r.disk().Names(), Dir(testGroup)) {
		t.Errorf("a deleted partition has %v", r.disk().Names())
	}
}

func TestRecallOfADamagedFileWaitsForTheCheckpoint(t *testing.T) {
	r := newTierRig(t)
	want := r.poll(0, 100)
	r.disk().FlipBit(r.st.segments[0].logName, 400, 1)
	if r.upload(); !r.st.tier.Damage(Position{}) || r.st.tier.BeginRecall(Position{}, 1) != nil {
		t.Fatal("the write-ahead log may still refer to the file")
	}
	r.must(r.save())
	if c := r.download(r.batches); r.evict() || !endRecall(c) || !slices.Equal(r.poll(0, 100), want) {
		t.Error("the recall has not replaced the file")
	}
}

func TestADamagedFileIsReadOnlyOnRequest(t *testing.T) {
	r := newTierRig(t)
	r.upload()
	r.st.tier.Damage(Position{})
	x := NewExport(r.st, false)
	if _, err := exportedFirst(x); !errors.Is(err, ErrStale) {
		t.Errorf("a plain read: %v", err)
	}
	r.must(x.ReadAnyFile(0, 0, 0, x.Segments[0].Size, func(batch.Batch) error { return nil }))
}

func TestAConfirmationLastsWhileTheFileIsNeeded(t *testing.T) {
	r := newTierRig(t)
	r.upload()
	for range 2 {
		if tier := r.st.Tier(); tier.Need(Range{0, 1}) || !tier.Confirm(Position{}, uploadAt(0)) || !tier.Need(Range{0, 2}) || !tier.Need(Range{}) {
			t.Fatalf("%+v", tier.Sealed()[0])
		}
	}
}

func TestAnyRecordOfAnUnknownReplacementMaySwap(t *testing.T) {
	r := newTierRig(t)
	w, all := r.st.Rewriter(), splitBatches(r.batches)
	unknown := w.MaySwap(99, all[0])
	w.Begin(99, 0, []Input{{Last: r.st.At(0).Last}})
	if !unknown || w.MaySwap(99, all[0]) || !w.MaySwap(99, all[len(all)-1]) || !w.MaySwap(100, all[0]) {
		t.Error("only the earlier records of the known replacement cannot")
	}
}

func TestLeaveOut(t *testing.T) {
	r := newTierRig(t)
	local, want := r.st.Manifest(), r.st.Manifest()
	local.Segments = local.Segments[:1]
	for i := range 3 {
		want.Segments[i].Upload = uploadAt(want.Segments[i].Base)
	}
	active, size := int64(want.Segments[3].Size), int64(want.Segments[0].Size)
	for name, c := range map[string]struct {
		unoffered, want LeftOut
		room            *int64
	}{
		"it keeps its own": {LeftOut{true, true, false, false}, LeftOut{false, true, false, false}, nil},
		"the newest fits":  {make(LeftOut, 4), LeftOut{false, true, false, false}, new(active + size)},
		"none fits":        {make(LeftOut, 4), LeftOut{false, true, true, false}, new(int64(-9))},
	} {
		if got, _, err := LeaveOut(r.cfg, &local, &want, c.unoffered, c.room); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func FuzzLeftOut(f *testing.F) {
	m := &Manifest{Segments: []Info{{Upload: uploadAt(0)}, {}}}
	golden := LeftOut{true, false}.Append(nil)
	if got := hex.EncodeToString(golden); got != "0100c07672ce0aac94ab" {
		f.Errorf("encoded as %s", got)
	}
	f.Add(golden)
	f.Add(LeftOut{true, true}.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if o, err := DecodeLeftOut(b, m); err == nil && (o[1] || !bytes.Equal(o.Append(nil), b)) {
			t.Errorf("%x gives %v", b, o)
		}
	})
}

func TestADamagedFileNeedsTheStoreOnlyForItsCorruptBatches(t *testing.T) {
	r, store := coldRig(t)
	r.st.Evict(0)
	r.cfg.Disk.(*memdisk.Disk).FlipBit(r.st.segments[0].logName, int64(store.blocks[1].Position)+batch.HeaderSize+60, 1) // offsets 6 to 8
	r.st.tier.Damage(Position{})
	r.st.tier.SetSalvageable(Position{}, true)
	want := func(q Query, first uint64, count uint32) {
		t.Helper()
		if got, _, err := store.poll(r, q); (err != nil) != (count == 0) || err == nil && (got.First != first || got.Count != count) {
			t.Errorf("%+v: got %+v, %v; want %d from %d", q, got, err, count, first)
		}
	}
	want(Query{From: 7, Count: 2}, 7, 2)
	want(Query{From: 12, Last: true, Count: 11}, 1, 11)
	store.err = new(Pending)
	want(Query{Count: 100}, 0, 6)
	want(Query{From: 7, Count: 100}, 0, 0)
	want(Query{From: 9, Count: 100}, 9, 100)
	want(Query{From: startTime + 40, ByTime: true, Count: 5}, 9, 5)
	r.st.segments[0].removed = 1 // It makes the read search.
	want(Query{From: 6, Last: true, Count: 4}, 2, 4)
}
