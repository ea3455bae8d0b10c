package data

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// bulk is the payload size from which a directShard makes direct writes.
const bulk = partition.SharedBatchMax

// holding is an Executor that holds back the jobs of some I/O queues.
type holding struct {
	now, held manual
	holds     func(sched.Queue) bool // nil: none
}

func (h *holding) Go(l sched.Queue, job func() error, done func(error)) {
	if h.holds != nil && h.holds(l) {
		h.held.Go(l, job, done)
		return
	}
	h.now.Go(l, job, done)
}

func isDirectWrite(l sched.Queue) bool {
	return l >= sched.QueueDirectWrite && l < sched.QueueDirectSync
}
func isDirectSync(l sched.Queue) bool { return l >= sched.QueueDirectSync }
func isSegment(n string) bool         { return strings.HasSuffix(n, ".log") }

// meter counts the bytes that are written to a disk.
type meter struct {
	*memdisk.Disk
	written int
}

func (m *meter) Create(name string, size int64) (disk.File, error) {
	f, err := m.Disk.Create(name, size)
	return meteredFile{f, m}, err
}

func (m *meter) Open(name string) (disk.File, error) {
	f, err := m.Disk.Open(name)
	return meteredFile{f, m}, err
}

type meteredFile struct {
	disk.File
	m *meter
}

func (f meteredFile) WriteAt(b []byte, off int64) error { return f.WritevAt([][]byte{b}, off) }

func (f meteredFile) WritevAt(bufs [][]byte, off int64) error {
	for _, b := range bufs {
		f.m.written += len(b)
	}
	return f.File.WritevAt(bufs, off)
}

// directShard is a shard with direct writes enabled. Each group starts with one small, checkpointed
// message, so that its segment exists.
type directShard struct {
	*Shard
	holding
	t     *testing.T
	disk  *meter
	specs []shard.GroupSpec
}

func newDirectShard(t *testing.T, specs ...shard.GroupSpec) *directShard {
	return newDirectShardWith(t, func(*Config) {}, specs...)
}

func newDirectShardWith(t *testing.T, change func(*Config), specs ...shard.GroupSpec) *directShard {
	p := &directShard{t: t, disk: &meter{Disk: memdisk.New(memdisk.Options{Trace: true})}, specs: specs}
	p.Shard, _ = newData(t, p.disk.Disk, func(c *Config) {
		c.Disk, c.Executor, c.DirectFrom = p.disk, &p.holding, bulk
		change(c)
	})
	for _, s := range specs {
		p.Create(s)
		stored(t, p.Shard, &p.now, s.ID, 10)
	}
	p.save()
	return p
}

func memorySpec(id vsr.GroupID) shard.GroupSpec {
	s := spec(id)
	s.Sync = false
	return s
}

func (p *directShard) drive() { drive(p.Shard, &p.now) }

// release lets all I/O queues run again.
func (p *directShard) release() {
	p.holds = nil
	p.held.runAll()
	p.drive()
}

func (p *directShard) ticks(n int) {
	for ; n > 0 && p.Ticking(); n-- {
		p.Tick()
		p.drive()
	}
}

// send stores batches in group 1, one after the other.
func (p *directShard) send(sizes ...int) {
	p.t.Helper()
	for _, size := range sizes {
		stored(p.t, p.Shard, &p.now, 1, size)
	}
}

func (p *directShard) save() {
	p.t.Helper()
	if err := checkpointed(p.t, p.Shard, &p.now); err != nil {
		p.t.Fatal(err)
	}
}

// wantLog compares the kinds of the records of group 1 behind its raise and its first send.
func (p *directShard) wantLog(want string) {
	p.t.Helper()
	var kinds []string
	err := wal.Inspect(p.disk, datadir.LogDir(0), testVault, func(i wal.Item) error {
		if i.Group == 1 && (i.Op > 2 || i.Op == 0 || i.Kind != wal.KindPrepare) {
			kinds = append(kinds, i.Kind.String())
		}
		return i.Problem
	})
	if got := strings.Join(kinds, " "); err != nil || got != want {
		p.t.Fatalf("the log has %q, %v; want %q", got, err, want)
	}
}

// wantAfterStart starts from a disk and counts the messages of group 1, and again after a power loss.
func (p *directShard) wantAfterStart(d *memdisk.Disk, messages uint64) {
	p.t.Helper()
	for range 2 {
		again, _ := reopened(p.t, d, p.specs...)
		wantMessages(p.t, again, 1, messages)
		d = d.PowerLoss(nil)
	}
}

func TestDirectWritesAreWrittenOnce(t *testing.T) {
	const size = 100 << 10
	for _, s := range []shard.GroupSpec{spec(1), memorySpec(1)} {
		p := newDirectShard(t, s)
		p.disk.written = 0
		p.send(size, 10, size, size)
		if p.save(); p.disk.written/size != 3 {
			t.Errorf("sync %v: %d bytes are written for three batches of %d", s.Sync, p.disk.written, size)
		}
		p.wantAfterStart(p.disk.PowerLoss(nil), 5)
	}
}

// The record of a batch goes to the log after a sync that began when the batch was written. Other records of its
// group wait behind it; those of other groups do not.
func TestRecordsWaitForTheDirectWrite(t *testing.T) {
	p := newDirectShard(t, spec(1), spec(2))
	p.holds = isDirectSync
	first, _, last := p.store(1, bulk), p.store(1, 10), p.store(1, bulk)
	p.drive()
	p.groups.byID[1].directWriter.Persist(replica.Promise{}, func() {})
	stored(t, p.Shard, &p.now, 2, 10)
	p.wantLog("")
	p.held.run(0)
	p.drive()
	if p.wantLog("placed prepare"); *first != galgo.CodeOK || *last == galgo.CodeOK {
		t.Errorf("answers %v and %v, want only the first", *first, *last)
	}
	p.release()
	p.wantLog("placed prepare placed state")
	p.wantAfterStart(p.disk.PowerLoss(nil), 4)
}

func TestNoDirectWriteBehindAPurgeInFlight(t *testing.T) {
	p := newDirectShard(t, spec(1))
	p.Purge(1, 1, func() {})
	p.send(bulk)
	p.wantLog("prepare prepare")
}

// The core may have replaced a prepare by the time it is appended. Then nothing says where its batch belongs.
func TestPrepareThatTheCoreLacksGetsNoDirectWrite(t *testing.T) {
	replaced := &vsr.Prepare{Header: vsr.Header{Group: 1, Op: 3, Operation: partition.OpSend}, Body: record(bulk)}
	if newDirectShard(t, spec(1)).groups.byID[1].directWriter.beginDirectWrite(replaced) != nil {
		t.Error("it is placed")
	}
}

// Batches in flight count towards the end of the segment.
func TestNoDirectWriteBehindTheEndOfASegment(t *testing.T) {
	s := spec(1)
	s.SegmentSize = 2 * bulk
	p := newDirectShard(t, s)
	p.store(1, bulk)
	p.store(1, bulk)
	p.send(bulk)
	p.wantLog("placed placed prepare")
	p.wantAfterStart(p.disk.PowerLoss(nil), 4)
}

func TestFailedDirectWriteGoesThroughTheLog(t *testing.T) {
	p := newDirectShard(t, spec(1))
	p.disk.Inject(memdisk.Fault{Class: memdisk.NoSpace, Match: isSegment, Keep: 100})
	p.store(1, bulk)
	p.send(bulk)
	p.wantLog("prepare placed")
	p.wantAfterStart(p.disk.PowerLoss(nil), 3)
}

// After a failed sync the log never says that the batch is durable, not even when the node stops.
func TestFailedSyncOfADirectWriteIsFatal(t *testing.T) {
	for log, s := range map[string]shard.GroupSpec{"": spec(1), "placed": memorySpec(1)} {
		p := newDirectShard(t, s)
		p.failSync()
		if err := p.Close(); !errors.Is(err, segment.ErrSync) {
			t.Errorf("close: %v, want %v", err, segment.ErrSync)
		}
		p.wantLog(log)
	}
}

// failSync makes a direct write that is readable but never reaches the device. The shard must stop
// the node.
func (p *directShard) failSync() {
	p.t.Helper()
	var failure error
	p.fail = func(err error) { failure = err }
	p.disk.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Match: isSegment, KeepCache: true})
	p.store(1, bulk)
	p.drive()
	if p.ticks(directSyncTicks); !errors.Is(failure, segment.ErrSync) {
		p.t.Fatalf("the shard ends with %v, want %v", failure, segment.ErrSync)
	}
}

// Groups beyond directWritersMax go through the log until others finish. Groups with running direct
// writes continue.
func TestDirectWritersAreBounded(t *testing.T) {
	var specs []shard.GroupSpec
	for id := range vsr.GroupID(directWritersMax + 1) {
		specs = append(specs, spec(id+1))
	}
	p := newDirectShard(t, specs...)
	p.holds = isDirectSync
	for _, s := range specs[1:] {
		p.store(s.ID, bulk)
	}
	p.send(bulk)
	p.store(2, bulk)
	p.drive()
	p.release()
	p.send(bulk)
	p.wantLog("prepare placed")
	if direct := p.log.DirectOpsAbove(2, 0); len(direct) != 2 {
		t.Errorf("group 2 has placed %v, want both batches", direct)
	}
}

func TestGroupIsRemovedWhileABatchIsPlaced(t *testing.T) {
	for _, s := range []shard.GroupSpec{spec(1), memorySpec(1)} {
		p := newDirectShard(t, s)
		p.holds = isDirectWrite
		p.store(1, bulk)
		p.drive()
		p.Remove(1, false)
		p.release()
		p.ticks(directSyncTicks)
		p.wantLog("placed")
		if last, _ := p.log.Last(1); last != 0 || len(p.direct.writers) != 0 || slices.ContainsFunc(p.disk.Names(), isSegment) {
			t.Errorf("sync %v: left are op %d, %d placers and %v", s.Sync, last, len(p.direct.writers), p.disk.Names())
		}
	}
}

// A memory topic acknowledges without any sync. A sync starts in time although batches keep
// arriving, and the record that follows it marks only the batches that it covered.
func TestDirectWritesOfAMemoryTopicAreSyncedLater(t *testing.T) {
	p := newDirectShardWith(t, func(c *Config) { c.WALFileSize = 1 << 20 }, memorySpec(1)) // No spare file of the log is due.
	p.holds = func(l sched.Queue) bool { return isDirectSync(l) || l == sched.QueueSync }
	calls := len(p.disk.Trace())
	for range 2 {
		if p.send(bulk); slices.ContainsFunc(p.disk.Trace()[calls:], func(c memdisk.Call) bool { return c.Op == memdisk.OpSync }) {
			t.Fatalf("a sync before the answer: %v", p.disk.Trace()[calls:])
		}
		p.ticks(directSyncTicks / 2)
	}
	p.send(bulk)
	p.wantLog("placed placed placed")
	p.release()
	if direct := p.log.DirectOpsAbove(1, 0); !direct[1].Synced || direct[2].Synced {
		t.Errorf("%+v, want a vouch for the first two", direct)
	}
	p.send(bulk)
	if p.ticks(3 * replica.SyncAfterTicks); p.Ticking() {
		t.Error("the shard does not come to rest")
	}
	p.wantAfterStart(p.disk.PowerLoss(nil), 5)
}

// A direct write keeps the ticks coming even if the log needs none.
func TestDirectWriteAsksForTicks(t *testing.T) {
	p := newDirectShard(t, memorySpec(1))
	p.send(bulk)
	for p.writer.Ticking() {
		p.writer.Tick()
		p.now.runAll()
	}
	p.ticks(directSyncTicks)
	p.wantLog("placed vouch")
}

func TestCloseSyncsDirectWrites(t *testing.T) {
	p := newDirectShard(t, memorySpec(1))
	p.send(bulk)
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	p.wantLog("placed vouch")
	p.wantAfterStart(p.disk.PowerLoss(nil), 2)
}
