package wal

import (
	"errors"
	"strings"
	"testing"

	"galgo/internal/storage/disk/memdisk"
)

func TestOnlySparesAreRemoved(t *testing.T) {
	d, p := memdisk.New(memdisk.Options{}), newPrepares()
	l, _ := mustOpen(t, d)
	for range 24 {
		must(t, l.Write([]Record{p.next(1, int(FileSizeMin/8))}, true))
	}
	l.Release(1, 10)
	must(t, l.Reclaim()) // A recycled file still has its former records.
	must(t, l.EnsureSpare(2))
	d = d.Kill()
	if freed, err := RemoveSpares(d, testDir); freed != 2*FileSizeMin || err != nil {
		t.Errorf("freed %d bytes, want two files: %v", freed, err)
	}
	if _, rec := mustOpen(t, d.PowerLoss(nil)); rec.Groups[0].Last != 24 {
		t.Errorf("recovered %+v", rec.Groups)
	}
}

func TestRemovalThatIsNotDurablePoisons(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	_, err := d.Create(l.fileName(9, tempSuffix), 0)
	must(t, err)
	d = d.Kill()
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure})
	if _, err := RemoveSpares(d, testDir); !errors.Is(err, ErrPoisoned) {
		t.Errorf("got %v, want %v", err, ErrPoisoned)
	}
}

func TestOnlyAGapBetweenSparesIsNoLoss(t *testing.T) {
	for missing, want := range map[uint64]error{2: ErrMissing, 3: nil} {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		must(t, l.Write([]Record{newPrepares().next(1, 10)}, true))
		must(t, l.EnsureSpare(3))
		d = d.Kill()
		d.Delete(l.fileName(missing, fileSuffix))
		if _, rec, err := Open(d, testDir, l.o); !errors.Is(err, want) || err == nil && rec.Groups[0].Last != 1 {
			t.Errorf("without file %d: recovered %+v, %v; want %v", missing, rec, err, want)
		}
	}
}

func TestAnEmptyFirstFileIsNoSpare(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	must(t, l.Leave(1))
	must(t, l.Write([]Record{newPrepares().next(1, 10)}, true))
	must(t, l.EnsureSpare(1))
	d = d.Kill()
	d.Delete(l.fileName(2, fileSuffix))
	if _, rec, err := Open(d, testDir, l.o); !errors.Is(err, ErrMissing) {
		t.Errorf("recovered %+v, %v; want %v", rec, err, ErrMissing)
	}
}

func TestHeadsShowALossBetweenSpares(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	must(t, l.Write([]Record{newPrepares().next(1, 10)}, true))
	must(t, l.EnsureSpare(3))
	d = d.Kill()
	d.Delete(l.fileName(3, fileSuffix))
	d.Put(l.fileName(3, headsSuffix), nil)
	if _, rec, err := Open(d, testDir, l.o); !errors.Is(err, ErrMissing) {
		t.Errorf("recovered %+v, %v; want %v", rec, err, ErrMissing)
	}
}

func TestAGapBeforeSparesNamesTheWayOut(t *testing.T) {
	for evidence, wantAdvice := range map[string]bool{"none": true, "heads": false, "records": false} {
		d, p := memdisk.New(memdisk.Options{}), newPrepares()
		l, _ := mustOpen(t, d)
		must(t, l.Write([]Record{p.next(1, 10)}, true))
		if evidence == "records" {
			must(t, l.Leave(1))
			must(t, l.Write([]Record{p.next(1, 10)}, true))
			must(t, l.Leave(2))
			must(t, l.Write([]Record{p.next(1, 10)}, true))
		}
		must(t, l.EnsureSpare(3))
		d = d.Kill()
		d.Delete(l.fileName(2, fileSuffix))
		if evidence == "heads" {
			d.Put(l.fileName(2, headsSuffix), nil)
		}
		spares := l.fileNames([]uint64{3, 4})
		_, _, opened := Open(d, testDir, l.o)
		for _, err := range []error{opened, Inspect(d, testDir, nil, func(Item) error { return nil })} {
			if !errors.Is(err, ErrMissing) || strings.Contains(err.Error(), "remove "+strings.Join(spares, ", ")) != wantAdvice {
				t.Fatalf("with the evidence %s: %v", evidence, err)
			}
		}
		if !wantAdvice {
			continue
		}
		for _, name := range spares {
			d.Delete(name)
		}
		if _, rec := mustOpen(t, d); rec.Groups[0].Last != 1 {
			t.Errorf("recovered %+v", rec.Groups)
		}
	}
}
