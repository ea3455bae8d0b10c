package wal

import (
	"errors"
	"sync"
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// releasedLog has several files, of which only the header of a direct write is still needed.
func releasedLog(t *testing.T) (*Log, *memdisk.Disk, *prepares) {
	d, p := memdisk.New(memdisk.Options{}), newPrepares()
	l, _ := mustOpen(t, d)
	must(t, l.Write([]Record{p.installed(2, true)}, true))
	for range 12 {
		must(t, l.Write([]Record{p.next(1, 3000)}, true))
	}
	l.Release(1, 12)
	l.Release(2, 1)
	return l, d, p
}

// Files go in two steps: Retire says durably that they are not needed, and only then Free takes them.
func TestFreeTakesWhatIsRetired(t *testing.T) {
	l, d, p := releasedLog(t)
	for i, step := range []func() error{l.Free, l.Retire, l.Free} {
		must(t, step())
		if gone := d.Bytes(fileNamed(1)) == nil; gone != (i == 2) {
			t.Fatalf("step %d: the first file is gone: %v", i, gone)
		}
		again, _ := mustOpen(t, d.Clone().PowerLoss(nil))
		if h, err := again.Header(2, 1); err != nil || h != p.last[2] {
			t.Fatalf("step %d: header of op %d, %v", i, h.Op, err)
		}
	}
}

func TestPoisonedLogFreesNothing(t *testing.T) {
	l, d, p := releasedLog(t)
	must(t, l.Retire())
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure})
	_ = l.Write([]Record{p.next(1, 10)}, true)
	if err := l.Free(); !errors.Is(err, ErrPoisoned) || d.Bytes(fileNamed(1)) == nil {
		t.Errorf("free: %v, leaving %v", err, d.Names())
	}
}

// Files are freed while the writer begins new ones, also from those that were just freed.
func TestFreeBesideWrites(t *testing.T) {
	d, h, p := memdisk.New(memdisk.Options{}), newHistory(), newPrepares()
	l, _ := mustOpen(t, d)
	var freeing sync.WaitGroup
	for op := vsr.Op(1); op <= 600; op++ {
		must(t, h.write(l, op%5 == 0, p.next(1, int(op*37%3000))))
		if op%25 != 0 {
			continue
		}
		h.release(l, 1, op-5)
		must(t, l.Retire())
		freeing.Go(func() {
			if err := l.Free(); err != nil {
				t.Error(err)
			}
		})
	}
	freeing.Wait()
	if l.oldest() == 1 {
		t.Error("no file was freed")
	}
	_, err := h.recoverAndCheck(d.PowerLoss(nil), h.durable, nil)
	must(t, err)
}
