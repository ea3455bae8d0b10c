package archive

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/storage/objstore/storetest"
	"galgo/internal/sys/clock"
)

const testLender SeriesID = 0xdef

// writeColdBackup adds to writeBackup a partition with one upload in testLender, and one in its own series.
func writeColdBackup(t testing.TB, keys *cipher.Ring) (*memstore.Store, *Manifest, *Index) {
	ctx, p := t.Context(), Partition{Group: 10}
	store, manifest, x := writeBackup(t, keys)
	must(0, Create(ctx, store, testLender, keys, func(b []byte) { b[0] = 2 }))
	for _, id := range []SeriesID{testLender, testSeries} {
		s, k, base := must(Open(ctx, store, id, keys)), NewMapBuilder(partition.UploadLayout{BlockShift: 8, PieceShift: 10}), p.Next
		var blocks [][]byte
		for ; p.Next < base+5; p.Next++ {
			b := batch.Batch(must(batch.Append(nil, []galgo.Message{{Payload: make([]byte, 150)}})))
			b.Stamp(0, p.Next, p.Next+1)
			k.Add(b)
			blocks = append(blocks, b)
		}
		m := k.Finish()
		u := partition.Upload{Series: uint64(id), Group: 10, Base: base, Sum: m.Sum(), Pieces: m.Pieces(), Layout: m.Layout}
		must(0, s.WriteMap(ctx, u, m))
		for n := range u.Pieces {
			must(0, s.WritePiece(ctx, u, m, n, nil, func(i int) ([]byte, error) { return blocks[i], nil }))
		}
		p.Segments = append(p.Segments, Segment{Base: base, Sealed: true, Uploaded: &partition.SegmentInfo{Base: base, Last: p.Next - 1, Size: m.Bytes(0, 5), Sealed: true, Upload: u}})
	}
	x.Partitions = append(x.Partitions, p)
	must(0, Loan{Lender: testLender, Borrower: testSeries}.Write(ctx, store))
	must(0, must(Open(ctx, store, testSeries, keys)).WriteIndex(ctx, manifest.IndexObject(), x))
	return store, manifest, x
}

func TestVerifyAndCopyCoverUploads(t *testing.T) {
	for _, keys := range []*cipher.Ring{nil, ring(1)} {
		ctx, c, target := t.Context(), clock.System{}, newStore()
		store, m, x := writeColdBackup(t, keys)
		s := must(Open(ctx, store, testSeries, keys))
		for _, want := range []uint64{x.Packs()[0].Size + x.Partitions[1].Bytes(), 0} {
			if copied := must(s.Copy(ctx, c, m, target, nil)).Bytes; copied != want {
				t.Errorf("copied %d bytes, want %d", copied, want)
			}
		}
		if err := problemOf(target, keys); err != nil || !errors.Is(CheckNoBorrower(ctx, target, testLender), ErrBorrowed) {
			t.Fatalf("the copy has %q: %v", target.Names(), err)
		}
		for _, name := range store.Names() {
			object, _ := store.Object(name)
			if store.Remove(name); !IsPermanent(problemOf(store, keys)) {
				t.Errorf("%s is not missed", name)
			}
			if strings.Contains(name, uploadsDir) {
				if store.SetObject(name, object[1:]); len(must(s.Verify(ctx, c, m, false, nil))) != 1 {
					t.Errorf("%s may be short", name)
				}
				changed := bytes.Clone(object)
				changed[30] ^= 1
				store.SetObject(name, changed)
				if _, err := s.Copy(ctx, c, m, newStore(), nil); !errors.Is(err, ErrCorrupt) || !errors.Is(problemOf(store, keys), ErrCorrupt) {
					t.Errorf("%s may be corrupt: %v", name, err)
				}
			}
			store.SetObject(name, object)
		}
	}
}

func TestACopyGoesOnPastADamagedUpload(t *testing.T) {
	ctx, c, target := t.Context(), clock.System{}, newStore()
	store, m, x := writeColdBackup(t, nil)
	s, segment := must(Open(ctx, store, testSeries, nil)), x.Partitions[1].Segments[1].Uploaded
	name := s.pieceObject(segment.Upload, 0).name
	object, _ := store.Object(name)
	store.SetObject(name, make([]byte, len(object)))
	if _, err := s.Copy(ctx, c, m, target, nil); !errors.Is(err, ErrLeftOut) || !strings.Contains(err.Error(), name) || FindBackup(ctx, target, m.ID) == nil {
		t.Fatalf("the copy has %q: %v", target.Names(), err)
	}
	store.SetObject(name, object)
	if copied := must(s.Copy(ctx, c, m, target, nil)).Bytes; copied != segment.Size {
		t.Errorf("%d bytes were left, want %d", copied, segment.Size)
	}
}

type undeletable struct{ objstore.Store }

func (undeletable) Delete(context.Context, string) error { return objstore.ErrRefused }

func TestACopyReplacesAnUploadThatIsMarkedInItsTarget(t *testing.T) {
	for _, keys := range []*cipher.Ring{nil, ring(1)} {
		ctx, c, target := t.Context(), clock.System{}, newStore()
		store, m, x := writeColdBackup(t, keys)
		s := must(Open(ctx, store, testSeries, keys))
		must(s.Copy(ctx, c, m, target, nil))
		copied, names := must(Open(ctx, target, testSeries, keys)), target.Names()
		for _, segment := range x.Partitions[1].Segments { // One is borrowed.
			u := segment.Uploaded.Upload
			name := must(s.Sibling(ctx, SeriesID(u.Series))).pieceObject(u, 0).name
			object, _ := target.Object(name)
			target.SetObject(name, make([]byte, len(object)))
			for _, read := range []bool{true, false} {
				if problems := must(copied.Verify(ctx, c, m, read, nil)); len(problems) != 1 || !strings.Contains(problems[0].Error(), "galgo backup copy") {
					t.Errorf("with read=%v, verify finds %v", read, problems)
				}
			}
			if marks := must(s.Copy(ctx, c, m, undeletable{target}, nil)).Marks; len(marks) != 1 || !slices.Contains(target.Names(), marks[0]) {
				t.Errorf("a copy that may not delete reports the marks %q", marks)
			}
			if n := must(s.Copy(ctx, c, m, target, nil)).Bytes; n != segment.Uploaded.Size || problemOf(target, keys) != nil || !slices.Equal(target.Names(), names) {
				t.Errorf("after %d bytes the copy has %q: %v", n, target.Names(), problemOf(target, keys))
			}
		}
	}
}

func TestACopyReplacesAPackThatIsMarkedInItsTarget(t *testing.T) {
	ctx, c, target := t.Context(), clock.System{}, newStore()
	store, m, x := writeBackup(t, nil)
	s, pack := must(Open(ctx, store, testSeries, nil)), x.Packs()[0]
	must(s.Copy(ctx, c, m, target, nil))
	copied, names := must(Open(ctx, target, testSeries, nil)), target.Names()
	corrupt := func() {
		target.SetObject(testSeries.path(Packs, pack.Object), make([]byte, pack.Size))
		for _, read := range []bool{true, false} {
			if problems := must(copied.Verify(ctx, c, m, read, nil)); len(problems) != 1 || !strings.Contains(problems[0].Error(), "galgo backup copy") {
				t.Errorf("with read=%v, verify finds %v", read, problems)
			}
		}
	}
	corrupt()
	target.SetFaults(memstore.Faults{Full: true})
	if problems := must(copied.Verify(ctx, c, m, true, nil)); len(problems) != 1 || !strings.Contains(problems[0].Error(), "now marked") {
		t.Errorf("without the right to write, verify finds %v", problems)
	}
	target.SetFaults(memstore.Faults{})
	if marks := must(s.Copy(ctx, c, m, undeletable{target}, nil)).Marks; len(marks) != 1 || !slices.Contains(target.Names(), marks[0]) {
		t.Errorf("a copy that may not delete reports the marks %q", marks)
	}
	if n := must(s.Copy(ctx, c, m, target, nil)).Bytes; n != pack.Size || problemOf(target, nil) != nil || !slices.Equal(target.Names(), names) {
		t.Errorf("after %d bytes the copy has %q: %v", n, target.Names(), problemOf(target, nil))
	}
	corrupt()
	if err := DeleteSeries(ctx, c, target, testSeries, false); err != nil || len(target.Names()) > 0 {
		t.Errorf("the deletion leaves %q: %v", target.Names(), err)
	}
}

// unreadablePacks refuses to read a pack, as a directory does with a file of another user.
type unreadablePacks struct{ objstore.Store }

func (unreadablePacks) ReadAt(context.Context, string, int64, ...[]byte) error {
	return objstore.ErrRefused
}

// flapping has lost its mount at each read of a pack, and gets it back only after the first.
type flapping struct {
	*memstore.Store
	reads int
}

func (f *flapping) ReadAt(context.Context, string, int64, ...[]byte) error {
	f.reads++
	f.SetFaults(memstore.Faults{Empty: f.reads > 1})
	return objstore.ErrNotFound
}

func TestOnlyAnOutageFailsTheRecheckOfAPack(t *testing.T) {
	store, _, x := writeBackup(t, nil)
	s := must(Open(t.Context(), unreadablePacks{store}, testSeries, nil))
	if bad, err := s.RecheckPacks(t.Context(), x, x.Packs()); err != nil || !errors.Is(bad[0].Problem, objstore.ErrRefused) || bad[0].HasExtents {
		t.Errorf("a pack that is refused gives %v and %v", bad, err)
	}
	s = must(Open(t.Context(), &flapping{Store: store}, testSeries, nil))
	if bad, err := s.RecheckPacks(t.Context(), x, x.Packs()[:1]); err == nil {
		t.Errorf("a mount that is back only for a moment gives the problems %v", bad)
	}
	store.SetFaults(memstore.Faults{})
	s = must(Open(t.Context(), store, testSeries, nil))
	for _, outage := range []memstore.Faults{{Away: true}, {Empty: true}} {
		store.SetFaults(outage)
		if problems, err := s.RecheckPacks(t.Context(), x, x.Packs()); err == nil {
			t.Errorf("%+v gives only the problems %v", outage, problems)
		}
	}
}

// borrowedLate gains a borrower with the first deletion.
type borrowedLate struct{ objstore.Store }

func (s borrowedLate) Delete(ctx context.Context, name string) error {
	return errors.Join(Loan{Lender: testSeries, Borrower: 1}.Write(ctx, s.Store), s.Store.Delete(ctx, name))
}

func TestASeriesWithABorrowerIsNotDeleted(t *testing.T) {
	ctx, c := t.Context(), clock.System{}
	store, _, _ := writeColdBackup(t, ring(1))
	for _, err := range []error{DeleteSeries(ctx, c, store, testLender, true), DeleteSeries(ctx, c, borrowedLate{store}, testSeries, true)} {
		if !errors.Is(err, ErrBorrowed) {
			t.Errorf("got %v", err)
		}
	}
	foreign := testLender.String() + "/segments/10/0-0-0-notes.map"
	store.SetObject(foreign, nil)
	must(0, errors.Join(Release(ctx, store, must(LoansTo(ctx, store, 1))), DeleteSeries(ctx, c, store, testSeries, true), DeleteSeries(ctx, c, store, testLender, true)))
	if left := store.Names(); len(left) != 1 || left[0] != foreign {
		t.Errorf("%q are left", left)
	}
}

func TestALoanIsReadBack(t *testing.T) {
	store := memstore.New(clock.System{}, func() uint64 { return 0 })
	must(0, Create(t.Context(), store, testLender, nil, nil))
	for _, f := range []memstore.Faults{{Empty: true}, {Drop: 1}} {
		if store.SetFaults(f); (Loan{Lender: testLender, Borrower: 1}).Write(t.Context(), store) == nil {
			t.Errorf("it is written with %+v", f)
		}
	}
}

func TestGoldenBytesWithUploads(t *testing.T) {
	u := partition.Upload{Series: 1, Group: 2, Base: 4, Pieces: 1, Layout: DefaultLayout}
	info := &partition.SegmentInfo{Base: 4, Edition: 11, Sealed: true, Last: 7, Size: 12, Time: 13, Indexed: 14, Entries: 15, Removed: 1, Upload: u}
	for kind, lost := range map[string]bool{"02": false, "03": true, "06": false, "07": true} {
		shrinkage := ""
		info.Shrinkage = 0
		if kind > "03" {
			info.Shrinkage, shrinkage = 9, "09"
		}
		x := &Index{Time: 1, Partitions: []Partition{{Group: 2, Next: 8, Partial: true, Current: true, Segments: []Segment{{Base: 4, Edition: 11, Sealed: true, Uploaded: info, Lost: lost}}}}}
		want := "01000000" + "01" + "02000000080000" + "01" + "040b" + kind + "070c0d0e0f01" + "48" + hex.EncodeToString(u.Append(nil)) + shrinkage + "00" + "02" + "00" + "00" + "0002"
		if got := hex.EncodeToString(x.encode()); got != want || x.version() != 2 || !reflect.DeepEqual(must(decodeIndex(x.encode())).Partitions, x.Partitions) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := (Loan{testLender, testSeries, 15}).path(); got != "0000000000000def/borrowers/0000000000000abc-000000000000000f" {
		t.Error(got)
	}
}

func TestALostMountMisleadsNoDeletion(t *testing.T) {
	storetest.WithEachUnmount(t, 14, func(t *testing.T, store *storetest.Unmounted) {
		inner, _, _ := writeColdBackup(t, nil)
		ctx, before := t.Context(), len(inner.Names())
		store.Store = inner
		store.Begin()
		if err := DeleteSeries(ctx, clock.System{}, store, testSeries, false); err == nil || len(inner.Names()) != before {
			t.Fatalf("without the flag, %q are left: %v", inner.Names(), err)
		}
		store.Begin()
		err := DeleteSeries(ctx, clock.System{}, store, testSeries, true)
		has := func(dir string) bool { return len(must(inner.List(ctx, testSeries.String()+"/"+dir))) > 0 }
		if (has("manifests") || has("indexes")) && !has(uploadsDir) {
			t.Errorf("a backup outlives its uploads: %v", err)
		}
	})
}
