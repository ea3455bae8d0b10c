package wal

import (
	"bytes"
	"errors"
	"math/bits"
	"slices"
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// installed is next for an op whose body lies in a segment.
func (p *prepares) installed(g vsr.GroupID, synced bool) Record {
	h := p.next(g, 1000).Header
	return Record{Kind: KindDirect, Group: g, Header: h, BodyRef: &BodyRef{Generation: 2, Base: 3, Position: 1000 * uint64(h.Op), Synced: synced}}
}

func setDirectSynced(g vsr.GroupID, op vsr.Op) Record {
	return Record{Kind: KindDirectSynced, Group: g, Op: op}
}

// wantDirect compares what the log says of group 1 with the ops of prepares.placed that should be there.
func wantDirect(t *testing.T, what string, l *Log, synced, doubtful []vsr.Op) {
	t.Helper()
	var want []DirectOp
	for op := vsr.Op(10); op > 0; op-- {
		at := BodyRef{2, 3, 1000 * uint64(op), slices.Contains(synced, op)}
		there := at.Synced || slices.Contains(doubtful, op)
		if there {
			want = slices.Insert(want, 0, DirectOp{op, 1000, at})
		}
		if got, ok := l.BodyRefOf(1, op); ok != there || ok && got != at {
			t.Fatalf("%s: op %d lies at %v, %v; want %v, %v", what, op, got, ok, at, there)
		}
		if got := l.DirectOpsAbove(1, op-1); !slices.Equal(got, want) {
			t.Fatalf("%s: placed above op %d: %v, want %v", what, op-1, got, want)
		}
	}
}

// The records of direct writes do not change; see TestGoldenBytes.
func TestDirectGoldenBytes(t *testing.T) { wantDirectGolden(t, "placed1.hex") }

func TestEncryptedDirectGoldenBytes(t *testing.T) {
	encryptLogs(t)
	wantDirectGolden(t, "sealed_placed1.hex")
}

func wantDirectGolden(t *testing.T, name string) {
	d, p := memdisk.New(memdisk.Options{}), newPrepares()
	l, _ := mustOpen(t, d)
	recs := []Record{p.installed(1, false), setDirectSynced(1, 1), p.installed(1, true), p.installed(1, false)}
	must(t, l.Write(recs, true))
	records := bytes.TrimRight(d.Bytes(fileNamed(1))[blockSize:], "\x00")
	wantBytes(t, name, records)
	if told := bytes.Contains(records, recs[0].Header.BodySum[:]); told != (testVault == nil) {
		t.Errorf("the header is in the clear: %v", told)
	}
	l, _ = mustOpen(t, d.PowerLoss(nil))
	wantDirect(t, name, l, []vsr.Op{1, 2}, []vsr.Op{3})
}

// The index of direct writes follows KindDirectSynced records, truncations, releases and resets,
// and Open rebuilds the same index.
func TestIndexOfDirectOps(t *testing.T) {
	d, p := memdisk.New(memdisk.Options{}), newPrepares()
	l, _ := mustOpen(t, d)
	write := func(what string, synced, doubtful []vsr.Op, recs ...Record) {
		t.Helper()
		must(t, l.Write(recs, true))
		wantDirect(t, what, l, synced, doubtful)
		again, _ := mustOpen(t, d.Clone().PowerLoss(nil))
		wantDirect(t, what+", after a start", again, synced, doubtful)
	}
	ops := []Record{p.installed(1, true), p.next(1, 10), p.installed(1, false), p.installed(1, false), p.installed(1, false)}
	write("written", []vsr.Op{1}, []vsr.Op{3, 4, 5}, ops...)
	write("a vouch of another group", []vsr.Op{1}, []vsr.Op{3, 4, 5}, p.installed(2, false), setDirectSynced(2, 5))
	write("a vouch", []vsr.Op{1, 3, 4}, []vsr.Op{5}, setDirectSynced(1, 4))
	write("truncated", []vsr.Op{1}, nil, Record{Kind: KindTruncate, Group: 1, Op: 2})
	p.rewind(*ops[1].Header)
	write("replaced behind the vouch", []vsr.Op{1}, []vsr.Op{4}, p.next(1, 10), p.installed(1, false))
	l.Release(1, 1)
	wantDirect(t, "released", l, nil, []vsr.Op{4})
	write("reset", nil, nil, newHistory().resetTo(p, 1, 9))
}

// Read fetches a directly written body through Options.Bodies, whose errors are not corruption of
// the log. Header does not need the body.
func TestReadOfADirectOp(t *testing.T) {
	rec, o := newPrepares().installed(1, true), testOptions()
	var fault error
	o.Bodies = func(h *vsr.Header, at BodyRef) ([]byte, error) {
		if *h != *rec.Header || at != *rec.BodyRef {
			t.Errorf("asked for op %d at %v", h.Op, at)
		}
		return []byte("body"), fault
	}
	d := memdisk.New(memdisk.Options{})
	l, _, err := Open(d, testDir, o)
	must(t, err)
	must(t, l.Write([]Record{rec}, true))
	if p, err := l.Read(1, 1); err != nil || p.Header != *rec.Header || string(p.Body) != "body" {
		t.Errorf("read %q, %v", p.Body, err)
	}
	fault = errors.New("no segment")
	if _, err := l.Read(1, 1); !errors.Is(err, fault) || errors.Is(err, ErrDamaged) {
		t.Errorf("read: %v, want %v", err, fault)
	}
	if h, err := l.Header(1, 1); err != nil || h != *rec.Header {
		t.Errorf("header of op %d, %v", h.Op, err)
	}
	l, _ = mustOpen(t, d.Kill())
	if _, err := l.Read(1, 1); !errors.Is(err, ErrDamaged) {
		t.Errorf("read from a log without segments: %v, want %v", err, ErrDamaged)
	}
}

// A place with a flag of a later version is refused, not cut, even in the last record.
func TestPlaceWithUnknownFlagsIsRefused(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	must(t, l.Write([]Record{newPrepares().installed(1, true)}, true))
	for _, at := range []int{24, 31} {
		refused(t, "flags", damaged(d, fileNamed(1), func(b []byte) {
			r := b[blockSize:][:frameSize+vsr.HeaderSize+bodyRefSize]
			r[frameSize+vsr.HeaderSize+at] |= 2
			finalizeFrame(r, l.cur.salt)
		}), ErrVersion)
	}
}

func FuzzDecodePlace(f *testing.F) {
	for flags := range byte(3) {
		f.Add([]byte{0: 2, 8: 3, 16: 4, 24: flags, bodyRefSize - 1: 0})
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var in, out [bodyRefSize]byte // the frame has checked the length
		copy(in[:], b)
		p, err := decodeBodyRef(in[:])
		if p.put(out[:]); err == nil && out != in {
			t.Fatalf("accepted %x, encodes to %x", in, out)
		}
	})
}

func TestDirectUpToCountsTheOpsWithGaps(t *testing.T) {
	for ops := range 1 << 7 {
		var g group
		for op := range vsr.Op(7) {
			if ops>>op&1 != 0 {
				g.direct = append(g.direct, DirectOp{Op: op + 1})
			}
		}
		for op := range 9 {
			if got, want := g.directUpTo(vsr.Op(op)), bits.OnesCount(uint(ops&(1<<op-1))); got != want {
				t.Fatalf("%v has %d up to op %d, want %d", g.direct, got, op, want)
			}
		}
	}
}
