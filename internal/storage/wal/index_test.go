package wal

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// A record that Open would not accept is not written. The cases are the checks: number,
// parent, group, cluster, hashes and lengths of an op, the range of a truncation, the
// size of a state, and the kinds that callers may write.
func TestWriteOfWhatDoesNotContinuePanics(t *testing.T) {
	seal := func(change func(*vsr.Prepare)) Record {
		p := newPrepares()
		p.next(1, 5)
		r := p.next(1, 5)
		pr := vsr.Prepare{Header: *r.Header, Body: r.Body}
		change(&pr)
		pr.Finalize()
		return Record{Kind: KindPrepare, Group: 1, Header: &pr.Header, Body: pr.Body}
	}
	with := func(change func(*Record)) Record {
		r := seal(func(*vsr.Prepare) {})
		change(&r)
		return r
	}
	for name, r := range map[string]Record{
		"gap":            seal(func(p *vsr.Prepare) { p.Op = 3 }),
		"repeated":       seal(func(p *vsr.Prepare) { p.Op = 1 }),
		"parent":         seal(func(p *vsr.Prepare) { p.Parent[0]++ }),
		"cluster":        seal(func(p *vsr.Prepare) { p.Cluster[0]++ }),
		"group":          with(func(r *Record) { r.Group = 2 }),
		"long body":      with(func(r *Record) { r.Body = append(bytes.Clone(r.Body), 0) }),
		"changed body":   with(func(r *Record) { r.Body = bytes.Clone(r.Body); r.Body[0]++ }),
		"changed header": with(func(r *Record) { h := *r.Header; h.Commit++; r.Header = &h }),
		"size":           with(func(r *Record) { r.Header = resized(*r.Header) }),
		"reset, group":   with(func(r *Record) { r.Kind, r.Group = KindReset, 2 }),
		"reset, cluster": with(func(r *Record) { r.Kind, r.Header = KindReset, seal(func(p *vsr.Prepare) { p.Cluster[0]++ }).Header }),
		"cut too far":    {Kind: KindTruncate, Group: 1, Op: 2},
		"large state":    {Kind: KindState, Group: 1, State: make([]byte, StateMax+1)},
		"mark":           {Kind: KindMark},
		"unknown":        {Kind: KindMark + 1},
	} {
		t.Run(name, func(t *testing.T) {
			d := memdisk.New(memdisk.Options{})
			l, _ := mustOpen(t, d)
			p := newPrepares()
			must(t, l.Write([]Record{p.next(1, 5)}, true))
			before := d.Clone()
			defer func() {
				if recover() == nil {
					t.Fatal("no panic")
				}
				if diff := memdisk.Diff(before, d); diff != "" {
					t.Fatalf("it was written all the same: %s", diff)
				}
			}()
			_ = l.Write([]Record{r}, true)
		})
	}
}

// resized returns a finalized header with another length for the same body.
func resized(h vsr.Header) *vsr.Header {
	h.Size++
	var b [vsr.HeaderSize]byte
	h.PutHeader(b[:])
	h.Identity = xxh3.Hash128(b[16:]).Bytes()
	return &h
}

// A group is not reset to an op below its commit point, nor to op 0.
func TestResetBelowTheCommitPointPanics(t *testing.T) {
	for _, op := range []vsr.Op{0, 2} {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		p := newPrepares()
		must(t, l.Write([]Record{p.next(1, 5), p.next(1, 5), p.next(1, 5), p.next(1, 5)}, true))
		l.Release(1, 3)
		h := vsr.Prepare{Header: vsr.Header{Cluster: testCluster, Group: 1, Op: op}}
		h.Finalize()
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("a reset to op %d was written, the commit point is op 3", op)
				}
			}()
			_ = l.Write([]Record{{Kind: KindReset, Group: 1, Header: &h.Header}}, true)
		}()
	}
}

func TestTruncationBelowTheCommitPointPanics(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 5), p.next(1, 5), p.next(1, 5)}, true))
	l.Release(1, 2)
	before := d.Clone()
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "to op 1 of 2..3") {
			t.Errorf("a truncation to op 1, the commit point is op 2: %s", got)
		}
		if diff := memdisk.Diff(before, d); diff != "" {
			t.Errorf("it was written all the same: %s", diff)
		}
	}()
	_ = l.Write([]Record{{Kind: KindTruncate, Group: 1, Op: 1}}, true)
}

func TestReleaseAboveTheLastOpPanics(t *testing.T) {
	l, _ := mustOpen(t, memdisk.New(memdisk.Options{}))
	must(t, l.Write([]Record{newPrepares().next(1, 5)}, true))
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "last is 1") {
			t.Errorf("op 2 was released, the last is op 1: %s", got)
		}
	}()
	l.Release(1, 2)
}

// A truncation below the commit point is refused when it is read, and panics in the index.
func TestCutBelowTheBasePanics(t *testing.T) {
	g := &group{id: 1, base: 4, begun: true}
	if err := g.admitCut(3); !errors.Is(err, errCut) {
		t.Errorf("a truncation to op 3 is read, the commit point is op 4: %v", err)
	}
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "below the released op 4") {
			t.Errorf("cut to op 3: %s", got)
		}
	}()
	g.cut(3)
}

// A truncation to before the first op that was read goes back to the floor. If it names a
// later op than the floor, the ops between the two are missing.
func TestCutBeforeWhatWasSeen(t *testing.T) {
	for op, orphan := range map[vsr.Op]bool{2: false, 3: true} {
		begins := &group{id: 1, base: 2}
		begins.cut(op)
		seen := &group{id: 1, base: 4, begun: true, orphan: true, floorOp: 2, entries: []entry{{}}}
		seen.cut(op)
		if begins.orphan != orphan || seen.orphan != orphan || seen.base != 2 {
			t.Errorf("cut to op %d, the floor is op 2: orphan %t and %t, base %d; want %t and 2", op, begins.orphan, seen.orphan, seen.base, orphan)
		}
	}
}
