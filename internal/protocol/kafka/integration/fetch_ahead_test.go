package integration

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

const backlogBatch = 400 << 10

// batchReads counts how often most of a backlogBatch is read from a segment.
type batchReads struct {
	disk.Disk
	count atomic.Int64
}

type countedFile struct {
	disk.File
	count *atomic.Int64
}

func (d *batchReads) Open(name string) (disk.File, error) { return d.wrap(d.Disk.Open(name)) }

func (d *batchReads) Create(name string, size int64) (disk.File, error) {
	return d.wrap(d.Disk.Create(name, size))
}

func (d *batchReads) wrap(f disk.File, err error) (disk.File, error) {
	if err == nil && strings.HasSuffix(f.Name(), ".log") {
		f = countedFile{f, &d.count}
	}
	return f, err
}

func (f countedFile) ReadAt(b []byte, at int64) (int, error) {
	if backlogBatch/2 < len(b) && len(b) < backlogBatch {
		f.count.Add(1)
	}
	return f.File.ReadAt(b, at)
}

func TestBacklogIsReadAhead(t *testing.T) {
	d := &batchReads{Disk: memdisk.New(memdisk.Options{})}
	n := withTopic(kafkatest.StartOn(t, d, func(c *config.Config) {
		c.Partition.TailBytes = 64 << 10
		c.DataMaintenance.Scrub.Enabled = false // It begins after a second, and its reads would count too.
	}), 1)
	admin, c := newCrew(t, n), n.Dial()
	for range 12 {
		mustProduce(t, c, 0, batchOf(kmsg.Record{Value: testenv.Noise(backlogBatch)}))
	}
	fetch := func(c *kafkatest.Conn, offset int64) kmsg.Response {
		q := fetchOf(offset)
		q.Topics[0].Partitions[0].PartitionMaxBytes = backlogBatch * 5 / 4
		return c.Ask(q)
	}
	admin.until("the batches have left the memory", func() bool { fetch(n.Dial(), 6); return d.count.Load() > 0 })
	for offset, want := range []int64{1, 2, 1, 1} {
		d.count.Store(0)
		wantFetched(t, fetch(c, int64(offset)), "p0 1 of 0..12")
		admin.until("the next batch is read ahead", func() bool { return d.count.Load() >= want })
		if d.count.Load() != want {
			t.Errorf("the fetch of offset %d has read %d batches, want %d", offset, d.count.Load(), want)
		}
	}
	deleteBelow(c, 5)
	wantFetched(t, fetch(c, 4), "p0 error 1")
	d.count.Store(0)
	for range 3 {
		fetch(c, 5)
	}
	if d.count.Load() != 3 {
		t.Errorf("after a read-ahead in vain, 3 fetches have read %d batches", d.count.Load())
	}
}
