package wal

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

func TestReadOfWhatIsNotThere(t *testing.T) {
	l, _ := mustOpen(t, memdisk.New(memdisk.Options{}))
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 5), p.next(1, 5), p.next(1, 5)}, true))
	l.Release(1, 2)
	for _, c := range []struct {
		group vsr.GroupID
		op    vsr.Op
	}{{1, 0}, {1, 2}, {1, 4}, {2, 1}} {
		if _, err := l.Read(c.group, c.op); !errors.Is(err, ErrNotFound) {
			t.Errorf("read group %d op %d: %v, want ErrNotFound", c.group, c.op, err)
		}
	}
	if _, err := l.Header(1, 1); !errors.Is(err, ErrNotFound) {
		t.Errorf("header of a released op: %v, want ErrNotFound", err)
	}
	if h, err := l.Header(1, 2); err != nil || h.Op != 2 {
		t.Errorf("header at the commit point: op %d, %v; want op 2", h.Op, err)
	}
	if l.First(1) != 3 {
		t.Errorf("first is op %d, want 3", l.First(1))
	}
}

// A read finds damage to any byte of its record: it compares the checksum of the frame,
// the length in the index, and the hash of the body.
func TestReadFindsDamage(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	r := p.next(1, 40)
	must(t, l.Write([]Record{r, p.next(1, 40)}, true))
	size := frameSize + vsr.HeaderSize + 40
	for at := int64(blockSize); at < blockSize+int64(size); at++ {
		d.FlipBit(fileNamed(1), at, uint(at)%8)
		_, err := l.Read(1, 1)
		e, ok := errors.AsType[*Error](err)
		if !ok || !errors.Is(err, ErrDamaged) || e.Group != 1 || e.Op != 1 || e.Offset != blockSize || e.File != fileNamed(1) {
			t.Fatalf("byte %d flipped: %v, want damage of group 1 op 1 at %d", at, err, blockSize)
		}
		_, err = l.Header(1, 1)
		if inBody := at >= blockSize+frameSize+vsr.HeaderSize; (err == nil) != inBody {
			t.Fatalf("byte %d flipped: header: %v", at, err)
		}
		d.FlipBit(fileNamed(1), at, uint(at)%8)
	}
	got, err := l.Read(1, 1)
	if err != nil || got.Header != *r.Header {
		t.Fatalf("after all was flipped back: %v", err)
	}
}

// A read compares what it found with the identity in the index.
func TestReadComparesIdentity(t *testing.T) {
	l, _ := mustOpen(t, memdisk.New(memdisk.Options{}))
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 10), p.next(1, 10)}, true))
	e := l.groups[1].entries
	e[0].at, e[1].at = e[1].at, e[0].at
	if _, err := l.Read(1, 1); !errors.Is(err, ErrDamaged) {
		t.Errorf("read finds another op: %v, want ErrDamaged", err)
	}
	if _, err := l.Header(1, 2); !errors.Is(err, ErrDamaged) {
		t.Errorf("header finds another op: %v, want ErrDamaged", err)
	}
}

// A read checks kind, cluster and header of a record, even if its checksum is right. A
// read that fails is not damage, and an index entry for a file that the log does not have
// is a bug.
func TestReadChecksWhatRecordsSay(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 0)}, true))
	good := d.Bytes(fileNamed(1))
	for name, change := range map[string]func(r []byte){
		"kind":    func(r []byte) { r[12] = byte(KindFloor) },
		"unknown": func(r []byte) { r[12] = byte(KindMark + 1) },
		"header":  func(r []byte) { r[frameSize+100]++ },
		"cluster": func(r []byte) {
			pr := vsr.Prepare{Header: p.last[1]}
			pr.Cluster[0]++
			pr.Finalize()
			pr.PutHeader(r[frameSize:])
			l.groups[1].entries[0].id = pr.Identity
		},
	} {
		f, err := d.Open(fileNamed(1))
		must(t, err)
		must(t, f.WriteAt(withChangedRecord(d, l, blockSize, change).Bytes(fileNamed(1)), 0))
		if _, err := l.Read(1, 1); !errors.Is(err, ErrDamaged) {
			t.Errorf("another %s: %v, want ErrDamaged", name, err)
		}
		must(t, f.WriteAt(good, 0))
		l.groups[1].entries[0].id = p.last[1].Identity
	}
	d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead})
	if _, err := l.Read(1, 1); !errors.Is(err, memdisk.ErrIO) || errors.Is(err, ErrDamaged) {
		t.Errorf("a read that fails: %v, want the error of the disk and no damage", err)
	}
	l.groups[1].entries[0].at.file = 7
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "index names file 7") {
			t.Errorf("a file that the log does not have: %s", got)
		}
	}()
	_, _ = l.Read(1, 1)
}
