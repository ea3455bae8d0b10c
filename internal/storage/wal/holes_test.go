package wal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

func openRepairable(d disk.Disk) (*Log, *Recovered, error) {
	o := testOptions()
	o.Repairable = true
	return Open(d, testDir, o)
}

// repairable is a closed log of two files, with records of several kinds.
type repairable struct {
	disk     *memdisk.Disk
	history  *history
	prepares map[vsr.Identity]*vsr.Prepare
}

func newRepairable(t *testing.T) repairable {
	m, p := repairable{memdisk.New(memdisk.Options{}), newHistory(), map[vsr.Identity]*vsr.Prepare{}}, newPrepares()
	l, _, err := openRepairable(m.disk)
	must(t, err)
	for i := 0; l.Stats().Files < 2 || l.end < blockSize+3*disk.Sector; i++ {
		recs := []Record{p.next(1, 60), p.next(2, 301), {Kind: KindState, Group: 3, State: []byte{byte(i)}}, {Kind: KindTruncate, Group: 1, Op: vsr.Op(i + 1)}}
		must(t, m.history.write(l, true, recs...))
		for _, r := range recs[:2] {
			m.prepares[r.Header.Identity] = &vsr.Prepare{Header: *r.Header, Body: r.Body}
		}
	}
	must(t, l.Close())
	return m
}

// heals opens a damaged copy, fills its holes, and wants all records back after a power loss, without the copies.
func (m repairable) heals(d *memdisk.Disk) (holes int, err error) {
	l, rec, err := openRepairable(d)
	if err != nil {
		return 0, err
	}
	for _, h := range rec.Holes {
		if _, err := l.Read(h.Group, h.Op); !errors.Is(err, ErrDamaged) {
			return 0, errors.Join(fmt.Errorf("%+v is read", h), err)
		}
		if got, err := l.Header(h.Group, h.Op); got.Identity != h.Identity {
			return 0, errors.Join(fmt.Errorf("%+v has no header", h), err)
		}
		if err := l.Repair(m.prepares[h.Identity]); err != nil {
			return 0, err
		}
	}
	holes = len(rec.Holes)
	if l, rec, err = Open(d.PowerLoss(nil), testDir, testOptions()); err == nil {
		_, err = m.history.check(l, rec, m.history.durable)
	}
	return holes, err
}

func plainAndEncrypted(t *testing.T, test func(*testing.T, repairable)) {
	t.Run("clear", func(t *testing.T) { test(t, newRepairable(t)) })
	t.Run("sealed", func(t *testing.T) { encryptLogs(t); test(t, newRepairable(t)) })
}

// Corruption of any part of a file is repaired, including its header, and the last records together
// with all their sync markers.
func TestAnyCorruptionIsRepaired(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, m repairable) {
		holes := 0
		try := func(name, what string, at int, change func([]byte)) {
			n, err := m.heals(damaged(m.disk, name, change))
			if holes += n; err != nil {
				t.Fatalf("%s at %d of %s: %v", what, at, name, err)
			}
		}
		for _, name := range []string{fileNamed(1), fileNamed(2)} {
			size := len(m.disk.Bytes(name))
			for at := 0; at < size; at += 29 {
				try(name, "a bit", at, func(b []byte) { b[at] ^= 4 })
			}
			for at := 0; at < size; at += disk.Sector {
				try(name, "a sector", at, func(b []byte) { clear(b[at : at+disk.Sector]) })
				if at >= blockSize {
					try(name, "all that follows", at, func(b []byte) { clear(b[at:]) })
				}
			}
			try(name, "the header", 0, func(b []byte) { clear(b[:blockSize]) })
		}
		if holes == 0 {
			t.Error("no damage has left a hole")
		}
	})
}

func headsNamed(sequence uint64) string {
	return strings.TrimSuffix(fileNamed(sequence), fileSuffix) + headsSuffix
}

// A directory of an earlier release has no heads files. Its bodies are still repaired, and the
// first Open creates the heads files.
func TestLogWithoutHeads(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, m repairable) {
		want := m.disk.Bytes(headsNamed(1))
		must(t, m.disk.Remove(headsNamed(1)))
		if n, err := m.heals(damaged(m.disk, fileNamed(1), func(b []byte) { b[blockSize+310]++ })); n != 1 || err != nil {
			t.Errorf("a body: %d holes, %v", n, err)
		}
		d := damaged(m.disk, fileNamed(1), func(b []byte) { b[blockSize+30]++; b[100]++ })
		before := d.Clone()
		if _, _, err := openRepairable(d); !errors.Is(err, ErrDamaged) || memdisk.Diff(before, d) != "" {
			t.Errorf("a frame: %v, changed: %q", err, memdisk.Diff(before, d))
		}
		_, _, err := openRepairable(m.disk)
		if got := m.disk.Bytes(headsNamed(1)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("a start makes %d bytes of heads, the writes made %d: %v", len(got), len(want), err)
		}
	})
}

// A write was lost in a crash, and its copy was not. Another record took its place, and rots.
func TestStaleHeadIsNotRestored(t *testing.T) {
	m := newRepairable(t)
	write := func(d *memdisk.Disk, state string) (*Log, int64) {
		l, _, err := openRepairable(d)
		must(t, err)
		at := l.end
		must(t, l.Write([]Record{{Kind: KindState, Group: 3, State: []byte(state)}}, true))
		return l, at
	}
	lost := m.disk.Clone()
	write(lost, "lost")
	l, at := write(m.disk, "kept")
	must(t, l.Close())
	d := damaged(m.disk, fileNamed(2), func(b []byte) { b[at]++ })
	d.Put(headsNamed(2), lost.Bytes(headsNamed(2)))
	if _, rec, err := openRepairable(d); !errors.Is(err, ErrDamaged) {
		t.Errorf("open: %+v, %v", rec, err)
	}
}

func TestTornBodyIsNoHole(t *testing.T) {
	m := newRepairable(t)
	l, _, err := openRepairable(damaged(m.disk, fileNamed(1), func(b []byte) { b[blockSize+310]++ }))
	must(t, err)
	at := l.end
	must(t, l.Write([]Record{newPrepares().next(9, 100)}, true))
	_, rec, err := openRepairable(damaged(l.d.(*memdisk.Disk), l.cur.name, func(b []byte) { b[at+310]++ }))
	if err != nil || rec.Cut == nil || len(rec.Holes) != 1 {
		t.Errorf("open: %+v, %v; want the earlier hole, and a cut", rec, err)
	}
}

func TestRepairTakesOnlyTheLoggedBody(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, m repairable) {
		d := damaged(m.disk, fileNamed(1), func(b []byte) { b[blockSize+310]++ })
		l, rec, err := openRepairable(d)
		must(t, err)
		before, p := d.Clone(), *m.prepares[rec.Holes[0].Identity]
		p.Body = make([]byte, len(p.Body))
		otherBody := l.Repair(&p)
		p.Finalize()
		if otherOp := l.Repair(&p); otherBody == nil || !errors.Is(otherOp, ErrNotFound) || memdisk.Diff(before, d) != "" {
			t.Errorf("another body: %v; another prepare: %v; changed: %q", otherBody, otherOp, memdisk.Diff(before, d))
		}
	})
}

// Corrupt heads files never keep an intact log from opening.
func TestDamagedHeadsDoNoHarm(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, m repairable) {
		rng := rand.New(rand.NewPCG(1, 2))
		for range 200 {
			d := damaged(m.disk, headsNamed(1+rng.Uint64N(2)), func(b []byte) { b[rng.IntN(len(b))]++ })
			if _, err := m.heals(damaged(d, fileNamed(1), func(b []byte) { b[blockSize+310]++ })); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A mark that is covered only by a sync marker in a heads file is not rewritten: if that write were
// torn, the log would look corrupt.
func TestCoveredMarkIsNotRewritten(t *testing.T) {
	m := newRepairable(t)
	l, _, err := openRepairable(m.disk)
	must(t, err)
	end := l.end
	must(t, l.Write([]Record{{Kind: KindState, Group: 3}}, false))
	d := damaged(m.disk, l.cur.name, func(b []byte) { clear(b[end:]) })
	d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpWrite, Times: memdisk.Forever, Match: func(name string) bool { return name == l.cur.name }})
	_, _, err = openRepairable(d)
	must(t, err)
}

func TestHoleCostsNoReadForEachRecord(t *testing.T) {
	d, p, o := memdisk.New(memdisk.Options{}), newPrepares(), testOptions()
	o.Repairable, o.FileSize = true, 2*windowSize
	l, _, err := Open(d, testDir, o)
	must(t, err)
	for range 500 {
		must(t, l.Write([]Record{p.next(1, 100)}, true))
	}
	d.FlipBit(l.cur.name, blockSize+310, 1)
	d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead, At: 50})
	if _, _, err := Open(d, testDir, o); err != nil || d.Fired() > 0 {
		t.Errorf("50 reads are not enough for 500 records: %v", err)
	}
}

func FuzzHeads(f *testing.F) {
	d := memdisk.New(memdisk.Options{})
	l, _, err := openRepairable(d)
	must(f, err)
	must(f, l.Write([]Record{newPrepares().next(1, 10), {Kind: KindState, Group: 1}}, true))
	f.Add(d.Bytes(headsNamed(1)))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, h := range parseHeads(b, &l.cur.fileHeader) {
			if !bytes.HasPrefix(d.Bytes(fileNamed(1))[h.at:], h.bytes) {
				t.Errorf("a head at %d that was never written", h.at)
			}
		}
	})
}
