package wal

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// A copy with an error never replaces the original: it must end at the same offset with
// the same checksum.
func TestCopyIsVerifiedBeforeItReplaces(t *testing.T) {
	m := memdisk.New(memdisk.Options{})
	d := &tampering{Disk: m}
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(1, 100)))
	d.on = true
	if _, _, err := Open(d, testDir, testOptions()); err == nil || !strings.Contains(err.Error(), "copy") {
		t.Fatalf("open with a copy that goes wrong: %v, want an error", err)
	}
	if _, err := h.recoverAndCheck(m.Kill(), h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

// tampering is a disk that flips a bit in the copy of a file.
type tampering struct {
	disk.Disk
	on bool
}

type tamperedFile struct{ disk.File }

func (t *tampering) Create(name string, size int64) (disk.File, error) {
	f, err := t.Disk.Create(name, size)
	if t.on && err == nil {
		f = tamperedFile{f}
	}
	return f, err
}

func (f tamperedFile) WriteAt(p []byte, off int64) error {
	if p = append([]byte(nil), p...); off == 0 && len(p) > blockSize+100 {
		p[blockSize+100] ^= 1
	}
	return f.File.WriteAt(p, off)
}

// failDirSync makes the n-th sync of a directory fail, counted from now on. The names
// that it should have made durable can never be made durable by a later sync.
func failDirSync(d *memdisk.Disk, n int) {
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, At: n})
}

// fill writes and syncs records until the log goes on in another file.
func fill(t *testing.T, l *Log, p *prepares) vsr.Op {
	t.Helper()
	var last vsr.Op
	for from := l.cur.sequence; l.cur.sequence == from; {
		r := p.next(7, 400)
		must(t, l.Write([]Record{r}, true))
		last = r.Header.Op
	}
	return last
}

func wantLast(t *testing.T, rec *Recovered, op vsr.Op) {
	t.Helper()
	if len(rec.Groups) != 1 || rec.Groups[0].Last != op {
		t.Errorf("recovered %+v, want op %d", rec.Groups, op)
	}
}

// If the sync of the directory failed after a spare was made, its name may never become
// durable. The next process must not write into such a file: a power loss would take the
// file, with what was promised in it.
//
// It fails unless a start renames all spares.
func TestSpareWhoseNameIsInDoubt(t *testing.T) {
	d, p := memdisk.New(memdisk.Options{}), newPrepares()
	l, _ := mustOpen(t, d)
	must(t, l.Write([]Record{p.next(7, 40)}, true))
	must(t, l.Mark()) // or the start would use the spare for the end of the log
	failDirSync(d, 1)
	if err := l.EnsureSpare(1); !errors.Is(err, ErrPoisoned) {
		t.Fatal(err)
	}
	d = d.Kill()
	l, _ = mustOpen(t, d)
	last := fill(t, l, p)
	_, rec := mustOpen(t, d.PowerLoss(nil))
	wantLast(t, rec, last)
}

// The same for the file that replaces the last one at startup. If the directory fsync after its
// rename failed, the next Open must replace it again, even if sync markers cover all its records.
// The test fails unless that file looks torn until its name is durable.
func TestTailWhoseNameIsInDoubt(t *testing.T) {
	for name, tear := range map[string]func(*testing.T, *Log, *prepares){
		"nothing witnesses the last record": func(*testing.T, *Log, *prepares) {},
		"a write behind a mark was torn": func(t *testing.T, l *Log, _ *prepares) {
			must(t, l.Mark())
			must(t, writeTornFrame(l.cur, l.end))
		},
		"the first write into a file was torn": func(t *testing.T, l *Log, p *prepares) {
			for l.cur.sequence == 1 {
				must(t, l.Write([]Record{p.next(7, 3000)}, true)) // leaves space in the first file
			}
			must(t, l.cur.f.WriteAt([]byte{0xEE}, blockSize+frameSize+vsr.HeaderSize))
			must(t, l.cur.f.Sync())
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, p := memdisk.New(memdisk.Options{}), newPrepares()
			l, _ := mustOpen(t, d)
			must(t, l.Write([]Record{p.next(7, 40)}, true))
			tear(t, l, p)
			d = d.Kill()
			failDirSync(d, 2) // behind the rename
			if _, _, err := Open(d, testDir, testOptions()); !errors.Is(err, ErrPoisoned) {
				t.Fatal(err)
			}
			d = d.Kill()
			l, _ = mustOpen(t, d)
			last, _ := l.Last(7)
			h, err := l.Header(7, last)
			must(t, err)
			p.rewind(h)
			must(t, l.Write([]Record{p.next(7, 40)}, true))
			_, rec := mustOpen(t, d.PowerLoss(nil))
			wantLast(t, rec, last+1)
		})
	}
}

// The same for the only file of an empty log: a start replaces it.
func TestFirstFileWhoseNameIsInDoubt(t *testing.T) {
	d, p := memdisk.New(memdisk.Options{}), newPrepares()
	must(t, d.MkdirAll(testDir))
	failDirSync(d, 2) // behind the rename
	if _, _, err := Open(d, testDir, testOptions()); !errors.Is(err, ErrPoisoned) {
		t.Fatal(err)
	}
	d = d.Kill()
	l, _ := mustOpen(t, d)
	must(t, l.Write([]Record{p.next(7, 40)}, true))
	_, rec := mustOpen(t, d.PowerLoss(nil))
	wantLast(t, rec, 1)
}

// If the sync after the removal of a file failed, a power loss brings the file back, and
// leaves a gap behind it. The log says that it does not need the file, so a start removes
// it and does not refuse.
func TestFreedFileThatComesBack(t *testing.T) {
	o := testOptions()
	o.FilesSpare = 0
	d, p := memdisk.New(memdisk.Options{}), newPrepares()
	l, _, err := Open(d, testDir, o)
	must(t, err)
	l.Release(7, fill(t, l, p)-1)
	failDirSync(d, 1)
	if err := l.Reclaim(); !errors.Is(err, ErrPoisoned) {
		t.Fatal(err)
	}
	d = d.Kill()
	if l, _, err = Open(d, testDir, o); err != nil {
		t.Fatal(err)
	}
	last := fill(t, l, p)
	l.Release(7, last-1)
	must(t, l.Reclaim())
	d = d.PowerLoss(nil)
	if d.Bytes(l.fileName(1, fileSuffix)) == nil {
		t.Fatal("the file did not come back: nothing is tested")
	}
	_, rec, err := Open(d, testDir, o)
	must(t, err)
	wantLast(t, rec, last)
	if d.Bytes(l.fileName(1, fileSuffix)) != nil {
		t.Error("it is still there")
	}
}

// If only the last mark says that the first files are not needed, a start does not write
// over it. A power loss during that write could take the mark, and then the log would be
// refused for missing files.
func TestMarkThatAloneSaysWhatIsNeededIsNotWrittenOver(t *testing.T) {
	rng, armed := rand.New(rand.NewPCG(1, 2)), false
	var d *memdisk.Disk
	d = memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
		if !armed || c.Op&(memdisk.OpSync|memdisk.OpSyncDir|memdisk.OpRename) == 0 {
			return
		}
		for range 20 {
			if _, _, err := Open(d.Clone().PowerLoss(rng), testDir, testOptions()); err != nil {
				t.Fatalf("power is lost at %v %s: %v", c.Op, c.Name, err)
			}
		}
	}})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	for range 6 {
		must(t, l.Write([]Record{p.next(1, 3000)}, true))
	}
	l.Release(1, 6)
	must(t, l.Reclaim())
	if l.oldest() == 1 {
		t.Fatal("no file was freed")
	}
	armed = true
	if _, _, err := Open(d, testDir, testOptions()); err != nil {
		t.Fatal(err)
	}
}
