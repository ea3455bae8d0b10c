package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
)

// The order of a metadata checkpoint on disk: the snapshot is durable, then the superblock that
// names it, and only then are log files and older snapshots removed.
func TestOrderOfAMetadataCheckpoint(t *testing.T) {
	d := memdisk.New(memdisk.Options{Trace: true})
	w, err := open(t, d, worldConfig(), 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	for round := range 3 { // leaves two older snapshots, and log files to free
		createLongStreams(t, w, round, 400)
		if round < 2 && !w.checkpoint() {
			t.Fatal(w.failed)
		}
	}
	before := len(d.Trace())
	if !w.checkpoint() {
		t.Fatal(w.failed)
	}
	calls := d.Trace()[before:]
	at := 0
	next := func(what string, op memdisk.Op, prefix, suffix string) {
		t.Helper()
		i := callOf(calls[at:], op, prefix, suffix)
		if i < 0 {
			t.Fatalf("%s: not seen behind call %d of %v", what, at, calls)
		}
		at += i + 1
	}
	next("snapshot synced", memdisk.OpSync, "metadata/snapshot/", ".snap.tmp")
	next("snapshot renamed", memdisk.OpRename, "metadata/snapshot/", ".snap.tmp")
	next("directory of the snapshot synced", memdisk.OpSyncDir, "metadata/snapshot", "")
	next("superblock synced", memdisk.OpSync, "metadata/superblock", "")
	next("superblock renamed", memdisk.OpRename, "metadata/superblock", ".tmp")
	next("directory of the superblock synced", memdisk.OpSyncDir, "metadata", "metadata")
	for what, i := range map[string]int{
		"file of the log freed":  callOf(calls, memdisk.OpRename|memdisk.OpRemove, "metadata/wal/", ".wal"),
		"older snapshot removed": callOf(calls, memdisk.OpRemove, "metadata/snapshot/", ".snap"),
	} {
		if i < at {
			t.Errorf("%s at call %d; all that must come before is done at call %d of %v", what, i, at, calls)
		}
	}
}

func callOf(calls []memdisk.Call, op memdisk.Op, prefix, suffix string) int {
	return slices.IndexFunc(calls, func(c memdisk.Call) bool {
		return c.Op&op != 0 && strings.HasPrefix(c.Name, prefix) && strings.HasSuffix(c.Name, suffix)
	})
}

// createLongStreams creates n streams. Each adds some 400 bytes to the log of the metadata.
func createLongStreams(t *testing.T, w *world, round, n int) {
	t.Helper()
	createNamed(t, w, galgo.ClientID{byte(round), 8}, n, func(i int) string {
		return fmt.Sprintf("%d %d %s", round, i, strings.Repeat("x", 200))
	})
}

// Operations that are committed while a snapshot is written stay in the log, and the next start
// applies them on top of the snapshot.
//
// It fails without any of these:
//   - the snapshot names the last op of the state that it holds, not a later one
//   - the log is released only up to that op
//   - one checkpoint runs at a time, and a second caller waits for it
func TestOperationsDuringAMetadataCheckpoint(t *testing.T) {
	d := healthy()
	w, err := open(t, d, worldConfig(), 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	createLongStreams(t, w, 0, 10)
	ended := 0
	for range 2 {
		w.engine.meta.Checkpoint(func(error) { ended++ })
	}
	if n := len(w.loops[0].jobs[sched.QueueCheckpoint]); n != 1 {
		t.Fatalf("%d checkpoint jobs, want one", n)
	}
	release := w.hold(0, sched.QueueCheckpoint)
	createLongStreams(t, w, 1, 400) // fills several log files
	if ended > 0 {
		t.Fatal("a caller hears of the end while the checkpoint runs")
	}
	release()
	w.settle()
	if ended != 2 {
		t.Fatalf("%d of 2 callers heard of the end", ended)
	}
	again, err := open(t, d.PowerLoss(nil), worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	if n := again.engine.View().Counts().Streams; n != 410 {
		t.Errorf("%d streams after a restart, want 410", n)
	}
}

// A metadata checkpoint in which one step fails changes nothing: the log keeps all operations.
//
// It fails without any of these:
//   - the superblock names a snapshot only when that was written and is durable
//   - the log is released only when the superblock that names the snapshot is durable
func TestMetadataCheckpointThatFails(t *testing.T) {
	for _, part := range []string{".snap", "superblock"} {
		for _, fault := range []memdisk.Fault{
			{Class: memdisk.NoSpace, Ops: memdisk.OpWrite}, {Class: memdisk.SyncFailure, Ops: memdisk.OpSync}, {Class: memdisk.Fail, Ops: memdisk.OpRename},
		} {
			d := healthy()
			w, err := open(t, d, worldConfig(), 1, 1_000_000)
			if err != nil {
				t.Fatal(err)
			}
			createLongStreams(t, w, 0, 400)
			fault.Match = func(name string) bool { return strings.Contains(name, part) }
			d.Inject(fault)
			outcome := error(nil)
			w.run(func(done func()) {
				w.loops[0].Post(func() { w.engine.meta.Checkpoint(func(err error) { outcome = err; done() }) })
			})
			if outcome == nil || d.Fired() != 1 || w.engine.meta.LogFirst() != 1 {
				t.Errorf("%s, %v: checkpoint ended with %v, the log begins at op %d", part, fault.Ops, outcome, w.engine.meta.LogFirst())
			}
			again, err := open(t, d.Clone().PowerLoss(nil), worldConfig(), 2, 2_000_000)
			if err != nil {
				t.Fatalf("%s, %v: %v", part, fault.Ops, err)
			}
			if n := again.engine.View().Counts().Streams; n != 400 {
				t.Errorf("%s, %v: %d streams after a restart, want 400", part, fault.Ops, n)
			}
		}
	}
}

// checkpointPause is the longest wait between two attempts at a checkpoint, in ticks.
const checkpointPause = 100

// A node whose metadata checkpoints keep failing stops in the end.
func TestMetadataCheckpointsThatKeepFailing(t *testing.T) {
	d := healthy()
	c := worldConfig()
	c.Metadata.JournalSlots, c.Metadata.CheckpointMargin = 256, 255
	d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRename, Times: memdisk.Forever, Match: func(name string) bool { return strings.Contains(name, ".snap") }})
	w, err := open(t, d, c, 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	w.patience = checkpointPause / 2 // less than the pause between two attempts, so that settle returns
	w.bootstrap()
	for ticks := 0; w.failed == nil && ticks < 100_000; ticks += w.patience {
		w.settle()
	}
	if !errors.Is(w.failed, shard.ErrCheckpointsFailing) {
		t.Errorf("%v, want %v", w.failed, shard.ErrCheckpointsFailing)
	}
}
