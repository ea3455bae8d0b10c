package wal

import (
	"errors"
	"strings"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
)

// After a failed write or sync the log takes no more writes, and makes and frees no
// files. What it could not sync is never seen by readers. What was durable before is
// still readable, and is there after a restart.
//
// It fails without any of these:
//   - each method looks whether the log is poisoned
//   - a batch is in the index only after its sync
//   - a start copies a tail that no sync marker covers: it may be only in the cache
func TestFailedSyncPoisons(t *testing.T) {
	for _, f := range []memdisk.Fault{
		{Class: memdisk.SyncFailure},
		{Class: memdisk.SyncFailure, KeepCache: true},
		{Class: memdisk.ShortWrite, Keep: 100},
		{Class: memdisk.Fail, Ops: memdisk.OpWrite},
		{Class: memdisk.NoSpace, Ops: memdisk.OpSync, KeepCache: true},
	} {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		h, p := newHistory(), newPrepares()
		must(t, h.write(l, true, p.next(1, 100), Record{Kind: KindState, Group: 1, State: []byte("s")}))
		d.Inject(f)
		if err := h.write(l, true, p.next(1, 100)); !errors.Is(err, ErrPoisoned) {
			t.Fatalf("%+v: write: %v, want ErrPoisoned", f, err)
		}
		l.Release(1, 0)
		for name, err := range map[string]error{
			"write": l.Write([]Record{p.next(2, 1)}, true), "sync": l.Sync(), "mark": l.Mark(),
			"reclaim": l.Reclaim(), "spare": l.EnsureSpare(l.o.FilesSpare),
		} {
			if !errors.Is(err, ErrPoisoned) {
				t.Errorf("%+v: %s: %v, want ErrPoisoned", f, name, err)
			}
		}
		if op, _ := l.Last(1); op != 1 {
			t.Errorf("%+v: last is op %d, want 1: the second was never durable", f, op)
		}
		if _, err := l.Read(1, 1); err != nil {
			t.Errorf("%+v: read of a durable op: %v", f, err)
		}
		// The process restarts: what it finds in the cache may not be on the disk.
		if _, err := h.recoverAndCheck(d.Kill(), h.durable, nil); err != nil {
			t.Errorf("%+v: %v", f, err)
		}
	}
}

// A mark whose sync failed may be only in the cache. The next start writes it again and
// syncs it.
//
// It fails without either sync: the one of Mark, and the one of the start.
func TestFailedSyncOfAMark(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(1, 100)))
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true})
	if err := l.Mark(); !errors.Is(err, ErrPoisoned) {
		t.Fatalf("mark: %v, want ErrPoisoned", err)
	}
	d = d.Kill()
	l, _ = mustOpen(t, d)
	must(t, h.write(l, true, p.next(1, 100)))
	if _, err := h.recoverAndCheck(d.PowerLoss(nil), h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

// A batch that goes on in the next file fails if the current file cannot be synced: the
// sync of the next file does not make up for it.
//
// It also fails without any of these, in the start behind it:
//   - the highest "synced" of the records that were read counts
//   - a spare that becomes a copy has a temporary name while it is written
//   - the copy is synced before it replaces the old file
func TestFailedSyncOfTheFileThatIsLeft(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, l.EnsureSpare(1))
	must(t, h.write(l, true, p.next(1, 10)))
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true, Match: memdisk.Named(fileNamed(1))})
	if err := h.write(l, true, p.next(1, 1000), p.next(1, 3000)); !errors.Is(err, ErrPoisoned) || d.Fired() != 1 {
		t.Fatalf("write over the end of a file that cannot be synced: %v, want ErrPoisoned", err)
	}
	if op, _ := l.Last(1); op != 1 {
		t.Errorf("last is op %d, want 1: what followed was never durable", op)
	}
	if _, err := h.recoverAndCheck(d.Kill(), h.durable, nil); err != nil {
		t.Error(err)
	}
}

// If a new file may not keep its name, the log is poisoned: also if the rename fails, or
// the file cannot be opened under its new name.
func TestFailedDirSyncPoisons(t *testing.T) {
	for _, op := range []memdisk.Op{memdisk.OpSyncDir, memdisk.OpRename, memdisk.OpSync, memdisk.OpOpen} {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: op})
		if err := l.EnsureSpare(l.o.FilesSpare); !errors.Is(err, ErrPoisoned) {
			t.Errorf("spare with a failed %v: %v, want ErrPoisoned", op, err)
		}
		if err := l.Write([]Record{newPrepares().next(1, 5)}, true); !errors.Is(err, ErrPoisoned) {
			t.Errorf("write after a failed %v: %v, want ErrPoisoned", op, err)
		}
	}
}

// A file whose zeros or header may not be durable is not used, and the log is poisoned.
func TestHeaderThatMayNotBeDurablePoisons(t *testing.T) {
	for _, f := range []memdisk.Fault{{Class: memdisk.SyncFailure, Ops: memdisk.OpSync, At: 2, KeepCache: true}, {Class: memdisk.Fail, Ops: memdisk.OpWrite}} {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		f.Match = func(name string) bool { return strings.HasSuffix(name, tempSuffix) }
		d.Inject(f)
		if err := l.EnsureSpare(1); !errors.Is(err, ErrPoisoned) || d.Fired() != 1 {
			t.Errorf("%+v: %v, fired %d times, want ErrPoisoned", f, err, d.Fired())
		}
		if err := l.Write([]Record{newPrepares().next(1, 5)}, true); !errors.Is(err, ErrPoisoned) {
			t.Errorf("%+v: write after it: %v, want ErrPoisoned", f, err)
		}
	}
}

// If a freed file may still have its old name after a power loss, the log is poisoned.
//
// It also fails unless Reclaim removes the files that are more than FilesSpare.
func TestFailureInFreeingPoisons(t *testing.T) {
	for _, op := range []memdisk.Op{memdisk.OpRename, memdisk.OpRemove, memdisk.OpSyncDir} {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		if op == memdisk.OpRemove {
			l.o.FilesSpare = 0 // else a freed file is renamed
		}
		p := newPrepares()
		for l.Stats().Files < 3 {
			must(t, l.Write([]Record{p.next(1, 1000)}, true))
		}
		l.Release(1, p.last[1].Op)
		d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: op})
		if err := l.Reclaim(); !errors.Is(err, ErrPoisoned) || d.Fired() != 1 {
			t.Errorf("reclaim with a failed %v: %v, fired %d times, want ErrPoisoned", op, err, d.Fired())
		}
		if err := l.Write([]Record{p.next(1, 5)}, true); !errors.Is(err, ErrPoisoned) {
			t.Errorf("write after a failed %v: %v, want ErrPoisoned", op, err)
		}
	}
}

// On a full disk a write is refused, and the log goes on as if it had not been tried.
//
// It fails without any of these:
//   - all files of a batch exist before a byte of it is written
//   - the index forgets a batch that was refused
func TestNoSpaceIsACleanRefusal(t *testing.T) {
	d := memdisk.New(memdisk.Options{Capacity: 2 * FileSizeMin})
	d.Put("filler", make([]byte, FileSizeMin/2))
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(1, 100)))
	saved := p.last[1]
	before := d.Clone()
	err := l.Write([]Record{p.next(1, 100), p.next(1, 2000), p.next(1, 3000)}, true)
	if !errors.Is(err, disk.ErrNoSpace) || errors.Is(err, ErrPoisoned) {
		t.Fatalf("write without room for a file: %v, want ErrNoSpace and not ErrPoisoned", err)
	}
	if diff := memdisk.Diff(before, d); diff != "" {
		t.Fatalf("a refused write changed the disk: %s", diff)
	}
	if op, _ := l.Last(1); op != 1 {
		t.Fatalf("last is op %d after a refused write, want 1", op)
	}
	p.rewind(saved)
	must(t, h.write(l, true, p.next(1, 200)))
	must(t, l.Mark())

	// With a mark at its end, the log opens on a full disk. Without one, Open needs space for a
	// file: it says how much, and changes nothing.
	if _, err := h.recoverAndCheck(d.Clone(), h.durable, nil); err != nil {
		t.Fatal(err)
	}
	must(t, h.write(l, true, p.next(1, 200)))
	d = d.Kill()
	before = d.Clone()
	if _, _, err := Open(d, testDir, testOptions()); !errors.Is(err, disk.ErrNoSpace) || !strings.Contains(err.Error(), "8192 bytes") {
		t.Fatalf("open on a full disk: %v, want ErrNoSpace and the bytes needed", err)
	}
	if diff := memdisk.Diff(before, d); diff != "" {
		t.Fatalf("a refused open changed the disk: %s", diff)
	}
	d.Delete("filler")
	if _, err := h.recoverAndCheck(d, h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

// A node that crashed with a spare file can start on a full disk.
func TestOpenOnAFullDiskUsesTheSpare(t *testing.T) {
	d := memdisk.New(memdisk.Options{Capacity: 2 * FileSizeMin})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, l.EnsureSpare(l.o.FilesSpare))
	must(t, h.write(l, true, p.next(1, 100)))
	if _, err := h.recoverAndCheck(d.Kill(), h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

// halfCreate is a disk whose failed Create leaves a file behind.
type halfCreate struct{ *memdisk.Disk }

func (d halfCreate) Create(name string, size int64) (disk.File, error) {
	f, err := d.Disk.Create(name, size)
	if errors.Is(err, disk.ErrNoSpace) {
		d.Put(name, []byte("half"))
	}
	return f, err
}

// A file that a failed attempt left behind is replaced by the next attempt. A full disk during the
// creation of a spare does not poison the log.
func TestHalfMadeFileIsRecreated(t *testing.T) {
	d := halfCreate{memdisk.New(memdisk.Options{})}
	l, _ := mustOpen(t, d)
	for _, try := range []func() error{
		func() error { return l.EnsureSpare(1) },
		func() error { return l.EnsureSpare(2) },
	} {
		d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate})
		if err := try(); !errors.Is(err, disk.ErrNoSpace) {
			t.Fatalf("spare without room: %v", err)
		}
		must(t, try())
	}
}

// A directory that cannot be listed is not taken for an empty log. One that cannot be
// synced is refused, since its names may not be durable.
func TestOpenOfADirectoryThatFails(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	must(t, l.Write([]Record{newPrepares().next(1, 5)}, true))
	for _, op := range []memdisk.Op{memdisk.OpList, memdisk.OpSyncDir} {
		d := d.Kill()
		d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: op})
		if _, rec, err := Open(d, testDir, testOptions()); !errors.Is(err, memdisk.ErrIO) || d.Fired() != 1 {
			t.Errorf("open with a failed %v: %+v, %v; want the error of the disk", op, rec, err)
		}
	}
}

// A read that fails is not the end of the log: Open refuses, and cuts nothing.
//
// It also fails unless Close writes a mark.
func TestReadFaultsRefuse(t *testing.T) {
	written := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, written)
	p := newPrepares()
	for l.Stats().Files < 3 {
		must(t, l.Write([]Record{p.next(1, 1000)}, true))
	}
	must(t, l.Close())
	for at := 1; ; at++ {
		d := written.Kill()
		before := d.Clone()
		d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead, At: at})
		_, _, err := Open(d, testDir, testOptions())
		if d.Fired() == 0 {
			if at < 5 {
				t.Fatalf("open reads only %d times", at-1)
			}
			return
		}
		if !errors.Is(err, memdisk.ErrIO) {
			t.Fatalf("read %d fails: open: %v, want the error of the disk", at, err)
		}
		if diff := memdisk.Diff(before, d); diff != "" {
			t.Fatalf("read %d fails: the refusal changed the disk: %s", at, diff)
		}
	}
}

// A closed log refuses spares and writes, and says why. If it was poisoned before, that
// stays the reason, and Close writes nothing.
func TestClosedLogTakesNothing(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	must(t, l.Close())
	if err := l.EnsureSpare(1); !errors.Is(err, ErrPoisoned) || l.Stats().Spares != 0 {
		t.Errorf("spare of a closed log: %v", err)
	}
	if err := l.Write([]Record{newPrepares().next(1, 5)}, true); !errors.Is(err, ErrPoisoned) || !strings.Contains(err.Error(), "closed") {
		t.Errorf("write to a closed log: %v", err)
	}
	l, _ = mustOpen(t, d)
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure})
	p := newPrepares()
	if err := l.Write([]Record{p.next(1, 5)}, true); !errors.Is(err, memdisk.ErrIO) {
		t.Fatalf("write with a failed sync: %v", err)
	}
	before := d.Clone()
	_ = l.Close()
	if diff := memdisk.Diff(before, d); diff != "" {
		t.Errorf("a poisoned log is marked when it is closed: %s", diff)
	}
	if err := l.Write([]Record{p.next(1, 5)}, true); !errors.Is(err, memdisk.ErrIO) || strings.Contains(err.Error(), "closed") {
		t.Errorf("write to a log that was poisoned and closed: %v, want the first cause", err)
	}
}
