package data

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
	"galgo/internal/vsr"
)

// The partition that was written to longest ago gives its memory back first.
func TestMemoryIsTakenFromTheIdle(t *testing.T) {
	const size = 100 << 10
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.TailsBytes = 3*size + size/2 })
	for id := vsr.GroupID(1); id <= 4; id++ {
		d.Create(spec(id))
	}
	for _, id := range []vsr.GroupID{1, 2, 3, 1, 4} { // 2 is the longest ago
		d.store(id, size/2*map[bool]int{true: 1, false: 2}[id == 1])
		drive(d, exec)
	}
	for id, held := range map[vsr.GroupID]bool{1: true, 2: false, 3: true, 4: true} {
		if got := d.groups.byID[id].memory.all.bytes > 0; got != held {
			t.Errorf("group %d holds %d bytes in memory; want any: %v", id, d.groups.byID[id].memory.all.bytes, held)
		}
	}
}

// While the disk refuses segments and memory is short, writes are tried again only after a
// pause, and what waits in memory is bounded.
func TestMemoryIsBoundedWhileSegmentsAreRefused(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, func(c *Config) { c.TailsBytes, c.WALFileSize = 1<<20, 64<<20 })
	isSegment := func(name string) bool { return strings.HasPrefix(name, layout.Groups+"/") }
	disk.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate | memdisk.OpMkdirAll, Times: memdisk.Forever, Match: isSegment})
	const size = 4 << 20
	accepted := 0
	for id := vsr.GroupID(1); id <= 50; id++ {
		d.Create(spec(id))
		response := d.store(id, size)
		drive(d, exec) // ends
		if *response == galgo.CodeOK {
			accepted++
		}
	}
	if most := (unwrittenMax + 1<<20) / size; accepted > most+1 || accepted < most-1 {
		t.Errorf("%d batches of %d bytes were taken, want about %d", accepted, size, most)
	}
	disk.ClearFaults()
	for range segmentRetryTicks {
		d.Tick()
	}
	drive(d, exec)
	if d.memory.all.bytes > d.cfg.TailsBytes {
		t.Errorf("%d bytes in memory with a disk that writes, the bound is %d", d.memory.all.bytes, d.cfg.TailsBytes)
	}
}

// Written batches are only a cache, so many partitions share the memory of a few.
func TestWrittenBatchesHaveTheirOwnLimit(t *testing.T) {
	const size, partitions = 100 << 10, 3 * cachedTails
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.TailBytes = size + size/2 })
	for id := vsr.GroupID(1); id <= partitions; id++ {
		s := spec(id)
		s.MessagesToSave = 1
		d.Create(s)
		d.store(id, size)
		drive(d, exec)
	}
	oldest, newest := d.groups.byID[1].memory.all.bytes, d.groups.byID[partitions].memory.all.bytes
	if all := d.memory.all.bytes; all > int64(cachedTails*d.cfg.TailBytes) || all < cachedTails*size || oldest > 0 || newest == 0 {
		t.Errorf("%d bytes are in memory: %d of the oldest partition, and %d of the newest", all, oldest, newest)
	}
}

func TestTailsFollowTheBusyPartitions(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	const many = 2 * tailsBytesMin / busyTailBytes
	for id := vsr.GroupID(1); id <= many; id++ {
		d.Create(spec(id))
	}
	idle := d.memory.limit()
	for id := vsr.GroupID(1); id <= many; id++ {
		d.store(id, 10)
	}
	drive(d, exec)
	if busy := d.memory.limit(); idle != tailsBytesMin || busy != 2*tailsBytesMin {
		t.Errorf("the limit is %d bytes for idle partitions, and %d for busy ones", idle, busy)
	}
}

// No limit counts a removed group, and the files of a large topic take seconds to remove.
func TestRemovedGroupFreesItsMemoryBeforeItsFiles(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	client := galgo.ClientID{1}
	d.Send(partition.SendRequest{Group: 1, Batch: record(10), Client: client, Request: 1, Idempotent: true}, func(partition.SendReply) {})
	drive(d, exec)
	err := checkpointed(t, d, exec)
	if err != nil {
		t.Fatal(err)
	}
	stored(t, d, exec, 1, 1000)
	g := d.groups.byID[1]
	d.Remove(1, false)
	resident, _, _ := g.machine.Store().Usage().Load()
	verdict, _ := g.machine.CheckIdempotent(client, 1)
	if g.filesRemoved || resident > 0 || len(g.synced.blob)+len(g.saved.outline) > 0 || verdict != partition.Fresh {
		t.Errorf("files removed: %t; the group keeps %d bytes of batches and %d of its checkpoint, and has verdict %d for its producer", g.filesRemoved, resident, len(g.synced.blob), verdict)
	}
}
