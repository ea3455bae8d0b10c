package wal

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

func TestOpenMakesAnEmptyLog(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, rec := mustOpen(t, d)
	if op, id := l.Last(3); !rec.Fresh || len(rec.Groups) != 0 || op != 0 || !id.IsZero() || l.First(3) != 1 {
		t.Fatalf("fresh %v, %d groups, group 3 at op %d %v from %d; want a fresh, empty log", rec.Fresh, len(rec.Groups), op, id, l.First(3))
	}
	must(t, l.Close())
	before := d.Clone()
	l, rec = mustOpen(t, d)
	if rec.Fresh || len(rec.Groups) != 0 || rec.Cut != nil {
		t.Fatalf("reopened: fresh %v, %d groups, cut %v; want an old, empty log", rec.Fresh, len(rec.Groups), rec.Cut)
	}
	must(t, l.Close())
	if diff := memdisk.Diff(before, d); diff != "" {
		t.Fatalf("opening an empty log changed it: %s", diff)
	}
}

// What was written is readable at once, and after each restart.
//
// It fails without any of these:
//   - the scratch of a batch has its full size before buffers point into it
//   - what was recovered counts as synced
func TestWriteReadReopen(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, rec := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	for round := range 20 {
		must(t, h.write(l, true, p.next(0, round), p.next(9, 100*round), p.next(4, 0),
			Record{Kind: KindState, Group: 9, State: []byte{byte(round)}}))
		rec.Groups = []RecoveredGroup{{Group: 9, State: []byte{byte(round)}}, {Group: 0}, {Group: 4}}
		if _, err := h.check(l, rec, h.durable); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if round%5 == 4 {
			must(t, l.Close())
			l, rec = mustOpen(t, d)
			if _, err := h.check(l, rec, h.durable); err != nil {
				t.Fatalf("reopened after round %d: %v", round, err)
			}
		}
	}
	for op := vsr.Op(2); op <= 20; op++ {
		head, err := l.Header(9, op)
		must(t, err)
		if id, ok := l.Identity(9, op-1); !ok || head.Parent != id {
			t.Fatalf("op %d has parent %v, op %d is %v", op, head.Parent, op-1, id)
		}
	}
	if s := l.Stats(); s.Files < 3 || s.Groups != 3 {
		t.Fatalf("stats %+v, want several files and 3 groups", s)
	}
}

func TestOneWriteOneSync(t *testing.T) {
	d := memdisk.New(memdisk.Options{Trace: true})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	before := len(d.Trace())
	must(t, l.Write([]Record{p.next(1, 100), p.next(2, 200), p.next(1, 0), p.next(3, 7)}, true))
	var got []string
	for _, c := range d.Trace()[before:] {
		got = append(got, c.Op.String())
	}
	if !slices.Equal(got, []string{"write", "sync"}) {
		t.Fatalf("a batch of four took %v, want one write and one sync", got)
	}
}

func TestWriteWithoutSync(t *testing.T) {
	d := memdisk.New(memdisk.Options{Trace: true})
	l, rec := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	before := len(d.Trace())
	must(t, h.write(l, false, p.next(1, 100)))
	must(t, h.write(l, false, p.next(1, 100)))
	if op, _ := l.Last(1); op != 2 {
		t.Fatalf("last is op %d after two unsynced writes, want 2", op)
	}
	rec.Groups = []RecoveredGroup{{Group: 1}}
	if _, err := h.check(l, rec, 2); err != nil {
		t.Fatal(err)
	}
	for _, c := range d.Trace()[before:] {
		if c.Op == memdisk.OpSync {
			t.Fatal("a write without sync synced")
		}
	}
	lost := d.Clone().PowerLoss(nil)
	if l, _ := mustOpen(t, lost); l.First(1) != 1 {
		t.Fatal("what was not synced survived a power loss that loses all")
	}
	must(t, l.Sync())
	lost = d.PowerLoss(nil)
	l, rec = mustOpen(t, lost)
	if _, err := h.check(l, rec, 2); err != nil {
		t.Fatal(err)
	}
}

// Ops above a truncation are gone, and can be written again. A truncation also goes back
// to an op of its own batch; if the batch has several of that number, the newest counts.
func TestTruncate(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, rec := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	var first [6]Record
	for i := range first {
		first[i] = p.next(5, 300)
	}
	must(t, h.write(l, true, first[:]...))
	h.release(l, 5, 2)
	p.rewind(*first[3].Header)
	second := p.next(5, 10)
	must(t, h.write(l, true, Record{Kind: KindTruncate, Group: 5, Op: 4}, second))
	if second.Header.Op != 5 || second.Header.Identity == first[4].Header.Identity {
		t.Fatal("the second op 5 is not another one")
	}
	rec.Groups = []RecoveredGroup{{Group: 5}}
	if _, err := h.check(l, rec, h.durable); err != nil {
		t.Fatal(err)
	}
	// Within one batch: back to an op of that batch, and to one before it.
	a, b := p.next(5, 1), p.next(5, 2)
	p.rewind(*a.Header)
	c := p.next(5, 3)
	p.rewind(*second.Header)
	e := p.next(5, 4)
	must(t, h.write(l, true, a, b, Record{Kind: KindTruncate, Group: 5, Op: 6}, c, Record{Kind: KindTruncate, Group: 5, Op: 5}, e))
	if _, err := h.check(l, rec, h.durable); err != nil {
		t.Fatal(err)
	}
	if _, err := h.recoverAndCheck(d.Kill(), h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

func TestReset(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(5, 30), p.next(5, 30), p.next(6, 30)))
	far := vsr.Prepare{Header: vsr.Header{Cluster: testCluster, Group: 5, Op: 40, Parent: vsr.Identity{1}}}
	far.Finalize()
	p.rewind(far.Header)
	must(t, h.write(l, true, Record{Kind: KindReset, Group: 5, Header: &far.Header}, p.next(5, 30)))
	if _, err := h.recoverAndCheck(d.Kill(), h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

// A mark is written only behind data: not in an empty log, and not behind a mark.
func TestMarkIsWrittenOnce(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	records := func() uint64 { return l.Stats().Records }
	must(t, l.Mark())
	if records() != 0 {
		t.Fatalf("a mark of an empty log wrote %d records, want 0", records())
	}
	must(t, l.Write([]Record{p.next(1, 5)}, true))
	must(t, l.Mark())
	must(t, l.Mark())
	if records() != 2 {
		t.Fatalf("one write and two marks wrote %d records, want 2", records())
	}
	must(t, l.Write([]Record{p.next(1, 5)}, false))
	must(t, l.Mark())
	if lost := d.PowerLoss(nil); lost != nil {
		l, rec := mustOpen(t, lost)
		if op, _ := l.Last(1); op != 2 || rec.Cut != nil {
			t.Fatalf("after a mark op %d survived, cut %v; want op 2", op, rec.Cut)
		}
	}
}

// A record that is larger than a file gets a file of its own, even if a smaller spare is
// ready.
func TestLargeRecord(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, l.EnsureSpare(l.o.FilesSpare))
	must(t, h.write(l, true, p.next(1, 5), p.next(1, 3*FileSizeMin), p.next(1, 5), p.next(2, 2*FileSizeMin), p.next(2, 5)))
	after, err := h.recoverAndCheck(d.Kill(), h.durable, nil)
	if err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, after)
	h.release(l, 1, 3)
	h.release(l, 2, 2)
	must(t, l.Reclaim())
	if s := l.Stats(); s.Files != 1 || s.Spares > 1+1 {
		t.Fatalf("after reclaiming all: %+v, want one file", s)
	}
	if _, err := h.recoverAndCheck(after.Kill(), h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

// A write leaves no part of a block unwritten that the page cache may lack, because the kernel would read it first.
func TestWriteFillsItsLastBlock(t *testing.T) {
	d, o := memdisk.New(memdisk.Options{}), testOptions()
	o.FileSize = 16 * blockSize
	l, _, err := Open(d, testDir, o)
	must(t, err)
	must(t, l.cur.f.WriteAt(bytes.Repeat([]byte{1}, int(o.FileSize-l.end)), l.end))
	p := newPrepares()
	for _, size := range []int{5000, 1, 3000, 1, 9000} {
		must(t, l.Write([]Record{p.next(1, size)}, true))
		behind := d.Bytes(l.cur.name)[l.end:]
		if got, want := bytes.IndexByte(behind, 1), int(roundUp(l.end, blockSize)-l.end); got != want {
			t.Errorf("after a body of %d bytes the log ends at %d, and %d bytes after that are written; want %d", size, l.end, got, want)
		}
	}
}

// countingDisk counts how its files were made.
type countingDisk struct {
	*memdisk.Disk
	zeros, reserved int
}

func (d *countingDisk) Create(name string, size int64) (disk.File, error) {
	d.zeros++
	return d.Disk.Create(name, size)
}

func (d *countingDisk) CreateReserved(name string, size int64) (disk.File, error) {
	d.reserved++
	return d.Disk.Create(name, size)
}

// A Write that needs a new file does not wait until it is filled with zeros.
func TestWriteWaitsForNoZeros(t *testing.T) {
	d := &countingDisk{Disk: memdisk.New(memdisk.Options{})}
	l, _ := mustOpen(t, d)
	p := newPrepares()
	for _, step := range []struct {
		what            string
		do              func() error
		zeros, reserved int
	}{
		{"a write into two new files", func() error { return l.Write([]Record{p.next(1, 5), p.next(1, 2*FileSizeMin), p.next(1, 5)}, true) }, 0, 2},
		{"ReserveSpare", func() error { return l.ReserveSpare(1) }, 0, 1},
		{"a write into the spare", func() error { return l.Write([]Record{p.next(1, 3000)}, true) }, 0, 0},
		{"EnsureSpare", func() error { return l.EnsureSpare(1) }, 1, 0},
	} {
		d.zeros, d.reserved = 0, 0
		must(t, step.do())
		if d.zeros != step.zeros || d.reserved != step.reserved {
			t.Errorf("%s made %d files of zeros and %d without, expected %d and %d", step.what, d.zeros, d.reserved, step.zeros, step.reserved)
		}
	}
}

func TestSpareKeepsCreationOutOfWrite(t *testing.T) {
	d := memdisk.New(memdisk.Options{Trace: true})
	l, _ := mustOpen(t, d)
	must(t, l.EnsureSpare(l.o.FilesSpare))
	p := newPrepares()
	before := len(d.Trace())
	must(t, l.Write([]Record{p.next(1, 3000), p.next(1, 3000)}, true))
	if l.Stats().Files != 2 {
		t.Fatalf("%d files, want 2", l.Stats().Files)
	}
	for _, c := range d.Trace()[before:] {
		if c.Op != memdisk.OpWrite && c.Op != memdisk.OpSync {
			t.Errorf("a write into a spare file called %v", c)
		}
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for _, o := range []Options{{FileSize: 1}, {FileSize: FileSizeMax + 1}, {FileSize: -1}, {FilesSpare: -1}} {
		if _, _, err := Open(memdisk.New(memdisk.Options{}), testDir, o); err == nil {
			t.Errorf("open with %+v: no error", o)
		}
	}
}

// Names that the log did not make are reported and left alone: a directory, a number
// without all its digits, and the sequence 0, which no file has.
func TestStraysAreLeftAlone(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	must(t, l.Close())
	must(t, d.MkdirAll(testDir+"/00000000000000000009.wal"))
	d.Put(testDir+"/.hidden", nil)
	d.Put(testDir+"/1.wal", []byte("x"))
	d.Put(testDir+"/00000000000000000000.wal", nil)
	d.Put(testDir+"/spare.new", []byte("ours"))
	before := d.Clone()
	before.Delete(testDir + "/spare.new")
	_, rec := mustOpen(t, d)
	if got := strings.Join(rec.Strays, " "); got != ".hidden 00000000000000000000.wal 00000000000000000009.wal 1.wal" {
		t.Errorf("strays %q", got)
	}
	if diff := memdisk.Diff(before, d); diff != "" {
		t.Errorf("opening beside strays: %s", diff)
	}
}

// Two calls that make a spare at the same time would use the same temporary file.
func TestOneSpareIsMadeAtATime(t *testing.T) {
	var l *Log
	made := 0
	d := memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
		if l != nil && strings.HasSuffix(c.Name, "spare"+tempSuffix) {
			if made++; l.making.TryLock() {
				l.making.Unlock()
				t.Errorf("%v while another may make a spare", c)
			}
		}
	}})
	l, _ = mustOpen(t, d)
	if must(t, l.EnsureSpare(1)); made == 0 {
		t.Error("no spare was made")
	}
}
