package datadir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

// PageCache gives the unsynced writes of a node an id, which changes whenever some may have been lost. They survive a crash
// of the process, so the id stays if the last process has stopped in order, or if the machine has run ever since.
// Without its file the node draws a new id, which is always safe.
//
//	off  size  field
//	  0     8  magic     "GALGOPC1"
//	  8     8  id        not 0
//	 16     8  machine   identifies the boot of the machine while the node runs; 0 once all writes are synced
//	 24     8  checksum  XXH3-64 of the preceding bytes
type PageCache struct {
	disk        disk.Disk
	id, machine uint64
	unused      uint64 // an id that no process has had
	begun       bool
	lost        atomic.Bool // see NoteLoss
	dirty       atomic.Bool // The file vouches for writes that may not be synced.
}

const (
	pageCacheMagic = "GALGOPC1"
	pageCacheSize  = 32
)

func encodePageCache(id, machine uint64) []byte {
	le := binary.LittleEndian
	b := le.AppendUint64(le.AppendUint64([]byte(pageCacheMagic), id), machine)
	return le.AppendUint64(b, xxh3.Hash(b))
}

// ReadPageCache writes nothing. machine identifies the present boot of the machine, and is not 0.
func ReadPageCache(d disk.Disk, machine, random uint64) *PageCache {
	c := &PageCache{disk: d, id: max(random, 1), unused: max(random, 1), machine: machine}
	b, err := disk.ReadFile(d, layout.PageCache, pageCacheSize)
	if err != nil || len(b) < pageCacheSize {
		return c
	}
	id, running := binary.LittleEndian.Uint64(b[8:]), binary.LittleEndian.Uint64(b[16:])
	if bytes.Equal(b, encodePageCache(id, running)) && (running == 0 || running == machine) {
		c.id = id
		c.dirty.Store(running != 0)
	}
	return c
}

// ID returns the id, or 0 for a nil PageCache.
func (c *PageCache) ID() uint64 {
	if c == nil {
		return 0
	}
	return c.id
}

// Begin must precede the first write that is acknowledged without a sync.
func (c *PageCache) Begin() error {
	if c.lost.Load() {
		c.id = c.unused
	}
	err := c.write(c.machine)
	if errors.Is(err, disk.ErrNoSpace) { // A full node must start. The next process will not find this id unless End stores it.
		c.id, err = c.unused, nil
	}
	c.begun = err == nil
	c.dirty.Store(true)
	return err
}

// End records that all writes are synced, unless Distrust was called.
func (c *PageCache) End() error {
	if c == nil || !c.begun || !c.dirty.Swap(false) {
		return nil
	}
	if err := c.write(0); !errors.Is(err, disk.ErrNoSpace) {
		return err
	}
	return nil
}

// Distrust makes the next process draw a new id. Call it when the node fails, because the kernel drops the pages of a failed
// sync. The removal need not be durable, since a restart of the machine has the same effect. It is safe for concurrent use.
func (c *PageCache) Distrust() {
	if c != nil && c.dirty.Swap(false) {
		_ = c.disk.Remove(layout.PageCache) // The node is stopping for the first error of this disk.
	}
}

// NoteLoss makes Begin take a new id. Call it when a recovery finds writes missing, before it removes the evidence: the last
// process may have died before its Distrust, or its disk may have failed that too. It is safe for concurrent use.
func (c *PageCache) NoteLoss() {
	if c != nil {
		c.lost.Store(true)
		c.Distrust()
	}
}

func (c *PageCache) write(machine uint64) error {
	return disk.Replace(c.disk, layout.PageCache, [][]byte{encodePageCache(c.id, machine)})
}
