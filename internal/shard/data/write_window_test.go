package data

import (
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
)

// slowDevice is a disk and an executor. A job ends when the device has taken all bytes up to its own, at 12 MB/s.
type slowDevice struct {
	disk.Disk
	written, taken int
	jobs           []deviceJob
}

type deviceJob struct {
	after int
	done  func()
}

func (d *slowDevice) Go(_ sched.Queue, job func() error, done func(error)) {
	err := job()
	d.jobs = append(d.jobs, deviceJob{d.written, func() { done(err) }})
}

func (d *slowDevice) tick() {
	for d.taken = min(d.taken+120_000, d.written); len(d.jobs) > 0 && d.jobs[0].after <= d.taken; d.jobs = d.jobs[1:] {
		d.jobs[0].done()
	}
}

func (d *slowDevice) Open(name string) (disk.File, error) {
	f, err := d.Disk.Open(name)
	return deviceFile{f, d}, err
}

func (d *slowDevice) Create(name string, size int64) (disk.File, error) {
	f, err := d.Disk.Create(name, size)
	return deviceFile{f, d}, err
}

type deviceFile struct {
	disk.File
	device *slowDevice
}

func (f deviceFile) WriteAt(b []byte, at int64) error { return f.WritevAt([][]byte{b}, at) }

func (f deviceFile) WritevAt(bufs [][]byte, at int64) error {
	for _, b := range bufs {
		f.device.written += len(b)
	}
	return f.File.WritevAt(bufs, at)
}

// slowCluster has the default timeouts, and a slowDevice on node 0. Node id%3 leads a group.
type slowCluster struct {
	*idleCluster
	device slowDevice
}

const (
	burstBatches, burstBatchSize = 30, 900 << 10
	bystander                    = 6 // a group that node 0 leads
)

func newSlowCluster(t *testing.T) *slowCluster {
	c := &slowCluster{idleCluster: createdCluster(t, 0)}
	for i, model := range c.shards {
		c.shards[i], c.execs[i] = newData(t, memdisk.New(memdisk.Options{}), func(cfg *Config) {
			cfg.Replication, cfg.WALFileSize, cfg.DirectFrom = model.cfg.Replication, 8<<20, 256<<10
			cfg.Timing.ElectionTicks = 150
			if i == 0 {
				c.device.Disk, cfg.Disk, cfg.Executor = cfg.Disk, &c.device, &c.device
			}
		})
		for id := range vsr.GroupID(bystander) {
			s := clusterSpec(id + 1)
			s.SegmentSize, s.BytesToSave = 1<<30, 1<<20
			c.shards[i].Create(s)
		}
	}
	for range 4 * idleHeartbeat {
		c.device.tick()
		c.run(1)
	}
	return c
}

// awaitBurst sends to the bystander until node 0 has the burst of another group.
func (c *slowCluster) awaitBurst(id vsr.GroupID) {
	const ticksMax = 700 // The device needs 460 to write each byte twice.
	slow, response := c.shards[0], new(galgo.CodeOK)
	for ticks := 0; slow.groups.byID[id].machine.NextOffset() < burstBatches; ticks++ {
		if *response == galgo.CodeOK {
			response = slow.store(bystander, 10)
		}
		c.device.tick()
		if c.run(1); !slow.groups.byID[bystander].replica.Core().IsPrimary() || c.elections() > 0 {
			c.t.Fatalf("a primary has handed over after %d ticks", ticks)
		} else if ticks > ticksMax {
			c.t.Fatalf("only %d batches are stored", slow.groups.byID[id].machine.NextOffset())
		}
	}
}

func TestLogRepairOnASlowDiskCausesNoElection(t *testing.T) {
	c := newSlowCluster(t)
	c.lost = func(m *vsr.Message) bool { return m.To == 0 && m.Group == 1 }
	for range burstBatches {
		c.shards[1].store(1, burstBatchSize)
		c.run(1)
	}
	c.lost = nil
	c.awaitBurst(1)
}

func TestRestoreOnASlowDiskCausesNoElection(t *testing.T) {
	testenv.Long(t)
	for name, id := range map[string]vsr.GroupID{"backup": 1, "primary": 3} {
		t.Run(name, func(t *testing.T) {
			c := newSlowCluster(t)
			for offset := range uint64(burstBatches) {
				b := record(burstBatchSize)
				batch.Batch(b).Stamp(0, offset, offset+1)
				Importer{c.shards[id%3]}.Import(partition.ImportRequest{Group: uint64(id), After: offset, Batches: b}, func(err error) {
					if err != nil {
						t.Errorf("offset %d: %v", offset, err)
					}
				})
			}
			c.awaitBurst(id)
		})
	}
}

func TestWriteWindowFollowsTheDisk(t *testing.T) {
	w := writeWindow{size: writeWindowMin}
	for i, want := range []int{writeWindowMax, writeWindowMin} {
		for range 20 {
			w.writing = w.size
			w.finished(1<<20, uint64(sched.SlowWriteTicks-1+i), 0)
		}
		if w.size != want {
			t.Errorf("the window has %d bytes, want %d", w.size, want)
		}
	}
	if w.finished(0, sched.SlowWriteTicks, 20<<20); w.size != 20<<20 {
		t.Errorf("the window has %d bytes beside 20 MiB of other writes", w.size)
	}
}

func TestRemovedGroupDoesNotWaitForTheWindow(t *testing.T) {
	c := newSlowCluster(t)
	slow := c.shards[0]
	run := func() {
		for range 100 {
			c.device.tick()
			c.run(1)
		}
	}
	c.shards[1].store(1, burstBatchSize)
	c.shards[1].store(1, burstBatchSize)
	run()
	c.lost = func(m *vsr.Message) bool { return m.To == 0 && m.Group == 1 }
	c.shards[1].store(1, burstBatchSize)
	c.run(2)
	c.lost, slow.direct.window.writing = nil, writeWindowMax // as with a full log
	run()
	p := &slow.groups.byID[1].directWriter
	if len(p.held) == 0 {
		t.Fatal("no write is held")
	}
	slow.Remove(1, false)
	if run(); len(p.pending) > 0 || !p.idle() {
		t.Errorf("%d records still wait", len(p.pending))
	}
}
