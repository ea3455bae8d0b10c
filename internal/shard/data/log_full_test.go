package data

import (
	"slices"
	"testing"

	"galgo/internal/replica"
	"galgo/internal/storage/disk/memdisk"
)

// The files of a deleted memory topic are removed while a log write waits for their disk space. The
// full log starts a checkpoint, whose job on these files waits for a sync of the log.
func TestDeletionFreesSpaceForAnUnfinishedWrite(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	data, exec := newData(t, d, func(*Config) {})
	data.Create(memorySpec(1))
	stored(t, data, exec, 1, 100)
	if err := checkpointed(t, data, exec); err != nil {
		t.Fatal(err)
	}
	stored(t, data, exec, 1, 100)
	d.Inject(memdisk.Fault{Class: memdisk.FullCopyOnWrite, Ops: memdisk.OpWrite, Times: memdisk.Forever})
	data.store(1, 100)
	passTicks(data, exec, replica.RetryTicksMax)
	if !data.writer.Full() || !slices.ContainsFunc(d.Names(), isSegment) {
		t.Fatalf("log full: %v, files %v", data.writer.Full(), d.Names())
	}
	data.Remove(1, false)
	passTicks(data, exec, 3*replica.RetryTicksMax)
	if slices.ContainsFunc(d.Names(), isSegment) {
		t.Errorf("a segment is left: %v", d.Names())
	}
}
