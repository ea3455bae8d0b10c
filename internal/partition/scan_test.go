package partition

import (
	"math"
	"testing"

	"galgo"
	"galgo/internal/storage/disk"
)

// meteredDisk counts the bytes that are read.
type meteredDisk struct {
	disk.Disk
	read uint64
}

func (d *meteredDisk) Open(name string) (disk.File, error) {
	f, err := d.Disk.Open(name)
	return meteredFile{f, d}, err
}

type meteredFile struct {
	disk.File
	disk *meteredDisk
}

func (f meteredFile) ReadAt(b []byte, at int64) (int, error) {
	f.disk.read += uint64(len(b))
	return f.File.ReadAt(b, at)
}

func TestScanReadsAPartitionAboutOnce(t *testing.T) {
	d := &meteredDisk{Disk: newDisk()}
	cfg := smallConfig(d)
	cfg.SegmentSize = 1 << 30
	r := newRig(t, cfg)
	for range 200 {
		r.send(30, 1000)
	}
	r.must(r.save())
	r.must(r.reopen(d))
	d.read = 0
	for next := uint64(0); next < r.m.NextOffset(); {
		var p Plan
		var reply Reply
		r.m.Poll(PollRequest{Strategy: galgo.FromOffset(next), Count: math.MaxUint32, Bytes: 1 << 20}, &p)
		r.must(p.Read(&reply))
		next = reply.Last + 1
	}
	if size := r.m.Store().Bytes(); d.read < size || d.read > size+size/4 {
		t.Errorf("a scan of %d bytes has read %d", size, d.read)
	}
}
