package wal

import (
	"errors"
	"maps"
	"math/rand/v2"
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
)

// A disk that copies on write is full again and again, from any call on and after any part of a write. The log is never
// poisoned. A crash after any step loses nothing that was acknowledged, and is not taken for damage.
//
// It fails without any of these:
//   - an unfinished write is finished before the next one, and before Retire looks at the index
//   - a full disk at a header, a name or a removal does not poison the log
func TestFullDiskThatCopiesOnWrite(t *testing.T) {
	testenv.Long(t)
	unfinished := 0
	for seed := range uint64(60) {
		r := fullRun{rng: rand.New(rand.NewPCG(seed, 3)), d: memdisk.New(memdisk.Options{}), h: newHistory(), p: newPrepares()}
		r.l, _ = mustOpen(t, r.d)
		for step := range 60 {
			err := r.step()
			if err != nil && !Full(err) {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
			if errors.Is(err, ErrUnfinished) {
				unfinished++
			}
			killed := r.holds(r.d.Clone(), r.h.written)
			lost := r.holds(r.d.Clone().PowerLoss(r.rng), r.h.durable)
			if killed != nil || lost != nil {
				t.Fatalf("seed %d, step %d: after a kill: %v; after a power loss: %v", seed, step, killed, lost)
			}
		}
		must(t, r.l.Close())
		if err := r.holds(r.d.PowerLoss(nil), r.h.written); err != nil {
			t.Fatalf("seed %d, closed: %v", seed, err)
		}
	}
	if unfinished < 100 {
		t.Errorf("only %d writes were unfinished", unfinished)
	}
}

type fullRun struct {
	rng *rand.Rand
	d   *memdisk.Disk
	l   *Log
	h   *history
	p   *prepares
}

// holds checks that a crashed disk has a prefix of the history, of at least so many records.
func (r *fullRun) holds(d *memdisk.Disk, least int) error {
	l, rec, err := Open(d, testDir, testOptions())
	if err == nil {
		_, err = r.h.check(l, rec, least)
	}
	return err
}

func (r *fullRun) step() error {
	switch r.rng.IntN(6) {
	case 0, 1:
		r.d.ClearFaults()
	case 2, 3:
		r.d.Inject(memdisk.Fault{Class: memdisk.FullCopyOnWrite, At: r.rng.IntN(6), Keep: r.rng.Int64N(1500), Times: memdisk.Forever})
	}
	switch r.rng.IntN(8) {
	case 0:
		return r.l.Mark()
	case 1:
		return r.l.EnsureSpare(2)
	case 2, 3:
		if err := r.l.Sync(); err != nil {
			return err
		}
		r.h.durable = r.h.written
		for g := range vsr.GroupID(2) {
			last, _ := r.l.Last(g)
			r.h.release(r.l, g, last)
		}
		return r.l.Reclaim()
	}
	return r.write()
}

// write writes a batch, and forgets it if the log has not accepted it.
func (r *fullRun) write() error {
	last, before := maps.Clone(r.p.last), len(r.h.recs)
	var recs []Record
	for range 1 + r.rng.IntN(3) {
		recs = append(recs, r.p.next(vsr.GroupID(r.rng.IntN(2)), r.rng.IntN(1500)))
	}
	if r.rng.IntN(3) == 0 {
		recs = append(recs, Record{Kind: KindState, Group: 1, State: []byte{r.p.seed}})
	}
	err := r.h.write(r.l, r.rng.IntN(2) == 0, recs...)
	if err != nil && !errors.Is(err, ErrUnfinished) {
		r.p.last, r.h.recs = last, r.h.recs[:before]
	}
	return err
}

// Any fsync that fails with a full disk poisons the log.
func TestSyncOnAFullDiskPoisons(t *testing.T) {
	for at := 2; ; at++ { // the first comes before there is a log
		d := memdisk.New(memdisk.Options{})
		d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpSync | memdisk.OpSyncDir, At: at})
		err := workload(d, newHistory())
		if d.Fired() == 0 {
			return
		}
		if !errors.Is(err, ErrPoisoned) || Full(err) {
			t.Fatalf("sync %d: %v, want ErrPoisoned", at, err)
		}
	}
}

// A freed file whose removal failed on a full disk is removed by the next Reclaim.
func TestRemovalOnAFullDiskIsRetried(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	for l.Stats().Files < 2 {
		must(t, l.Write([]Record{p.next(1, 1000)}, true))
	}
	l.Release(1, p.last[1].Op)
	must(t, l.Retire())
	d.Inject(memdisk.Fault{Class: memdisk.FullCopyOnWrite, Times: memdisk.Forever})
	if err := l.Free(); !Full(err) {
		t.Fatalf("free on a full disk: %v", err)
	}
	d.ClearFaults()
	must(t, l.Reclaim())
	if _, there := d.Files()[fileNamed(1)]; there {
		t.Error("the freed file is still there")
	}
}

// If recycling a file fails at any call on a full disk, the file does not keep its space until the
// next start.
func TestRecyclingOnAFullDiskLeavesNoFile(t *testing.T) {
	for at := 1; ; at++ {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		p := newPrepares()
		for l.Stats().Files < 2 {
			must(t, l.Write([]Record{p.next(1, 1000)}, true))
		}
		l.Release(1, p.last[1].Op)
		must(t, l.Retire())
		d.Inject(memdisk.Fault{Class: memdisk.FullCopyOnWrite, At: at, Times: memdisk.Forever})
		if err := l.Free(); !Full(err) {
			must(t, err)
		}
		if d.Fired() == 0 {
			return
		}
		d.ClearFaults()
		must(t, l.EnsureSpare(1))
		must(t, l.Reclaim())
		if s := l.Stats(); len(d.Files()) != s.Files+s.Spares {
			t.Errorf("full from call %d: the log has %d files, the disk %v", at, s.Files+s.Spares, d.Names())
		}
	}
}
