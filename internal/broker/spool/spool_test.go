package spool

import (
	"bytes"
	"crypto/rand"
	"errors"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
)

// tappedDisk keeps the last file that it has created.
type tappedDisk struct {
	disk.Disk
	disk.File
	unsynced, mostUnsynced int
}

func (d *tappedDisk) Create(name string, size int64) (_ disk.File, err error) {
	d.File, err = d.Disk.Create(name, size)
	return d, err
}

func (d *tappedDisk) WriteAt(p []byte, off int64) error {
	d.unsynced += len(p)
	d.mostUnsynced = max(d.mostUnsynced, d.unsynced)
	return d.File.WriteAt(p, off)
}

func (d *tappedDisk) Sync() error {
	d.unsynced = 0
	return d.File.Sync()
}

func newSpool(d disk.Disk) *Spool {
	return New(Options{Disk: d, Headroom: func() uint64 { return 1 << 40 }, Random: rand.Reader})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readAll(t *testing.T, f *File) (all []byte) {
	t.Helper()
	for f.Len() > 0 {
		piece, err := f.Next()
		must(t, err)
		all = append(all, piece...)
	}
	return all
}

var text = bytes.Repeat([]byte("a secret "), 2<<20)

func TestFileReturnsItsPartsAndLeavesNoTrace(t *testing.T) {
	mem := memdisk.New(memdisk.Options{})
	mem.Put(layout.Response, nil)
	d := &tappedDisk{Disk: mem}
	s := newSpool(d)
	if len(mem.Names()) > 0 {
		t.Errorf("a start leaves %v", mem.Names())
	}
	f := s.NewFile(1)
	must(t, f.Append(text[:3], nil, text[3:PieceSize], text[PieceSize:PieceSize+1], nil))
	must(t, f.Append())
	must(t, f.Append(text[PieceSize+1:]))
	stored := make([]byte, len(text))
	_, err := d.ReadAt(stored, 0)
	must(t, err)
	if bytes.Contains(stored, []byte("secret")) || len(mem.Names()) > 0 {
		t.Errorf("the disk has plain text, or the names %v", mem.Names())
	}
	if d.mostUnsynced > dirtyMax+2*PieceSize {
		t.Errorf("%d bytes were not synced", d.mostUnsynced)
	}
	if !bytes.Equal(readAll(t, f), text) {
		t.Error("the file returns other bytes")
	}
	f.Close()
	f.Close()
	if s.total != 0 || len(s.byUser) > 0 {
		t.Errorf("%d bytes stay reserved: %v", s.total, s.byUser)
	}
}

func TestCorruptPieceIsNotReturned(t *testing.T) {
	d := &tappedDisk{Disk: memdisk.New(memdisk.Options{})}
	f := newSpool(d).NewFile(1)
	must(t, f.Append(text[:100]))
	must(t, d.WriteAt(make([]byte, 20), 10))
	_, err := f.Next()
	if err == nil {
		t.Error("the read succeeds")
	}
}

func TestFailedAppendKeepsTheEarlierParts(t *testing.T) {
	mem := memdisk.New(memdisk.Options{})
	mem.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpWrite, At: 4})
	f := newSpool(mem).NewFile(1)
	must(t, f.Append(text[:100]))
	err := f.Append(text)
	if !errors.Is(err, disk.ErrNoSpace) {
		t.Fatalf("got %v, want no space", err)
	}
	if f.Append(text[:1]) == nil || !bytes.Equal(readAll(t, f), text[:100]) {
		t.Error("the file has more or less than its first part")
	}
}

func TestUsersLeaveRoomForEachOtherAndForProducers(t *testing.T) {
	const headroom, size = 6400, 100
	s := newSpool(memdisk.New(memdisk.Options{}))
	s.o.Headroom = func() uint64 { return uint64(headroom - s.total) }
	for user, want := range []int{16, 8, 4, 2, 1, 1, 0} {
		got := 0
		for s.NewFile(uint32(user)).Append(text[:size]) == nil {
			got++
		}
		if got != want {
			t.Errorf("user %d gets %d files, want %d", user, got, want)
		}
	}
	if s.total > headroom/2 {
		t.Errorf("the files take %d of %d bytes", s.total, headroom)
	}
}
