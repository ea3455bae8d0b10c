package data

import (
	"bytes"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

func TestFirstPassErasesWhatTheLastProcessHasDeleted(t *testing.T) {
	disk, value := memdisk.New(memdisk.Options{}), []byte("private")
	isStored := func() bool {
		return slices.ContainsFunc(disk.Names(), func(name string) bool { return bytes.Contains(disk.Bytes(name), value) })
	}
	d, exec := newData(t, disk, nil)
	d.Create(spec(1))
	b, _ := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: value}})
	d.Send(partition.SendRequest{Group: 1, Batch: b}, func(partition.SendReply) {})
	drive(d, exec)

	disk = disk.Kill()
	d, exec = newData(t, disk, func(c *Config) { c.EraseAfter = 10 }) // The metadata no longer has the partition.
	before := isStored()
	d.Eraser.EraseInherited()
	d.Retain(func(vsr.GroupID) partition.Retention { return partition.Retention{} })
	if drive(d, exec); !before || isStored() {
		t.Errorf("a file has the value before the pass: %t, and after it: %t", before, isStored())
	}
}
