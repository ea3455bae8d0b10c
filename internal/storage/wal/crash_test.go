package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"galgo/internal/storage/disk/memdisk"
)

// workload makes every kind of disk call of a log: files end, and are made,
// recycled and removed; ops are truncated; groups are reset and forgotten. It ends at the
// first error.
func workload(d *memdisk.Disk, h *history) error {
	l, _, err := Open(d, testDir, testOptions())
	if err != nil {
		return err
	}
	p := newPrepares()
	steps := []func() error{
		func() error { return h.write(l, true, p.next(1, 100), p.next(2, 700), p.next(3, 0)) },
		func() error { return h.write(l, true, Record{Kind: KindState, Group: 1, State: []byte("view 1")}) },
		func() error { return l.EnsureSpare(l.o.FilesSpare) },
		func() error { return h.write(l, false, p.next(1, 1200), p.next(1, 1300)) },
		func() error { return h.write(l, true, p.next(2, 900), p.next(3, 1), p.next(2, 2500), p.next(1, 40)) },
		l.Mark,
		func() error { p.rewind(*h.find(1, 3)); return nil },
		func() error {
			return h.write(l, true, Record{Kind: KindTruncate, Group: 1, Op: 3}, p.next(1, 333), p.next(1, 3))
		},
		func() error { h.release(l, 1, 3); h.release(l, 2, 2); h.release(l, 3, 1); return nil },
		l.Reclaim,
		func() error { return l.EnsureSpare(l.o.FilesSpare) },
		func() error { return h.write(l, true, p.next(1, 3000)) },
		func() error { return h.write(l, true, p.next(3, 3000), p.next(4, 10)) },
		func() error { h.release(l, 1, 6); h.release(l, 3, 3); h.release(l, 2, 3); return nil },
		func() error { h.forget(l, 4); return nil },
		l.Reclaim,
		func() error { return h.write(l, true, h.resetTo(p, 2, 50), p.next(2, 20), p.next(3, 600)) },
		l.Mark,
		func() error { return h.write(l, false, p.next(3, 100)) },
		func() error { return h.write(l, true, p.next(5, 2*FileSizeMin), p.next(3, 9)) },
		func() error { h.release(l, 3, 5); h.release(l, 5, 1); h.release(l, 2, 51); return nil },
		l.Reclaim,
		func() error { return h.write(l, true, p.next(2, 200)) },
		func() error { return erase(l) },
		func() error { h.release(l, 2, 52); return l.Reclaim() },
		l.Close,
	}
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return nil
}

// What was acknowledged is there after a crash at any disk call: after a power loss with
// many mixtures of what survives, and after a kill that keeps everything.
//
// It fails without any of these, in a write:
//   - a batch is synced before it is acknowledged
//   - a file is synced before the next one is begun
//   - data leaves space for a mark at the end of each file
//   - a new file is large enough for its first record
//
// in making and freeing files:
//   - a new file has a temporary name until its header is durable
//   - its name is durable before the file is used
//   - files are freed only behind the mark that says so
//   - a removed name is durably gone before the next one is removed
//
// and in a start:
//   - the directory is synced, and half-made files are removed
//   - a log begins with file 1 unless a mark says otherwise
//   - the next file gets the number after the last one
//   - the remains of a record are noticed, and cut
//   - if the next file says where the present one ended, the log goes on there
//   - a state is copied out of the read buffer
//   - the copy of a tail ends with a mark, for its sync marker
//   - a spare becomes that copy only if it has the right size, and its old name is
//     durably gone
func TestCrashAtEachCall(t *testing.T) {
	mixtures := 24
	if testing.Short() {
		mixtures = 4
	}
	for call := 1; ; call++ {
		var ended bool
		for mix := range mixtures {
			rng := rand.New(rand.NewPCG(uint64(call), uint64(mix)))
			d := memdisk.CrashAt(call, rng)
			h := newHistory()
			err := workload(d, h)
			if err != nil && !errors.Is(err, memdisk.ErrCrashed) {
				t.Fatalf("call %d, mixture %d: the workload ended with %v", call, mix, err)
			}
			after, least := d.PowerLoss(rng), h.durable
			if mix%6 == 5 {
				after, least = d.Kill(), h.written
			}
			after, err2 := h.recoverAndCheck(after, least, rng)
			if err2 == nil && mix%4 == 3 {
				err2 = h.continueFrom(after)
			}
			if err2 != nil {
				t.Fatalf("call %d, mixture %d: %d records durable of %d: %v", call, mix, h.durable, len(h.recs), err2)
			}
			ended = err == nil
		}
		if ended {
			if call < 60 {
				t.Fatalf("the workload makes only %d calls", call)
			}
			t.Logf("%d calls, %d mixtures each", call, mixtures)
			return
		}
	}
}

// A recovery that crashes at any of its first disk calls can be started over.
func TestCrashInRecovery(t *testing.T) {
	for seed := range uint64(150) {
		rng := rand.New(rand.NewPCG(seed, 1))
		h := newHistory()
		d := memdisk.CrashAt(20+rng.IntN(70), rng)
		if err := workload(d, h); err != nil && !errors.Is(err, memdisk.ErrCrashed) {
			t.Fatal(err)
		}
		d = d.PowerLoss(rng)
		for call := 1; call < 12; call++ {
			c := d.Clone()
			c.Inject(memdisk.Fault{Class: memdisk.Fail, At: call, Times: memdisk.Forever, Ops: memdisk.OpCreate | memdisk.OpWrite |
				memdisk.OpSync | memdisk.OpSyncDir | memdisk.OpRename | memdisk.OpRemove})
			if l, _, err := Open(c, testDir, testOptions()); err == nil {
				_ = l
				break
			}
			if _, err := h.recoverAndCheck(c.PowerLoss(rng), h.durable, rng); err != nil {
				t.Fatalf("seed %d, recovery cut at call %d: %v", seed, call, err)
			}
		}
		if _, err := h.recoverAndCheck(d, h.durable, rng); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
