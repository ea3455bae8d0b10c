package engine

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Parts of a data directory that come from different times, or from another node, are refused by
// name. The disk is not changed. TestRefusals has the damage that one part shows by itself.
//
// It fails without any of these:
//   - a start takes the newest snapshot
//   - a checkpoint leaves the commit point in the superblock
func TestPartsOfDifferentTimes(t *testing.T) {
	type times struct{ atSnapshot, atEnd *memdisk.Disk } // of one node, stopped at two moments
	lived := func(t *testing.T) times {
		d := healthy()
		w, err := open(t, d, worldConfig(), 1, 1_000_000)
		if err != nil {
			t.Fatal(err)
		}
		createLongStreams(t, w, 0, 10)
		if !w.checkpoint() {
			t.Fatal(w.failed)
		}
		createLongStreams(t, w, 1, 300) // enough to free the first file of the log
		w.engine.meta.Checkpoint(func(error) {})
		release := w.hold(0, sched.QueueCheckpoint)
		early := d.Clone()
		createLongStreams(t, w, 2, 300) // committed while the checkpoint is under way
		release()
		w.settle()
		if err := w.close(); err != nil {
			t.Fatal(err)
		}
		// The first start after files of the log were freed writes the mark that says so once more.
		// Later starts change nothing.
		if w, err = open(t, d, worldConfig(), 1, 1_500_000); err == nil {
			err = w.close()
		}
		if err != nil {
			t.Fatal(err)
		}
		return times{early, d}
	}
	replace := func(d, from *memdisk.Disk, dir string) {
		for _, name := range filesOf(d, dir, "") {
			d.Delete(name)
		}
		for _, name := range filesOf(from, dir, "") {
			if from.Bytes(name) != nil {
				d.Put(name, from.Bytes(name))
			}
		}
	}
	newest := func(d *memdisk.Disk) string {
		names := filesOf(d, "metadata/snapshot", ".snap")
		return names[len(names)-1]
	}
	reheaded := func(t *testing.T, d *memdisk.Disk, change func(h *snapshot.Header, head *vsr.Prepare)) {
		name := newest(d)
		s, err := snapshot.Decode(name, d.Bytes(name))
		if err != nil {
			t.Fatal(err)
		}
		h, err := vsr.DecodeHeader(s.Sections[0].Data[0])
		if err != nil {
			t.Fatal(err)
		}
		p := vsr.Prepare{Header: h}
		change(&s.Header, &p)
		s.Sections[0].Data = [][]byte{p.AppendHeader(nil)}
		b, err := snapshot.Encode(s.Header, s.Sections)
		if err != nil {
			t.Fatal(err)
		}
		d.Put(name, b)
		pairWith(t, d, name)
	}
	for _, r := range []struct {
		name string
		hurt func(t *testing.T, l times)
		want error
		says []string
	}{
		{"log that ends before the checkpoint", func(t *testing.T, l times) {
			young := healthy()
			w, err := open(t, young, worldConfig(), 1, 1_000_000)
			if err != nil {
				t.Fatal(err)
			}
			createLongStreams(t, w, 0, 3)
			if err := w.close(); err != nil {
				t.Fatal(err)
			}
			replace(l.atEnd, young, "metadata/wal")
		}, replica.ErrLogShort, []string{"metadata/wal", "checkpoint", "restore"}},
		{"log that ends before what the superblock knows as committed", func(t *testing.T, l times) {
			replace(l.atEnd, l.atSnapshot, "metadata/wal")
		}, replica.ErrLogShort, []string{"metadata/wal", "committed", "restore"}},
		{"log that begins behind the checkpoint", func(t *testing.T, l times) {
			l.atEnd.Delete(newest(l.atEnd))
			name := newest(l.atEnd)
			s, err := snapshot.Decode(name, l.atEnd.Bytes(name))
			if err != nil {
				t.Fatal(err)
			}
			rewriteSuperblock(t, l.atEnd, func(state superblock.State) []byte {
				state.CheckpointOp, state.CheckpointSum = s.Header.Op, s.Sum
				return state.Append(nil)
			})
		}, replica.ErrLogGap, []string{"metadata/wal", "checkpoint", "restore"}},
		{"another operation in the log at the op of the checkpoint", func(t *testing.T, l times) {
			reheaded(t, l.atEnd, func(_ *snapshot.Header, head *vsr.Prepare) { head.Timestamp++; head.Finalize() })
		}, replica.ErrLogForks, []string{"metadata/wal", "in the log", "in the checkpoint"}},
		{"snapshot of another cluster", func(t *testing.T, l times) {
			reheaded(t, l.atEnd, func(h *snapshot.Header, _ *vsr.Prepare) { h.Cluster[0] ^= 1 })
		}, snapshot.ErrForeign, []string{".snap", "cluster"}},
		{"snapshot of a partition", func(t *testing.T, l times) {
			reheaded(t, l.atEnd, func(h *snapshot.Header, _ *vsr.Prepare) { h.Group = 3 })
		}, snapshot.ErrForeign, []string{".snap", "group"}},
		{"no snapshot at all", func(t *testing.T, l times) {
			for _, name := range filesOf(l.atEnd, "metadata/snapshot", ".snap") {
				l.atEnd.Delete(name)
			}
		}, superblock.ErrCheckpointAhead, []string{"restore"}},
	} {
		t.Run(r.name, func(t *testing.T) {
			l := lived(t)
			r.hurt(t, l)
			before := l.atEnd.Clone()
			_, err := open(t, l.atEnd, worldConfig(), 2, 2_000_000)
			if !errors.Is(err, r.want) {
				t.Fatalf("got %v\nwant an error that wraps: %v", err, r.want)
			}
			for _, s := range r.says {
				if !strings.Contains(err.Error(), s) {
					t.Errorf("the message does not say %q:\n%v", s, err)
				}
			}
			if diff := memdisk.Diff(before, l.atEnd); diff != "" {
				t.Errorf("the refusal changed the disk: %s", diff)
			}
		})
	}
}

// A directory without FORMAT is formatted only if no node has ever stored anything in it.
func TestNoFormattingOverWhatWasDone(t *testing.T) {
	bootstrapped := func(t *testing.T) *memdisk.Disk { // a node with logs, but no snapshot and no partition
		d := healthy()
		w, err := open(t, d, worldConfig(), 1, 1_000_000)
		if err != nil || !w.bootstrap() {
			t.Fatal(err)
		}
		if err := w.close(); err != nil {
			t.Fatal(err)
		}
		d.Delete("FORMAT")
		return d
	}
	formatted := func(t *testing.T) *memdisk.Disk { // a disk that was only formatted
		d := healthy()
		if _, err := open(t, d, worldConfig(), 1, 1_000_000); err != nil {
			t.Fatal(err)
		}
		d.Delete("FORMAT")
		return d
	}
	for _, r := range []struct {
		name string
		disk func(t *testing.T) *memdisk.Disk
		hurt func(t *testing.T, d *memdisk.Disk)
		want error
		says []string
	}{
		{"log with records", bootstrapped, func(*testing.T, *memdisk.Disk) {}, datadir.ErrFormatLost, []string{"FORMAT", "metadata/wal", "records"}},
		{"superblock that is not the first", formatted, func(t *testing.T, d *memdisk.Disk) {
			rewriteSuperblock(t, d, func(s superblock.State) []byte { s.View = 1; return s.Append(nil) })
		}, datadir.ErrFormatLost, []string{"FORMAT", "superblock"}},
		{"superblock that cannot be read", formatted, flipped("metadata/superblock.a"), superblock.ErrUnreadable, []string{"superblock.a"}},
		{"nothing but a superblock that cannot be read", func(*testing.T) *memdisk.Disk { return healthy() }, func(t *testing.T, d *memdisk.Disk) {
			d.Put("metadata/superblock.a", []byte("not a superblock"))
		}, superblock.ErrUnreadable, []string{"superblock.a"}},
		{"nothing but a log that cannot be read", func(*testing.T) *memdisk.Disk { return healthy() }, func(t *testing.T, d *memdisk.Disk) {
			d.Put("metadata/wal/00000000000000000001.wal", []byte("not a log"))
		}, wal.ErrDamaged, []string{"00000000000000000001.wal"}},
		{"segment", formatted, func(t *testing.T, d *memdisk.Disk) {
			d.Put("groups/00000000000000000001/00000000000000000000.log", []byte("x"))
		}, datadir.ErrFormatLost, []string{"groups/"}},
		{"snapshot", formatted, func(t *testing.T, d *memdisk.Disk) { d.Put("metadata/snapshot/00000000000000000003.snap", []byte("x")) },
			datadir.ErrFormatLost, []string{"metadata/snapshot/"}},
	} {
		t.Run(r.name, func(t *testing.T) {
			d := r.disk(t)
			r.hurt(t, d)
			refuses(t, d, r.want, r.says)
		})
	}
	t.Run("nothing was done", func(t *testing.T) {
		if _, err := open(t, formatted(t), worldConfig(), 2, 2_000_000); err != nil {
			t.Errorf("formatting that was cut short is not done again: %v", err)
		}
	})
}

// A start removes the directories of deleted partitions, and of no others.
func TestDirectoriesOfDeletedPartitionsGoAtStart(t *testing.T) {
	d := stoppedDisk(t)
	const dead = "groups/00000000000000000001/00000000000000000000.log"
	d.Put(dead, []byte("x"))
	w, err := open(t, d, worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	if names := d.PowerLoss(nil).Names(); slices.ContainsFunc(names, func(n string) bool { return strings.HasPrefix(n, "groups/00000000000000000001") }) {
		t.Errorf("left after a start: %v", names)
	}
	_ = w
}
