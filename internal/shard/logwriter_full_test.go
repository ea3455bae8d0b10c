package shard

import (
	"slices"
	"testing"

	"galgo/internal/storage/disk/memdisk"
)

// The files of a deleted memory topic go while a write of the log waits for the room that they take. A full log
// starts a checkpoint, whose job on these files waits for a sync of the log.
func TestDeletionMakesRoomForAnUnfinishedWrite(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	data, exec := newData(t, d, func(*DataConfig) {})
	data.Create(memorySpec(1))
	stored(t, data, exec, 1, 100)
	if err := checkpointed(t, data, exec); err != nil {
		t.Fatal(err)
	}
	stored(t, data, exec, 1, 100)
	d.Inject(memdisk.Fault{Class: memdisk.FullCopyOnWrite, Ops: memdisk.OpWrite, Times: memdisk.Forever})
	data.store(1, 100)
	passTicks(data, exec, retryTicksMax)
	if !data.writer.full() || !slices.ContainsFunc(d.Names(), isSegment) {
		t.Fatalf("log full: %v, files %v", data.writer.full(), d.Names())
	}
	data.Remove(1, func() {})
	passTicks(data, exec, 3*retryTicksMax)
	if slices.ContainsFunc(d.Names(), isSegment) {
		t.Errorf("a segment is left: %v", d.Names())
	}
}

// whenSynced calls back once, after a sync, while a write waits for room. Its jobs do not pile up, and the
// write is complete only when there is room.
func TestSyncPassesAnUnfinishedWrite(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	w, exec := newLogWriter(t, d)
	run := func(ticks int) {
		for range ticks {
			w.flush()
			exec.runAll()
			w.tick()
		}
	}
	p, synced, stored := chain(2, 100), 0, false
	w.appendPrepare(p[0], false, nil)
	run(1)
	d.Inject(memdisk.Fault{Class: memdisk.FullCopyOnWrite, Times: memdisk.Forever})
	w.appendPrepare(p[1], true, func() { stored = true })
	for range 3 {
		w.whenSynced(func() { synced += int(min(w.log.Stats().Syncs, 1)) })
		run(2 * retryTicksMax)
	}
	if synced != 3 || stored || len(w.urgentJobs) != 1 {
		t.Fatalf("on a full disk: %d calls after a sync, stored %v, %d jobs wait", synced, stored, len(w.urgentJobs))
	}
	d.ClearFaults()
	run(2 * retryTicksMax)
	if synced != 3 || !stored || w.full() {
		t.Errorf("with room: %d calls, stored %v, full %v", synced, stored, w.full())
	}
}
