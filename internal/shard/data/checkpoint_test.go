package data

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// Operations that come while the segments are synced are above the checkpoint: the table has
// the head that was synced, not a later one.
func TestSendsWhileSegmentsAreSynced(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, nil)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	d.Checkpoint(func(error) {})
	d.Turn()
	syncing := exec.jobs
	exec.jobs = nil
	stored(t, d, exec, 1, 10)
	exec.jobs = append(exec.jobs, syncing...)
	drive(d, exec)
	if got := d.groups.byID[1].saved.head.Op; got != 2 {
		t.Errorf("the checkpoint covers op %d, its segments were synced at op 2", got)
	}
	again, _ := reopened(t, disk.PowerLoss(nil), spec(1))
	wantMessages(t, again, 1, 2)
}

// A checkpoint in which a step fails counts for nothing and does no harm, and the next one
// succeeds.
//
// It fails without any of these:
//
//   - the segments are synced before the table is written
//   - the log names a table only when that is durable
//   - partition.Open is told from which op on the log is applied again
func TestCheckpointThatFails(t *testing.T) {
	for name, fault := range map[string]memdisk.Fault{
		"segment not made":    {Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Match: func(n string) bool { return strings.HasPrefix(n, layout.Groups) }},
		"segment not written": {Class: memdisk.NoSpace, Ops: memdisk.OpWrite, Match: func(n string) bool { return strings.HasSuffix(n, ".log") }},
		"table not written":   {Class: memdisk.NoSpace, Ops: memdisk.OpWrite, Match: func(n string) bool { return strings.Contains(n, ".ckpt") }},
		"table not synced":    {Class: memdisk.SyncFailure, Match: func(n string) bool { return strings.Contains(n, ".ckpt") }},
		"table not renamed":   {Class: memdisk.Fail, Ops: memdisk.OpRename, Match: func(n string) bool { return strings.Contains(n, ".ckpt") }},
	} {
		t.Run(name, func(t *testing.T) {
			disk := memdisk.New(memdisk.Options{})
			d, exec := newData(t, disk, nil)
			d.Create(spec(1))
			stored(t, d, exec, 1, 100)
			disk.Inject(fault)
			if err := checkpointed(t, d, exec); err == nil || disk.Fired() != 1 {
				t.Fatalf("checkpoint ended with %v, %d faults", err, disk.Fired())
			}
			if d.groups.byID[1].saved.head.Op != 0 || d.log.First(1) != 1 {
				t.Errorf("the checkpoint that failed covers op %d, the log begins at op %d", d.groups.byID[1].saved.head.Op, d.log.First(1))
			}
			again, _ := reopened(t, disk.Clone().PowerLoss(nil), spec(1))
			wantMessages(t, again, 1, 1)
			for range segmentRetryTicks {
				d.Tick()
			}
			if err := checkpointed(t, d, exec); err != nil {
				t.Fatalf("the next checkpoint: %v", err)
			}
			again, _ = reopened(t, disk.PowerLoss(nil), spec(1))
			wantMessages(t, again, 1, 1)
		})
	}
}

// The files of a purged group are what makes room for the segments of another one.
func TestGroupWithoutSpaceHoldsUpNoRemovalOfAnother(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, nil)
	for _, id := range []vsr.GroupID{1, 2} {
		d.Create(spec(id))
		stored(t, d, exec, id, 70<<10)
	}
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	full := d.groups.byID[1].machine.Store().Config().Dir + "/"
	disk.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpWrite, Times: memdisk.Forever, Match: func(n string) bool { return strings.HasPrefix(n, full) }})
	stored(t, d, exec, 1, 100)
	d.Purge(2, 1, func() {})
	drive(d, exec)
	before, logged := bytesInSegments(disk), d.ckpt.bytes
	if err := checkpointed(t, d, exec); err == nil || d.ckpt.bytes != logged {
		t.Errorf("the checkpoint ends with %v, and counts %d of %d bytes in the log", err, d.ckpt.bytes, logged)
	}
	if after := bytesInSegments(disk); after > before-70<<10 {
		t.Errorf("the segments have %d of %d bytes after the purge", after, before)
	}
	number := d.ckpt.number
	if err := checkpointed(t, d, exec); err == nil || d.ckpt.number != number {
		t.Errorf("the retry ends with %v, and has written table %d after %d", err, d.ckpt.number, number)
	}
	disk.ClearFaults()
	again, _ := reopened(t, disk.PowerLoss(nil), spec(1), spec(2))
	wantMessages(t, again, 1, 2)
	wantMessages(t, again, 2, 0)
}

// A group without new operations stays in the next table: the log has nothing of it any more.
func TestIdleGroupsStayInTheTable(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, nil)
	d.Create(spec(1))
	d.Create(spec(2))
	stored(t, d, exec, 1, 70<<10) // a file of the log for itself
	for range 3 {
		stored(t, d, exec, 2, 40<<10)
		if err := checkpointed(t, d, exec); err != nil {
			t.Fatal(err)
		}
	}
	again, _ := reopened(t, disk.PowerLoss(nil), spec(1), spec(2))
	wantMessages(t, again, 1, 1)
	wantMessages(t, again, 2, 3)
}

// The order of a checkpoint, as the disk sees it: the segments are synced, then the table,
// then the record of the log that names the table. Only then files go that are not needed any
// more: of the log, older tables, and segments from before a purge.
func TestOrderOfADataCheckpoint(t *testing.T) {
	disk := memdisk.New(memdisk.Options{Trace: true})
	d, exec := newData(t, disk, nil)
	d.Create(spec(1))
	for range 3 {
		stored(t, d, exec, 1, 70<<10)
		if err := checkpointed(t, d, exec); err != nil {
			t.Fatal(err)
		}
	}
	d.Purge(1, 1, func() {})
	drive(d, exec)
	stored(t, d, exec, 1, 70<<10)
	before := len(disk.Trace())
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	wantOrder(t, disk.Trace()[before:], []event{
		{"segment synced", memdisk.OpSync, "groups/", ".log"},
		{"table synced", memdisk.OpSync, "shards/0/checkpoint/", ".ckpt.tmp"},
		{"table renamed", memdisk.OpRename, "shards/0/checkpoint/", ".ckpt.tmp"},
		{"directory of the table synced", memdisk.OpSyncDir, "shards/0/checkpoint", ""},
		{"record that names it synced", memdisk.OpSync, "shards/0/wal/", ".wal"},
	}, []event{
		{"file of the log freed", memdisk.OpRename | memdisk.OpRemove, "shards/0/wal/", ".wal"},
		{"older table removed", memdisk.OpRemove, "shards/0/checkpoint/", ".ckpt"},
		{"file of the old life removed", memdisk.OpRemove, "groups/", ".log"},
	})
}

// event is a kind of disk call.
type event struct {
	what           string
	op             memdisk.Op
	prefix, suffix string
}

func (e event) in(calls []memdisk.Call) int {
	return slices.IndexFunc(calls, func(c memdisk.Call) bool {
		return c.Op&e.op != 0 && strings.HasPrefix(c.Name, e.prefix) && strings.HasSuffix(c.Name, e.suffix)
	})
}

// wantOrder checks that the first ones come in order, each behind the one before,
// and that none of the last ones comes before all of them.
func wantOrder(t *testing.T, calls []memdisk.Call, inOrder, last []event) {
	t.Helper()
	at := 0
	for _, e := range inOrder {
		i := e.in(calls[at:])
		if i < 0 {
			t.Fatalf("%s: not seen behind call %d of %v", e.what, at, calls)
		}
		at += i + 1
	}
	for _, e := range last {
		if i := e.in(calls); i < at {
			t.Errorf("%s at call %d; all that must come before is done at call %d of %v", e.what, i, at, calls)
		}
	}
}

// After a failed sync of a segment nobody knows what is on the device: the checkpoint fails,
// and the node stops.
func TestFailedSyncOfASegmentIsFatal(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	var failure error
	d, exec := newData(t, disk, func(c *Config) { c.Fail = func(err error) { failure = err } })
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	disk.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true, Match: func(n string) bool { return strings.HasSuffix(n, ".log") }})
	if err := checkpointed(t, d, exec); !errors.Is(err, segment.ErrSync) || !errors.Is(failure, segment.ErrSync) {
		t.Errorf("checkpoint %v, failure %v; want both to say that a sync failed", err, failure)
	}
}

// A failed checkpoint is tried again, after ever longer pauses; in the end the node stops.
func TestCheckpointsThatKeepFailing(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	var failure error
	d, exec := newData(t, disk, func(c *Config) { c.WALLimit = 1; c.Fail = func(err error) { failure = err } })
	d.Create(spec(1))
	disk.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRename, Times: memdisk.Forever, Match: func(n string) bool { return strings.Contains(n, ".ckpt") }})
	stored(t, d, exec, 1, 10)
	ticks := 0
	for ; failure == nil && ticks < 100_000; ticks++ {
		d.Tick()
		drive(d, exec)
	}
	if !errors.Is(failure, shard.ErrCheckpointsFailing) || d.ckpt.backoff.Failures() != sched.BackoffFailuresMax || ticks < 50*sched.BackoffFailuresMax {
		t.Errorf("%v after %d failures and %d ticks", failure, d.ckpt.backoff.Failures(), ticks)
	}
}

// A disk that stays full does not stop the node: what is there can be read, and checkpoints
// go on when there is room.
func TestFullDiskIsWaitedOut(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, func(c *Config) { c.WALLimit = 1 })
	d.Create(spec(1))
	disk.Inject(memdisk.Fault{
		Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Times: memdisk.Forever, Match: func(n string) bool { return strings.Contains(n, ".ckpt") },
	})
	d.store(1, 10)
	for d.ckpt.backoff.Failures() <= sched.BackoffFailuresMax { // a failure of the test ends it
		d.Tick()
		drive(d, exec)
	}
	disk.ClearFaults()
	for range sched.BackoffTicksMax {
		d.Tick()
		drive(d, exec)
	}
	if d.ckpt.number == 0 || d.ckpt.backoff.Failures() != 0 {
		t.Errorf("checkpoint %d after %d failures with room again", d.ckpt.number, d.ckpt.backoff.Failures())
	}
}

// The next checkpoint frees what removed groups have left in the log, also if no other group
// has anything new.
func TestLogOfRemovedGroupsIsFreed(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.WALLimit = 300 << 10 })
	d.Create(spec(1))
	for range 7 {
		d.store(1, 40<<10)
		drive(d, exec)
	}
	if files := d.log.Stats().Files; files < 7 {
		t.Fatalf("%d files of the log: too few to show anything", files)
	}
	d.Remove(1, false)
	drive(d, exec)
	done := errors.New("not called")
	d.Checkpoint(func(err error) { done = err })
	drive(d, exec)
	if files := d.log.Stats().Files; files > 1 || done != nil || d.ckpt.bytes != 0 {
		t.Errorf("%d files and %d bytes of log after a checkpoint (%v), want one and none", files, d.ckpt.bytes, done)
	}
}

// Groups that are written to in turn do not keep an unbounded number of files open.
func TestUnsyncedGroupsAreBounded(t *testing.T) {
	const most = 10
	disk := memdisk.New(memdisk.Options{})
	files := segment.NewFileCache(disk, 1)
	d, exec := newData(t, disk, func(c *Config) { c.Files, c.UnsyncedMax = files, most })
	for id := vsr.GroupID(1); id <= 100; id++ {
		s := spec(id)
		s.MessagesToSave = 1
		d.Create(s)
		d.store(id, 10)
		drive(d, exec)
		if id%7 == 0 {
			d.Remove(id, false)
			drive(d, exec)
		}
		if inUse, _ := files.Open(); inUse > 2*(most+1) {
			t.Fatalf("%d segment files in use after %d groups, the bound is %d groups", inUse, id, most)
		}
	}
	if int(d.Usage().Unsynced) > most || d.ckpt.number == 0 {
		t.Errorf("%d groups unsynced after checkpoint %d", int(d.Usage().Unsynced), d.ckpt.number)
	}
}

func TestOpenFilesAreBoundedWhileACheckpointLags(t *testing.T) {
	const groups, most = 100, 5
	disk := memdisk.New(memdisk.Options{})
	files := segment.NewFileCache(disk, 1)
	exec := &holding{holds: func(q sched.Queue) bool { return q == sched.QueueCheckpoint }}
	d, _ := newData(t, disk, func(c *Config) { c.Files, c.UnsyncedMax, c.Executor = files, most, exec })
	for id := vsr.GroupID(1); id <= groups; id++ {
		s := spec(id)
		s.MessagesToSave = 1
		d.Create(s)
		stored(t, d, &exec.now, id, 10)
		if inUse, _ := files.Open(); inUse > 2*unsyncedFactor*most || d.PartitionStats(id).Snapshot().Unwritten > 0 {
			t.Fatalf("after %d groups, %d files are in use, or the batch is not written", id, inUse)
		}
	}
	if !d.ckpt.running {
		t.Error("the checkpoint does not lag")
	}
}

// While checkpoints fail the log grows to a bound, and no further.
func TestLogIsBoundedWhileCheckpointsFail(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	const limit = 200 << 10
	d, exec := newData(t, disk, func(c *Config) { c.WALLimit = limit })
	d.Create(spec(1))
	disk.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpCreate, Match: func(name string) bool { return strings.Contains(name, "checkpoint") }, Times: memdisk.Forever})
	stored := 0
	for range 40 {
		response := d.store(1, 50<<10)
		drive(d, exec)
		if *response == galgo.CodeOK {
			stored++
		} else if *response != galgo.CodeTransientNotAccepted {
			t.Fatalf("answer %v, want it taken or refused for now", *response)
		}
	}
	if most := logLimitFactor*limit/(50<<10) + 2; stored > most || stored < most/2 {
		t.Errorf("%d sends taken without a checkpoint, want at most %d", stored, most)
	}
	disk.ClearFaults()
	for range 200 {
		d.Tick()
		drive(d, exec)
	}
	response := d.store(1, 50<<10)
	drive(d, exec)
	if *response != galgo.CodeOK {
		t.Errorf("answer %v once checkpoints work again", *response)
	}
}

func TestSavedCheckpointKeepsNoProducers(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	const producers = 20
	for i := range byte(producers) {
		d.Send(partition.SendRequest{Group: 1, Batch: record(10), Client: galgo.ClientID{1, i}, Request: 1, Idempotent: true}, func(partition.SendReply) {})
		drive(d, exec)
	}
	err := checkpointed(t, d, exec)
	if err != nil {
		t.Fatal(err)
	}
	g := d.groups.byID[1]
	outline, err := partition.SkimCheckpoint(g.saved.outline)
	if err != nil || outline.Next != producers || len(outline.Segments) != 1 || len(g.saved.outline) > len(g.synced.blob)/2 {
		t.Errorf("%d bytes stay of a checkpoint with %d, and have %+v, %v; want little more than its manifest", len(g.saved.outline), len(g.synced.blob), outline, err)
	}
}
