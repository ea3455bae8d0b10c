package replica

import (
	"cmp"
	"errors"
	"slices"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// batchBytesMax limits the body bytes of one log write. A single larger body is written alone. One
// large write is faster than several concurrent writes of 1 MiB.
const batchBytesMax = 16 << 20

// RetryTicksMax is the longest wait between attempts to write to a full disk.
const RetryTicksMax = 100

// failuresMax is the number of consecutive failures to create the next WAL file after which the
// node stops. That many attempts take about a minute. A full disk never stops the node.
const failuresMax = 60

// syncApartFrom is the smallest write, in bytes of op bodies, that is synced by a separate job, so
// that the next write overlaps the sync. For smaller writes, the switch to another goroutine costs
// more than the overlap saves.
const syncApartFrom = 256 << 10

// LogWriter implements group commit for the groups of a shard. Records that arrive during a write
// go into the next write, which has one sync for all of them. There is no timer: batches grow with
// the latency of the disk. The records of one group complete in log order.
type LogWriter struct {
	log  *wal.Log
	exec sched.Executor
	fail func(error) // stops the node, because the WAL is unusable
	note func(msg string, args ...any)

	background *sched.Budget

	waiting          []appendJob
	urgentJobs       []appendJob  // written before the jobs in waiting
	busy             bool         // a write is running
	records          []wal.Record // of that write; the array is reused
	busyTicks        int          // age of that write
	pending          []pendingJob // written but not yet completed, in log order
	syncing          bool         // a background sync is running
	syncTicks        int          // age of that sync
	apart            int          // overrides syncApartFrom unless 0
	fileSize         int64        // size of a WAL file in bytes
	sinceSpare       int64        // body bytes, including direct writes, since the last check for a spare file
	writesSinceSpare int64        // writes since that check
	makingSpare      bool
	lacksSpare       bool      // see LacksSpare
	unsynced         bool      // a write is not covered by any sync
	unsyncedTicks    int       // age of that write
	unsyncedBytes    int64     // body bytes that were written without a request for a sync
	asyncSyncTicks   int       // while positive, all syncs run in the background, so that they do not delay memory-durability topics
	unmarked         bool      // no sync marker or later record follows the last write
	idleTicks        int       // ticks since the last write
	failures         int       // consecutive failed writes
	diskFull         bool      // see DiskFull
	unfinished       batchSize // the batch of a write that failed with wal.ErrUnfinished, or zero
	pause            int       // ticks until the next attempt
}

// LogWriterConfig configures a LogWriter.
type LogWriterConfig struct {
	Executor sched.Executor
	FileSize int64 // of the WAL's files, in bytes
	// SyncApart is the size of a write, in bytes, from which its sync overlaps the next write. 0 means 256 KiB.
	SyncApart  int
	Background *sched.Budget // learns of slow writes; it may be nil
	Note       func(msg string, args ...any)
	Fail       func(error)
}

// NewLogWriter returns the writer of a WAL.
func NewLogWriter(log *wal.Log, cfg LogWriterConfig) *LogWriter {
	return &LogWriter{log: log, exec: cfg.Executor, fileSize: cfg.FileSize, apart: cfg.SyncApart, note: cfg.Note, fail: cfg.Fail, background: cfg.Background}
}

// batchSize says how many jobs from the front of urgentJobs and of waiting belong to a write.
type batchSize struct{ urgent, n int }

type appendJob struct {
	rec  wal.Record
	sync bool
	done func()
}

// onlySyncs reports whether the job comes from WhenSynced and has no record.
func (j appendJob) onlySyncs() bool { return j.rec.Kind == 0 }

type pendingJob struct {
	group   vsr.GroupID
	sync    bool // the job still needs a sync
	covered bool // the running sync covers it
	done    func()
}

// AppendPrepare queues a prepare; see Append.
func (w *LogWriter) AppendPrepare(p *vsr.Prepare, sync bool, done func()) {
	w.Append(PrepareRecord(p), sync, done)
}

// PrepareRecord returns the WAL record of a prepare. It shares the prepare's memory.
func PrepareRecord(p *vsr.Prepare) wal.Record {
	return wal.Record{Kind: wal.KindPrepare, Group: p.Group, Header: &p.Header, Body: p.Body}
}

// Append queues a record for the next Flush. done, if not nil, runs on the event loop once the
// record is written or, with sync, durable.
func (w *LogWriter) Append(rec wal.Record, sync bool, done func()) {
	w.waiting = append(w.waiting, appendJob{rec: rec, sync: sync, done: done})
}

// AppendUrgent queues a synced record ahead of all waiting records. It is meant for records that
// free disk space and do not depend on the order of the groups' records.
func (w *LogWriter) AppendUrgent(rec wal.Record, done func()) {
	w.urgentJobs = append(w.urgentJobs, appendJob{rec: rec, sync: true, done: done})
}

// WhenSynced calls done once everything written so far is durable. It overtakes waiting records: it
// needs no disk space, and the work that frees disk space may depend on it.
func (w *LogWriter) WhenSynced(done func()) { w.AppendUrgent(wal.Record{}, done) }

// Full reports whether writes to the WAL are failing, usually because the disk is full. The shard
// should propose no ops meanwhile.
func (w *LogWriter) Full() bool { return w.failures > 0 }

// DiskFull reports whether the last write failed for lack of disk space.
func (w *LogWriter) DiskFull() bool { return w.diskFull }

// LacksSpare reports whether there was no disk space for a spare WAL file. A checkpoint would free some.
func (w *LogWriter) LacksSpare() bool { return w.lacksSpare }

// SyncOverdue reports whether the running sync has taken longer than SyncAfterTicks.
// Memory-durability topics must then stop acknowledging writes.
func (w *LogWriter) SyncOverdue() bool { return w.syncing && w.syncTicks > SyncAfterTicks }

// Busy reports whether a write is running, so that a new record would have to wait.
func (w *LogWriter) Busy() bool { return w.busy }

// isIdle reports whether no job is queued or running.
func (w *LogWriter) isIdle() bool {
	return !w.busy && !w.syncing && len(w.pending) == 0 && len(w.waiting) == 0 && len(w.urgentJobs) == 0
}

// Flush starts a write if records are queued and no write is running. The shard calls it at the end
// of each turn.
func (w *LogWriter) Flush() {
	if w.busy || w.pause > 0 || len(w.waiting) == 0 && len(w.urgentJobs) == 0 {
		return
	}
	if u := w.unfinished; u != (batchSize{}) {
		w.busy, w.idleTicks = true, 0
		w.exec.Go(sched.QueueLog, func() error { return w.log.Write(nil, false) }, func(err error) { w.writeDone(u.urgent, u.n, false, err) })
		return
	}
	urgent := len(w.urgentJobs)
	n, bytes, sync := w.batch()
	recs := w.records[:0]
	for _, job := range w.urgentJobs {
		if !job.onlySyncs() {
			recs = append(recs, job.rec)
		}
	}
	for i := range n {
		recs = append(recs, w.waiting[i].rec)
		if !w.waiting[i].sync {
			w.asyncSyncTicks = SyncAfterTicks
			w.unsyncedBytes += int64(len(w.waiting[i].rec.Body))
		}
	}
	w.records, w.busy, w.idleTicks = recs, true, 0
	mayWait := sync && w.asyncSyncTicks == 0
	inline := mayWait && bytes < cmp.Or(w.apart, syncApartFrom) && !w.syncing // otherwise a background sync follows
	write := func() error {
		if mayWait && !inline {
			return w.log.WriteBeforeSync(recs)
		}
		return w.log.Write(recs, inline)
	}
	w.exec.Go(sched.QueueLog, write, func(err error) { w.writeDone(urgent, n, inline, err) })
}

// batch chooses the waiting records that follow the urgent ones in the next write. It returns their
// number, their body bytes, and whether the write needs a sync. On a full disk the urgent records
// are written alone, because the others may need a new file.
func (w *LogWriter) batch() (n, bytes int, sync bool) {
	sync = len(w.urgentJobs) > 0
	if sync && w.Full() {
		return 0, 0, true
	}
	for n < len(w.waiting) && (n == 0 || bytes+len(w.waiting[n].rec.Body) <= batchBytesMax) {
		bytes += len(w.waiting[n].rec.Body)
		sync = sync || w.waiting[n].sync
		n++
	}
	return n, bytes, sync
}

// writeDone handles the result of a write of urgent plus n records. It retries only if the next
// file could not be created or the disk was full. Any other failure stops the node, because no
// later sync could prove that the failed write is on disk.
func (w *LogWriter) writeDone(urgent, n int, synced bool, err error) {
	w.busy, w.busyTicks = false, 0
	switch {
	case err == nil:
		if n > 0 || len(w.waiting) == 0 {
			w.failures, w.diskFull = 0, false
		}
		clear(w.records) // An unfinished write has kept them until now.
		w.unfinished = batchSize{}
		w.unmarked, w.unsynced = true, !synced
		w.makeSpare(n)
	case errors.Is(err, wal.ErrPoisoned):
		w.fail(err)
		return
	default:
		if errors.Is(err, wal.ErrUnfinished) {
			w.unfinished = batchSize{urgent, n}
		}
		w.retryWrite(err)
		return
	}
	w.urgentJobs = w.moveToPending(w.urgentJobs, urgent)
	w.waiting = w.moveToPending(w.waiting, n)
	if synced {
		for i := range w.pending {
			w.pending[i].sync = false
		}
	}
	w.completeOrSync()
}

// moveToPending moves the first n jobs, which have been written, to pending.
func (w *LogWriter) moveToPending(jobs []appendJob, n int) (rest []appendJob) {
	for _, job := range jobs[:n] {
		w.pending = append(w.pending, pendingJob{group: job.rec.Group, sync: job.sync, done: job.done})
	}
	kept := copy(jobs, jobs[n:])
	clear(jobs[kept:])
	return jobs[:kept]
}

// complete calls done for each pending job that needs no sync and is not behind a job of its own
// group that does.
func (w *LogWriter) complete() {
	done := make([]func(), 0, len(w.pending))
	var held map[vsr.GroupID]bool // the groups of kept[:seen]
	kept, seen := w.pending[:0], 0
	for _, job := range w.pending {
		for ; !job.sync && seen < len(kept); seen++ {
			if held == nil {
				held = map[vsr.GroupID]bool{}
			}
			held[kept[seen].group] = true
		}
		if job.sync || held[job.group] {
			kept = append(kept, job)
		} else if job.done != nil {
			done = append(done, job.done)
		}
	}
	clear(w.pending[len(kept):])
	w.pending = kept
	for _, d := range done {
		d()
	}
}

// syncsPerFile is the minimum number of syncs while a WAL file fills up. Writes block during the
// last sync of a file, so that sync should have little left to do.
const syncsPerFile = 16

// completeOrSync completes the jobs that are ready, and starts a sync if the others need one.
func (w *LogWriter) completeOrSync() {
	w.complete()
	if !w.syncing && (len(w.pending) > 0 || w.unsyncedBytes > w.fileSize/syncsPerFile) {
		w.sync()
	}
}

// sync starts a background sync. It covers only the writes that have finished by now.
func (w *LogWriter) sync() {
	for i := range w.pending {
		w.pending[i].covered = true
	}
	w.syncing, w.unsynced, w.unsyncedTicks, w.unsyncedBytes = true, false, 0, 0
	w.syncTicks = 0
	w.exec.Go(sched.QueueSync, w.log.Sync, func(err error) {
		if err != nil {
			w.fail(err)
			return
		}
		w.syncing = false
		for i := range w.pending {
			w.pending[i].sync = w.pending[i].sync && !w.pending[i].covered
		}
		w.completeOrSync()
	})
}

// retryWrite schedules another attempt at a failed write, with exponential backoff.
func (w *LogWriter) retryWrite(err error) {
	w.diskFull = wal.Full(err)
	w.failures++
	if w.failures > failuresMax && !w.diskFull {
		w.fail(err)
		return
	}
	if w.failures == 1 {
		w.note("cannot write the write-ahead log or create its next file; writes are refused until a retry succeeds", "full", w.diskFull, "err", err)
	}
	w.pause = min(1<<min(w.failures, 7), RetryTicksMax)
	w.syncAhead()
}

// syncAhead lets the callers of WhenSynced overtake a write that waits for disk space. It moves
// their callbacks to pending, and removes their jobs with two exceptions. Jobs that the unfinished
// write counts must keep their positions. The first job also stays, because only another write
// attempt can find out that the disk has space again.
func (w *LogWriter) syncAhead() {
	for i := range w.urgentJobs {
		if job := &w.urgentJobs[i]; job.onlySyncs() && job.done != nil {
			w.pending = append(w.pending, pendingJob{sync: true, done: job.done})
			job.done = nil
		}
	}
	if stay := max(w.unfinished.urgent, 1); stay < len(w.urgentJobs) {
		rest := slices.DeleteFunc(w.urgentJobs[stay:], appendJob.onlySyncs)
		w.urgentJobs = w.urgentJobs[:stay+len(rest)]
	}
	w.completeOrSync()
}

// makeSpare prepares the next WAL file in the background after a write of n records. Once
// checkpoints have freed files, it finds one to reuse.
//
// If the writes are large, the file is reserved but not filled with zeros: they would fill the
// current file before the zeros were written, and they gain nothing from them. Direct writes count
// towards the threshold too, because they fill the disk, and a node needs the spare file to start
// on a full disk.
func (w *LogWriter) makeSpare(n int) {
	for i := range n {
		r := &w.waiting[i].rec
		w.sinceSpare += int64(len(r.Body))
		if r.Kind == wal.KindDirect {
			w.sinceSpare += int64(r.Header.Size)
		}
	}
	w.writesSinceSpare++
	if w.makingSpare || w.sinceSpare < w.fileSize/4 {
		return
	}
	ensure := w.log.EnsureSpare
	if w.sinceSpare >= syncApartFrom*w.writesSinceSpare {
		ensure = w.log.ReserveSpare
	}
	w.makingSpare, w.sinceSpare, w.writesSinceSpare = true, 0, 0
	w.exec.Go(sched.QueueCheckpoint, func() error { return ensure(1) }, func(err error) {
		w.makingSpare = false
		w.lacksSpare = wal.Full(err)
		w.CheckPoisoned(err)
	})
}

// SyncAfterTicks is the longest time for which a write of a memory-durability topic stays unsynced.
const SyncAfterTicks = 100

// markAfterTicks is the idle time after which the WAL gets a sync marker. Until a marker or a later
// record follows the last write, recovery cannot distinguish corruption of that write from a torn
// tail.
const markAfterTicks = 2

// Tick advances the writer's timers by one tick.
func (w *LogWriter) Tick() {
	if w.pause > 0 {
		w.pause--
	}
	if w.syncing {
		w.syncTicks++
	}
	if w.busy {
		w.busyTicks++
	}
	if w.busyTicks >= sched.SlowWriteTicks || w.syncing && w.syncTicks >= sched.SlowWriteTicks {
		w.background.NoteSlowWrite()
	}
	if w.asyncSyncTicks > 0 {
		w.asyncSyncTicks--
	}
	if w.unsynced {
		w.unsyncedTicks++
		if w.unsyncedTicks >= SyncAfterTicks && !w.syncing {
			w.sync()
		}
	}
	if !w.unmarked || !w.isIdle() {
		return
	}
	w.idleTicks++
	if w.idleTicks >= markAfterTicks {
		w.writeSyncMarker()
	}
}

// Ticking reports whether the writer needs ticks.
func (w *LogWriter) Ticking() bool {
	return w.busy || w.pause > 0 || w.asyncSyncTicks > 0 || w.syncing || w.unsynced || w.unmarked && w.isIdle()
}

// writeSyncMarker syncs the last write if necessary, and otherwise appends a sync marker. Both
// syncs run in the background, so that new writes do not wait for them.
func (w *LogWriter) writeSyncMarker() {
	if w.unsynced {
		w.sync()
		return
	}
	w.busy, w.unmarked, w.idleTicks = true, false, 0
	w.exec.Go(sched.QueueLog, w.log.WriteSyncMarker, func(err error) {
		w.busy, w.busyTicks = false, 0
		w.CheckPoisoned(err)
		if err == nil {
			w.sync()
		} else if wal.Full(err) {
			w.unmarked, w.idleTicks = true, -RetryTicksMax
		}
	})
}

// CheckPoisoned stops the node if background work on the WAL failed with wal.ErrPoisoned. Other
// failures of such work are harmless, and the next write meets them again if they last.
func (w *LogWriter) CheckPoisoned(err error) {
	if errors.Is(err, wal.ErrPoisoned) {
		w.fail(err)
	}
}

// Reclaim frees the WAL files that checkpoints have made obsolete. If a sync fails on the way, it
// stops the node immediately.
func (w *LogWriter) Reclaim(done func(error)) {
	end := func(err error) {
		w.CheckPoisoned(err)
		done(err)
	}
	w.exec.Go(sched.QueueLog, w.log.Retire, func(err error) {
		if err != nil {
			end(err)
			return
		}
		w.exec.Go(sched.QueueCheckpoint, w.log.Free, end) // takes three syncs per file, so it stays off the queue of the writes
	})
}
