package replica

import (
	"cmp"
	"errors"
	"slices"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// batchBytesMax bounds one write of the log, in bytes of bodies. What is above it waits for
// the next write; a single larger body goes alone. One large write is faster than pieces
// of 1 MiB that are all under way at once.
const batchBytesMax = 16 << 20

// RetryTicksMax bounds the wait between attempts to write to a full disk.
const RetryTicksMax = 100

// failuresMax is how often in a row the next file of the log may fail to be made before the
// node stops: for about a minute. A full disk does not count, as it may stay full.
const failuresMax = 60

// syncApartFrom is the size of a write, in bytes of bodies, from which its sync is a job of
// its own, so that the next write is made meanwhile. For less, the change to another
// goroutine takes longer than the copying that it saves.
const syncApartFrom = 256 << 10

// LogWriter is group commit: everything that the groups of a shard want durable while one
// write is under way goes into the next, with one sync for all. There is no timer; batches
// grow with the time that the disk takes. The completions of a group come in the order of the log.
type LogWriter struct {
	log  *wal.Log
	exec sched.Executor
	fail func(error) // the log is beyond use: the node must stop
	note func(msg string, args ...any)

	waiting          []appendJob
	urgentJobs       []appendJob  // they go before all that wait
	busy             bool         // a write is under way
	pending          []pendingJob // written and not complete, in the order of the log
	syncing          bool         // a sync beside the writes is under way
	syncTicks        int          // for so many ticks
	apart            int          // replaces syncApartFrom if not 0
	fileSize         int64        // of the log's files, in bytes
	sinceSpare       int64        // bytes of bodies written or placed since a spare file was last looked for
	writesSinceSpare int64        // and in how many writes
	makingSpare      bool
	lacksSpare       bool      // there was no room for another file: a checkpoint would free some
	unsynced         bool      // something was written that no sync covers
	unsyncedTicks    int       // for how many ticks
	unsyncedBytes    int64     // and how many bytes of bodies
	asyncSyncTicks   int       // ticks for which no sync may hold up writes, as somebody writes who waits for none
	unmarked         bool      // something was written that no later record witnesses
	idleTicks        int       // ticks since the last write
	failures         int       // writes in a row that failed, and are tried again
	diskFull         bool      // the last of them failed for want of room
	unfinished       batchSize // of a write that the log has begun and kept; zero if there is none
	pause            int       // ticks until the next attempt
}

// LogWriterConfig configures a LogWriter.
type LogWriterConfig struct {
	Executor sched.Executor
	FileSize int64 // of the log's files, in bytes
	// SyncApart is the size of a write, in bytes, from which its sync overlaps the next write. 0 means 256 KiB.
	SyncApart int
	Note      func(msg string, args ...any)
	Fail      func(error)
}

// NewLogWriter returns the writer of a log.
func NewLogWriter(log *wal.Log, cfg LogWriterConfig) *LogWriter {
	return &LogWriter{log: log, exec: cfg.Executor, fileSize: cfg.FileSize, apart: cfg.SyncApart, note: cfg.Note, fail: cfg.Fail}
}

// batchSize says how many of the first urgent jobs, and of the first others, are in a write.
type batchSize struct{ urgent, n int }

type appendJob struct {
	rec  wal.Record
	sync bool
	done func()
}

// onlySyncs reports whether the job has no record: see WhenSynced.
func (j appendJob) onlySyncs() bool { return j.rec.Kind == 0 }

type pendingJob struct {
	group   vsr.GroupID
	sync    bool // it waits for one
	covered bool // by the sync that is under way
	done    func()
}

// AppendPrepare queues a prepare of a group; done runs on the loop when the log has written
// it, or, with sync, synced it.
func (w *LogWriter) AppendPrepare(p *vsr.Prepare, sync bool, done func()) {
	w.Append(PrepareRecord(p), sync, done)
}

func PrepareRecord(p *vsr.Prepare) wal.Record {
	return wal.Record{Kind: wal.KindPrepare, Group: p.Group, Header: &p.Header, Body: p.Body}
}

func (w *LogWriter) Append(rec wal.Record, sync bool, done func()) {
	w.waiting = append(w.waiting, appendJob{rec: rec, sync: sync, done: done})
}

// AppendUrgent queues a synced record before all that wait. It is for records that make room, and
// that do not depend on the order of the groups' records.
func (w *LogWriter) AppendUrgent(rec wal.Record, done func()) {
	w.urgentJobs = append(w.urgentJobs, appendJob{rec: rec, sync: true, done: done})
}

// WhenSynced calls done when all that is written by now is on stable storage. It is urgent,
// as it needs no room, and what makes room may wait for it.
func (w *LogWriter) WhenSynced(done func()) { w.AppendUrgent(wal.Record{}, done) }

// Full reports whether the log takes nothing, mostly on a full disk. No request
// should get an op then.
func (w *LogWriter) Full() bool { return w.failures > 0 }

// DiskFull reports whether the last write failed for lack of disk space.
func (w *LogWriter) DiskFull() bool { return w.diskFull }

// LacksSpare reports whether there was no disk space for a spare log file. A checkpoint would free some.
func (w *LogWriter) LacksSpare() bool { return w.lacksSpare }

// SyncOverdue reports whether a sync takes so long that memory topics must not be answered for more.
func (w *LogWriter) SyncOverdue() bool { return w.syncing && w.syncTicks > SyncAfterTicks }

// isIdle reports whether nothing waits for the disk and nothing is under way.
func (w *LogWriter) isIdle() bool {
	return !w.busy && !w.syncing && len(w.pending) == 0 && len(w.waiting) == 0 && len(w.urgentJobs) == 0
}

// Flush starts a write if something waits and none is under way.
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
	recs := make([]wal.Record, 0, urgent+n)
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
	w.busy, w.idleTicks = true, 0
	sync = sync && bytes < cmp.Or(w.apart, syncApartFrom) && !w.syncing && w.asyncSyncTicks == 0 // else the next sync beside the writes covers it
	w.exec.Go(sched.QueueLog, func() error { return w.log.Write(recs, sync) }, func(err error) { w.writeDone(urgent, n, sync, err) })
}

// batch says how many of the waiting records go into the next write behind the urgent ones,
// how many bytes of bodies they have, and whether one of them needs a sync. On a full disk
// the urgent ones go alone: the others may need a file that cannot be made.
func (w *LogWriter) batch() (n, bytes int, sync bool) {
	if sync = len(w.urgentJobs) > 0; sync && w.Full() {
		return 0, 0, true
	}
	for n < len(w.waiting) && (n == 0 || bytes+len(w.waiting[n].rec.Body) <= batchBytesMax) {
		bytes += len(w.waiting[n].rec.Body)
		sync = sync || w.waiting[n].sync
		n++
	}
	return n, bytes, sync
}

// writeDone takes the outcome of a write of so many urgent and n other records. The write is
// tried again only if the next file could not be made, or the disk had no room for it. Any other
// failure stops the node: no later sync could prove that what failed is on the disk.
func (w *LogWriter) writeDone(urgent, n int, synced bool, err error) {
	w.busy = false
	switch {
	case err == nil:
		if n > 0 || len(w.waiting) == 0 {
			w.failures, w.diskFull = 0, false
		}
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

// moveToPending moves the first n jobs, which are written, to those that wait for completion.
func (w *LogWriter) moveToPending(jobs []appendJob, n int) (rest []appendJob) {
	for _, job := range jobs[:n] {
		w.pending = append(w.pending, pendingJob{group: job.rec.Group, sync: job.sync, done: job.done})
	}
	kept := copy(jobs, jobs[n:])
	clear(jobs[kept:])
	return jobs[:kept]
}

// complete ends the pending jobs that wait neither for a sync, nor behind a job of their group
// that does.
func (w *LogWriter) complete() {
	done := make([]func(), 0, len(w.pending))
	var held map[vsr.GroupID]bool // groups of the first seen jobs that stay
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

// syncsPerFile is how often a file of the log is synced at least while it fills. Writes wait
// for its last sync, before the next file is begun: little should be left for that one.
const syncsPerFile = 16

// completeOrSync completes what can be, and starts a sync if the rest needs one.
func (w *LogWriter) completeOrSync() {
	w.complete()
	if !w.syncing && (len(w.pending) > 0 || w.unsyncedBytes > w.fileSize/syncsPerFile) {
		w.sync()
	}
}

// sync syncs all that is written by now, beside the writes. It does not cover what is written
// meanwhile.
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

// retryWrite has the same records tried again after a pause.
func (w *LogWriter) retryWrite(err error) {
	w.diskFull = wal.Full(err)
	if w.failures++; w.failures > failuresMax && !w.diskFull {
		w.fail(err)
		return
	}
	if w.failures == 1 {
		w.note("the log takes nothing until it can make its next file, or write to the present one", "full", w.diskFull, "err", err)
	}
	w.pause = min(1<<min(w.failures, 7), RetryTicksMax)
	w.syncAhead()
}

// syncAhead lets the callers of WhenSynced pass a write that waits for room. Their jobs stay, without
// a completion, where the unfinished write counts them. So does the first: only a further attempt
// finds out that the log is no longer full.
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

// makeSpare has the next file of the log made before it is needed, beside the writes. After
// the first checkpoints it finds one that can be written again. Large writes would fill the
// current file before the zeros of the next are written, and are not slowed by their lack.
// Placed batches count too: they fill the disk, and a start on a full one needs the spare.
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

// SyncAfterTicks bounds how long something stays written and not synced where nobody waits
// for the sync: in topics whose durability is memory.
const SyncAfterTicks = 100

// markAfterTicks is how long the log stays idle before it gets a mark, which witnesses the
// last write. Until then damage to that write looks like a torn tail.
const markAfterTicks = 2

// Tick passes one unit of time.
func (w *LogWriter) Tick() {
	if w.pause > 0 {
		w.pause--
	}
	if w.syncing {
		w.syncTicks++
	}
	if w.asyncSyncTicks > 0 {
		w.asyncSyncTicks--
	}
	if w.unsynced {
		if w.unsyncedTicks++; w.unsyncedTicks >= SyncAfterTicks && !w.syncing {
			w.sync()
		}
	}
	if !w.unmarked || !w.isIdle() {
		return
	}
	if w.idleTicks++; w.idleTicks >= markAfterTicks {
		w.writeSyncMarker()
	}
}

// Ticking reports whether the writer needs ticks.
func (w *LogWriter) Ticking() bool {
	return w.pause > 0 || w.asyncSyncTicks > 0 || w.syncing || w.unsynced || w.unmarked && w.isIdle()
}

// writeSyncMarker has the last write witnessed. Both syncs, that of the write and that of the mark, run
// beside the writes: who comes now need not wait for them.
func (w *LogWriter) writeSyncMarker() {
	if w.unsynced {
		w.sync()
		return
	}
	w.busy, w.unmarked, w.idleTicks = true, false, 0
	w.exec.Go(sched.QueueLog, w.log.WriteSyncMarker, func(err error) {
		w.busy = false
		if w.CheckPoisoned(err); err == nil {
			w.sync()
		} else if wal.Full(err) {
			w.unmarked, w.idleTicks = true, -RetryTicksMax
		}
	})
}

// CheckPoisoned takes the outcome of work beside the writes. Only a poisoned log stops the
// node; any other failure does no harm there, and comes up again with the next write.
func (w *LogWriter) CheckPoisoned(err error) {
	if errors.Is(err, wal.ErrPoisoned) {
		w.fail(err)
	}
}

// Reclaim frees the files of the log that checkpoints have made superfluous. A failed sync
// there stops the node at once, and not with the next write.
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
		w.exec.Go(sched.QueueCheckpoint, w.log.Free, end) // three syncs a file, for which no write should wait
	})
}
