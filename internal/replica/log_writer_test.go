package replica

import (
	"errors"
	"slices"
	"testing"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

func newLogWriter(t *testing.T, d disk.Disk) (*LogWriter, *manual) {
	t.Helper()
	if err := d.MkdirAll("wal"); err != nil {
		t.Fatal(err)
	}
	log, _, err := wal.Open(d, "wal", wal.Options{FileSize: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	exec := &manual{}
	return &LogWriter{log: log, exec: exec, fileSize: 64 << 10, fail: func(err error) { t.Fatalf("the feeder gave up: %v", err) }, note: func(string, ...any) {}}, exec
}

// Records that arrive during a write go into the next one, with one sync. The test also fails
// unless prepares are synced and complete in log order.
func TestWhatWaitsGoesTogether(t *testing.T) {
	f, exec := newLogWriter(t, memdisk.New(memdisk.Options{}))
	var done []int
	for i, p := range chain(5, 100) {
		f.AppendPrepare(p, true, func() { done = append(done, i) })
		if i == 0 {
			f.Flush() // the first goes alone; the others wait for its sync
		}
	}
	before := f.log.Stats()
	f.Flush()
	if len(exec.jobs) != 1 {
		t.Fatalf("%d writes under way, want one", len(exec.jobs))
	}
	exec.runAll()
	f.Flush()
	exec.runAll()
	if s := f.log.Stats(); s.Syncs-before.Syncs != 2 || !slices.Equal(done, []int{0, 1, 2, 3, 4}) {
		t.Errorf("%d syncs, completions %v; want 2, in order", s.Syncs-before.Syncs, done)
	}
}

// A record is complete only when its write has ended.
func TestCompletionComesAfterTheWrite(t *testing.T) {
	f, exec := newLogWriter(t, memdisk.New(memdisk.Options{}))
	done := false
	f.AppendPrepare(chain(1, 10)[0], true, func() { done = true })
	f.Flush()
	if done {
		t.Fatal("complete before the write ran")
	}
	exec.runAll()
	if !done {
		t.Fatal("not complete after the write")
	}
}

// One write of the log is bounded in bytes; a record above the bound goes alone.
func TestBatchIsBounded(t *testing.T) {
	f, _ := newLogWriter(t, memdisk.New(memdisk.Options{}))
	for _, p := range chain(5, batchBytesMax/2) {
		f.AppendPrepare(p, true, nil)
	}
	if n, _, sync := f.batch(); n != 2 || !sync {
		t.Errorf("a batch of %d records, sync %v; want 2, true", n, sync)
	}
	f.waiting = f.waiting[:0]
	f.AppendPrepare(chain(1, batchBytesMax+1)[0], false, nil)
	if n, _, sync := f.batch(); n != 1 || sync {
		t.Errorf("a record above the bound: batch of %d, sync %v; want it alone, without a sync", n, sync)
	}
}

// reservingDisk counts files that were made without zeros.
type reservingDisk struct {
	*memdisk.Disk
	reserved int
}

func (d *reservingDisk) CreateReserved(name string, size int64) (disk.File, error) {
	d.reserved++
	return d.Disk.Create(name, size)
}

// The next file gets zeros ahead of small writes, which they make faster. Large ones would have to wait for them.
func TestNextFileForLargeWritesHasNoZeros(t *testing.T) {
	for _, test := range []struct{ size, reserved int }{{20 << 10, 0}, {syncApartFrom, 1}} {
		d := &reservingDisk{Disk: memdisk.New(memdisk.Options{})}
		f, exec := newLogWriter(t, d)
		f.AppendPrepare(chain(1, test.size)[0], true, nil)
		f.Flush()
		exec.run(0)
		d.reserved = 0 // the write may have needed a file of its own
		exec.runAll()
		if s := f.log.Stats(); s.Spares != 1 || d.reserved != test.reserved {
			t.Errorf("after a write of %d bytes: %d spares, %d of them without zeros; expected 1 and %d", test.size, s.Spares, d.reserved, test.reserved)
		}
	}
}

// An urgent record, which frees disk space, is written before the waiting records.
func TestUrgentRecordGoesBeforeWhatWaits(t *testing.T) {
	f, exec := newLogWriter(t, memdisk.New(memdisk.Options{}))
	p := chain(3, 10)
	var done []int
	note := func(i int) func() { return func() { done = append(done, i) } }
	f.AppendPrepare(p[0], true, note(0))
	f.Flush()
	f.AppendPrepare(p[1], true, note(1))
	f.AppendUrgent(wal.Record{Kind: wal.KindState, Group: ^vsr.GroupID(0), State: []byte("pairing")}, note(10))
	f.AppendPrepare(p[2], true, note(2))
	f.AppendUrgent(wal.Record{Kind: wal.KindState, Group: ^vsr.GroupID(0), State: []byte("again")}, note(11))
	exec.runAll()
	f.Flush()
	exec.runAll()
	if op, _ := f.log.Last(1); op != 3 || !slices.Equal(done, []int{0, 10, 11, 1, 2}) {
		t.Errorf("the log ends at op %d, want 3; completions %v", op, done)
	}
}

// On a full disk an urgent record is written alone, because it fits where the others do not.
func TestUrgentRecordFitsOnAFullDisk(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	f, exec := newLogWriter(t, d)
	stored, paired := false, false
	f.AppendPrepare(chain(1, 70<<10)[0], true, func() { stored = true }) // needs a file of its own
	d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Times: memdisk.Forever})
	f.Flush()
	exec.runAll()
	f.AppendUrgent(wal.Record{Kind: wal.KindState, Group: ^vsr.GroupID(0), State: []byte("pairing")}, func() { paired = true })
	for range 2 {
		for f.pause > 0 {
			f.Tick()
		}
		f.Flush()
		exec.runAll()
	}
	if !paired || stored || !f.Full() {
		t.Fatalf("pairing written %v, the other %v, full %v; want only the first, and full", paired, stored, f.Full())
	}
	d.ClearFaults()
	for f.pause > 0 {
		f.Tick()
	}
	f.Flush()
	exec.runAll()
	if !stored || f.Full() {
		t.Errorf("stored %v, full %v with space again", stored, f.Full())
	}
}

// When WhenSynced calls back, records that were written without a sync are on stable storage.
// It fails if an urgent record is not synced.
func TestSyncedCoversWhatWasWritten(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	f, exec := newLogWriter(t, d)
	f.AppendPrepare(chain(1, 10)[0], false, nil)
	f.Flush()
	exec.runAll()
	done := false
	f.WhenSynced(func() { done = true })
	f.Flush()
	if done {
		t.Fatal("synced before the sync ran")
	}
	exec.runAll()
	_, recovered, err := wal.Open(d.PowerLoss(nil), "wal", wal.Options{FileSize: 64 << 10})
	if err != nil || !done || len(recovered.Groups) != 1 || recovered.Groups[0].Last != 1 {
		t.Errorf("done %v; after a loss of power the log has %+v, %v; want op 1", done, recovered, err)
	}
}

// While a large write is synced the next one is made. Each is complete when a sync has ended
// that began after it was written, and not before. It also fails if the log counts as idle
// during a sync.
func TestWritesGoOnDuringASync(t *testing.T) {
	for name, syncFirst := range map[string]bool{"the sync ends first": true, "the write ends first": false} {
		t.Run(name, func(t *testing.T) {
			d := memdisk.New(memdisk.Options{})
			f, exec := newLogWriter(t, d)
			f.apart = 1
			p := chain(3, 10)
			var done []int
			store := func(i int) {
				f.AppendPrepare(p[i], true, func() { done = append(done, i) })
				f.Flush()
			}
			expect := func(jobs int, complete ...int) {
				t.Helper()
				if len(exec.jobs) != jobs || !slices.Equal(done, complete) {
					t.Fatalf("%d jobs and %v complete, want %d and %v", len(exec.jobs), done, jobs, complete)
				}
				_, recovered, err := wal.Open(d.Clone().PowerLoss(nil), "wal", wal.Options{FileSize: 64 << 10})
				if err != nil || len(done) > 0 && (len(recovered.Groups) != 1 || int(recovered.Groups[0].Last) < len(done)) {
					t.Fatalf("%v complete, but after a loss of power the log has %+v, %v", done, recovered, err)
				}
			}
			store(0)
			exec.run(0)
			expect(1)
			if f.isIdle() {
				t.Error("idle while a sync is under way")
			}
			store(1)
			expect(2) // the sync of the first, the write of the second
			if syncFirst {
				exec.run(0)
				expect(1, 0)
				exec.run(0)
				expect(1, 0)
			} else {
				exec.run(1)
				expect(1)
				exec.run(0)
				expect(1, 0) // the second may not have been there when it began
			}
			store(2)
			exec.runAll()
			expect(0, 0, 1, 2)
			if !f.isIdle() {
				t.Error("something is still under way")
			}
		})
	}
}

// A small write that is made during a sync is not synced by itself: the next sync covers it.
func TestSmallWriteDuringASyncIsSyncedLater(t *testing.T) {
	f, exec := newLogWriter(t, memdisk.New(memdisk.Options{}))
	f.apart = 1000
	p := chain(2, 1000)
	p[1] = &vsr.Prepare{Header: vsr.Header{Group: 1, Op: 2, Parent: p[0].Identity, Timestamp: 2}, Body: []byte("small")}
	p[1].Finalize()
	done := 0
	f.AppendPrepare(p[0], true, func() { done++ })
	f.Flush()
	exec.run(0)
	f.AppendPrepare(p[1], true, func() { done++ })
	f.Flush()
	before := f.log.Stats().Syncs
	exec.run(1)
	if s := f.log.Stats().Syncs; s != before || done != 0 {
		t.Errorf("%d syncs by the small write, %d complete; want none", s-before, done)
	}
	exec.runAll()
	if done != 2 {
		t.Errorf("%d complete in the end, want 2", done)
	}
}

// A record that needs no sync does not complete before an earlier one that does: groups rely
// on the order of the log.
func TestCompletionsComeInTheOrderOfTheLog(t *testing.T) {
	f, exec := newLogWriter(t, memdisk.New(memdisk.Options{}))
	f.apart = 1
	p := chain(2, 10)
	var done []int
	f.AppendPrepare(p[0], true, func() { done = append(done, 0) })
	f.Flush()
	exec.run(0)
	f.AppendPrepare(p[1], false, func() { done = append(done, 1) })
	f.Flush()
	exec.run(1)
	if len(done) != 0 {
		t.Errorf("%v complete before the sync of the first", done)
	}
	exec.runAll()
	if !slices.Equal(done, []int{0, 1}) {
		t.Errorf("%v complete, want 0 and 1", done)
	}
}

// A failed background sync stops the node like any other.
func TestFailedSyncBesideTheWritesIsFatal(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	f, exec := newLogWriter(t, d)
	f.apart = 1
	var failure error
	f.fail = func(err error) { failure = err }
	done := false
	f.AppendPrepare(chain(1, 10)[0], true, func() { done = true })
	f.Flush()
	exec.run(0)
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true})
	exec.runAll()
	if done || !errors.Is(failure, wal.ErrPoisoned) {
		t.Errorf("done %v, failure %v; want a poisoned log and nothing done", done, failure)
	}
}

// A full disk is tried again, with growing pauses; nothing is complete meanwhile.
func TestFullDiskIsTriedAgain(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	f, exec := newLogWriter(t, d)
	done := false
	f.AppendPrepare(chain(1, 70<<10)[0], true, func() { done = true }) // needs a file of its own
	d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Times: 2})
	for range 2 {
		f.Flush()
		exec.runAll()
		if done || !f.Full() {
			t.Fatalf("done %v, full %v after a failed write", done, f.Full())
		}
		f.Flush()
		if len(exec.jobs) != 0 {
			t.Fatal("tried again without a pause")
		}
		for f.pause > 0 {
			f.Tick()
		}
	}
	f.Flush()
	exec.runAll()
	if !done || f.Full() {
		t.Errorf("done %v, full %v with space again", done, f.Full())
	}
}

// If the next file cannot be made for another reason than a full disk, the write is tried
// again for a while, and then the node stops.
func TestWantOfAFileIsTriedForAWhile(t *testing.T) {
	for _, times := range []int{1, failuresMax, failuresMax + 1} {
		d := memdisk.New(memdisk.Options{})
		f, exec := newLogWriter(t, d)
		var failure error
		f.fail = func(err error) { failure = err }
		done := false
		f.AppendPrepare(chain(1, 70<<10)[0], true, func() { done = true }) // needs a file of its own
		d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpCreate, Times: times})
		for !done && failure == nil {
			f.Flush()
			exec.runAll()
			f.Tick()
		}
		if done != (times <= failuresMax) {
			t.Errorf("%d failures: done %v, %v", times, done, failure)
		}
	}
}

// After a failed sync no later one proves anything: the node stops, and the write never
// counts as complete.
func TestFailedSyncIsFatal(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	f, exec := newLogWriter(t, d)
	var failure error
	f.fail = func(err error) { failure = err }
	done := false
	f.AppendPrepare(chain(1, 10)[0], true, func() { done = true })
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true})
	f.Flush()
	exec.runAll()
	if done || !errors.Is(failure, wal.ErrPoisoned) {
		t.Errorf("done %v, failure %v; want a poisoned log and nothing done", done, failure)
	}
}

// An idle log gets exactly one sync marker after its last write.
func TestIdleLogIsMarkedOnce(t *testing.T) {
	f, exec := newLogWriter(t, memdisk.New(memdisk.Options{}))
	f.AppendPrepare(chain(1, 10)[0], true, nil)
	f.Flush()
	exec.runAll()
	files := 0
	for range 20 {
		f.Tick()
		files += len(exec.jobs)
		exec.runAll()
	}
	if files != 1 || f.Ticking() {
		t.Errorf("%d marks in 20 idle ticks, still ticking %v; want one, and rest", files, f.Ticking())
	}
}

// Records without a requested sync are synced within a bounded time, even while more keep arriving.
func TestWhatNobodyWaitsForIsSyncedInTime(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	f, exec := newLogWriter(t, d)
	syncs, since := f.log.Stats().Syncs, 0
	for i, p := range chain(3*SyncAfterTicks, 10) {
		f.AppendPrepare(p, false, nil)
		f.Flush()
		exec.runAll()
		f.Tick()
		exec.runAll()
		since++
		if now := f.log.Stats().Syncs; now != syncs {
			syncs, since = now, 0
		}
		if since > SyncAfterTicks {
			t.Fatalf("after %d ticks with a write each the last %d were not synced", i+1, since)
		}
	}
	if !f.Ticking() {
		t.Error("time does not pass while something is not synced")
	}
}

// A batch is synced if any of its records requests a sync.
func TestSyncIfOneOfABatchAsks(t *testing.T) {
	f, _ := newLogWriter(t, memdisk.New(memdisk.Options{}))
	p := chain(2, 10)
	f.AppendPrepare(p[0], true, nil)
	f.AppendPrepare(p[1], false, nil)
	if n, _, sync := f.batch(); n != 2 || !sync {
		t.Errorf("a batch of %d records, sync %v; want 2, true: the first asks for it", n, sync)
	}
}

// A failed sync of a sync marker stops the node.
func TestFailedMarkIsFatal(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	f, exec := newLogWriter(t, d)
	var failure error
	f.fail = func(err error) { failure = err }
	f.AppendPrepare(chain(1, 10)[0], true, nil)
	f.Flush()
	exec.runAll()
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true})
	for range markAfterTicks {
		f.Tick()
	}
	exec.runAll()
	if !errors.Is(failure, wal.ErrPoisoned) {
		t.Errorf("failure %v, want that of a poisoned log", failure)
	}
}

// A failed sync while files of the log are freed stops the node at once.
func TestFailedSyncWhileTheLogIsFreedIsFatal(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	f, exec := newLogWriter(t, d)
	var failure error
	f.fail = func(err error) { failure = err }
	for _, p := range chain(4, 40<<10) { // more than a file of the log
		f.AppendPrepare(p, true, nil)
	}
	f.Flush()
	exec.runAll()
	f.log.Release(1, 4)
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true})
	f.Reclaim(func(error) {})
	exec.runAll()
	if !errors.Is(failure, wal.ErrPoisoned) {
		t.Errorf("failure %v, want that of a poisoned log", failure)
	}
}

// heldSyncs returns a writer whose background syncs wait for the test. The function write runs all
// other jobs, and fails if one of them syncs the log.
func heldSyncs(t *testing.T) (w *LogWriter, syncs *manual, write func()) {
	w, _ = newLogWriter(t, memdisk.New(memdisk.Options{}))
	exec := &holding{holds: func(l sched.Queue) bool { return l == sched.QueueSync }}
	w.exec = exec
	return w, &exec.held, func() {
		t.Helper()
		before := w.log.Stats().Syncs
		w.Flush()
		if exec.now.runAll(); w.log.Stats().Syncs != before {
			t.Fatal("a sync holds up the writes")
		}
	}
}

func stateOf(id vsr.GroupID) wal.Record {
	return wal.Record{Kind: wal.KindState, Group: id, State: []byte("state")}
}

// A record that needs no sync passes those of other groups that wait for one, but none of its own group.
func TestUnsyncedRecordPassesOtherGroups(t *testing.T) {
	w, syncs, write := heldSyncs(t)
	w.asyncSyncTicks = 1
	var done []int
	for i, id := range []vsr.GroupID{1, 2, 1, 2} {
		w.Append(stateOf(id), i == 0, func() { done = append(done, i) })
		write()
	}
	during := len(done)
	if syncs.runAll(); during != 2 || !slices.Equal(done, []int{1, 3, 0, 2}) {
		t.Errorf("completions %v, %d of them during the sync", done, during)
	}
}

// For a while after a record that needs no sync, even small writes are synced in the background.
func TestNoSyncHoldsUpWritesOfMemoryTopics(t *testing.T) {
	w, syncs, write := heldSyncs(t)
	w.Append(stateOf(1), false, nil)
	write()
	for range SyncAfterTicks {
		w.Append(stateOf(2), true, nil)
		write()
		syncs.runAll()
		w.Tick()
	}
	w.Append(stateOf(2), true, nil)
	exec := &manual{}
	w.exec = exec
	w.Flush()
	if exec.run(0); !w.isIdle() {
		t.Error("the haste is over, and a small write is not synced in the same job")
	}
}

// The last write and its sync marker are both synced in the background.
func TestMarkHoldsUpNoWrite(t *testing.T) {
	w, syncs, write := heldSyncs(t)
	before := w.log.Stats().Syncs
	w.Append(stateOf(1), false, nil)
	for range 3 * markAfterTicks {
		write()
		syncs.runAll()
		w.Tick()
	}
	if n := w.log.Stats().Syncs - before; n != 2 || w.unmarked {
		t.Errorf("%d syncs, want 2; unmarked %v", n, w.unmarked)
	}
}

// A file is synced while it fills, even without ticks or requested syncs.
func TestLogIsSyncedAsItsFileFills(t *testing.T) {
	w, syncs, write := heldSyncs(t)
	for i, p := range chain(4, int(w.fileSize/syncsPerFile/2+1)) {
		w.AppendPrepare(p, false, nil)
		if write(); len(syncs.jobs) != i%2 {
			t.Fatalf("%d syncs after write %d, want one after every second", len(syncs.jobs), i+1)
		}
		syncs.runAll()
	}
}

// A write that failed on a full disk is finished once, before later records, and completes only
// when it is synced. A sync marker that did not fit is written once there is space.
func TestUnfinishedWriteComesFirst(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	f, exec := newLogWriter(t, d)
	run := func() {
		for range 3 * RetryTicksMax {
			f.Flush()
			exec.runAll()
			f.Tick()
		}
	}
	full := memdisk.Fault{Class: memdisk.FullCopyOnWrite, Keep: 30, Times: memdisk.Forever}
	var done []vsr.Op
	d.Inject(full)
	f.apart = 1
	for _, p := range chain(2, 100) {
		f.AppendPrepare(p, true, func() {
			log, _, err := wal.Open(d.Clone().PowerLoss(nil), "wal", wal.Options{})
			if err != nil {
				t.Fatal(err)
			}
			durable, _ := log.Last(p.Group)
			if done = append(done, min(durable, p.Op)); len(done) == 2 {
				d.Inject(full)
			}
		})
		run()
		f.WhenSynced(nil)
	}
	if len(done) > 0 || !f.diskFull {
		t.Fatalf("on a full disk: complete %v, no room %v", done, f.diskFull)
	}
	d.ClearFaults()
	run()
	if !slices.Equal(done, []vsr.Op{1, 2}) || f.diskFull || f.log.Stats().Records != 2 {
		t.Fatalf("with room: complete and durable %v, no room %v, %d records", done, f.diskFull, f.log.Stats().Records)
	}
	d.ClearFaults()
	run()
	if n := f.log.Stats().Records; n != 3 || f.Ticking() {
		t.Errorf("%d records, ticking %v; want the mark too, and rest", n, f.Ticking())
	}
}

// While a write waits for disk space, WhenSynced calls back once, after a sync, and its jobs do not
// pile up. The write completes only when there is space.
func TestSyncPassesAnUnfinishedWrite(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	w, exec := newLogWriter(t, d)
	run := func(ticks int) {
		for range ticks {
			w.Flush()
			exec.runAll()
			w.Tick()
		}
	}
	p, synced, stored := chain(2, 100), 0, false
	w.AppendPrepare(p[0], false, nil)
	run(1)
	d.Inject(memdisk.Fault{Class: memdisk.FullCopyOnWrite, Times: memdisk.Forever})
	w.AppendPrepare(p[1], true, func() { stored = true })
	for range 3 {
		w.WhenSynced(func() { synced += int(min(w.log.Stats().Syncs, 1)) })
		run(2 * RetryTicksMax)
	}
	if synced != 3 || stored || len(w.urgentJobs) != 1 {
		t.Fatalf("on a full disk: %d calls after a sync, stored %v, %d jobs wait", synced, stored, len(w.urgentJobs))
	}
	d.ClearFaults()
	run(2 * RetryTicksMax)
	if synced != 3 || !stored || w.Full() {
		t.Errorf("with room: %d calls, stored %v, full %v", synced, stored, w.Full())
	}
}
