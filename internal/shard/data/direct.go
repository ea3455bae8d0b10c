package data

import (
	"errors"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// directWritersMax limits the groups of a shard that make direct writes at the same time. Each
// needs its own sync and an open file. The batches of further groups go through the WAL and share
// its sync.
const directWritersMax = 32

// directSyncTicks is the time after which a direct write of a memory-durability topic is synced. It
// is shorter than the WAL's delay, because this sync has more to write.
const directSyncTicks = replica.SyncAfterTicks / 2

// directWrites coordinates the direct writes of all groups of a shard.
type directWrites struct {
	*env
	bodies     *bodyStore
	background *sched.Budget

	writers []*directWriter // writers with direct writes that are not synced yet
	recent  []*dataGroup    // groups that have made a direct write recently
	backlog backlog
	window  writeWindow
}

// tick starts the syncs that are due. diskTrouble says that the disk may be full.
func (dw *directWrites) tick(diskTrouble bool) {
	for _, p := range dw.writers {
		p.tick()
	}
	dw.window.ticks++
	dw.backlog.tick()
	dw.tickRuns(diskTrouble)
}

func (dw *directWrites) ticking() bool {
	return len(dw.writers) > 0 || len(dw.recent) > 0 || dw.window.writing > 0
}

// close syncs all direct writes when the node stops.
func (dw *directWrites) close() (err error) {
	for _, p := range dw.writers {
		err = errors.Join(err, p.close())
	}
	return err
}

// directWriter is the replica.Storage of a partition group. It writes a large batch only once,
// directly to its segment, and gives the WAL only the header and the position. It keeps two rules:
//
//   - The group's records reach the WAL in order. A view state or a truncation waits for the
//     batches before it.
//   - If the group syncs its ops, a record reaches the WAL only after its batch is synced. If
//     recovery finds the record without the batch, that is therefore corruption.
//
// In a memory-durability topic, the record follows the write immediately. The sync comes later, followed by a record
// that marks the batches as synced. Recovery may drop only the batches after that record.
type directWriter struct {
	dw *directWrites
	g  *dataGroup

	pending  []*pendingRecord // records that wait for their own batch or for an earlier record
	held     []heldWrite      // those of pending that wait for the writeWindow
	writing  int              // direct writes that run or are held
	unsynced []*pendingRecord // written but not synced, oldest first
	syncing  bool
	queue    sched.Queue // fixed while the writer is busy, so that its writes complete in order
	ticks    int         // since the last sync started, or since the first write after an idle time
	highest  vsr.Op      // no later op has a direct write
}

// logRecord holds the arguments of a call of LogWriter.Append.
type logRecord struct {
	rec  wal.Record
	sync bool
	done func()
}

type pendingRecord struct {
	logRecord
	op    vsr.Op
	write *segment.DirectWriteJob
	ref   wal.BodyRef // of rec, once the batch is written
	waits bool        // the write or the sync of its batch is outstanding
	// barrier means that the record waits until all direct writes are synced, whatever the durability of the topic.
	barrier bool
}

func (p *directWriter) Append(rec wal.Record, sync bool, done func()) {
	if len(p.pending) == 0 {
		p.dw.writer.Append(rec, sync, done)
		return
	}
	p.pending = append(p.pending, &pendingRecord{logRecord: logRecord{rec, sync, done}})
}

func (p *directWriter) AppendPrepare(prepare *vsr.Prepare, sync bool, done func()) {
	window := &p.dw.window
	window.proposed = 0
	if !sync && (prepare.Operation == partition.OpImported || prepare.Operation == partition.OpHistory || belongsToTransaction(prepare) || p.g.belongsToCopy(prepare)) ||
		!sync && p.g.isFinalForUploads(prepare) {
		// The metadata is about to record that a restore or a transaction is complete, so a power loss must not take it back.
		// OpHistory is what shows after a power loss that later batches were not synced. Copied commits rely on what a mirror has imported.
		p.pending = append(p.pending, &pendingRecord{logRecord: logRecord{replica.PrepareRecord(prepare), true, done}, barrier: true})
		p.advance()
		return
	}
	paced := window.covers(p, prepare)
	if !paced {
		window.unpaced += uint64(len(prepare.Body))
	}
	var place *segment.DirectWriteJob
	if p.wantsDirectWrite(prepare) {
		place = p.beginDirectWrite(prepare)
	}
	if place == nil && !paced {
		p.Append(replica.PrepareRecord(prepare), sync, done)
		return
	}
	j := &pendingRecord{logRecord: logRecord{replica.PrepareRecord(prepare), sync, done}, op: prepare.Op, write: place, waits: true}
	p.pending = append(p.pending, j)
	if place != nil {
		if p.idle() {
			p.queue = p.dw.leastUsedQueue()
			p.dw.writers = append(p.dw.writers, p)
		}
		p.highest = max(p.highest, prepare.Op)
		p.writing++
		p.dw.noteWrite(p.g)
	}
	if paced {
		window.add(p, heldWrite{j, len(prepare.Body)})
	} else {
		p.start(j)
	}
}

// start begins the direct write of a pending prepare, or lets it go to the WAL if it has none.
func (p *directWriter) start(j *pendingRecord) {
	place, sync := j.write, j.sync
	if place == nil {
		j.waits = false
		p.advance()
		return
	}
	p.dw.exec.Go(sched.QueueDirectWrite+p.queue, func() error { return place.Run(sync) }, func(err error) { p.written(j, err) })
}

func (p *directWriter) Persist(promise replica.Promise, done func()) {
	p.Append(promise.Record(p.g.spec.ID), true, done)
}

func (p *directWriter) Rewrite(prepare *vsr.Prepare) error { return p.dw.bodies.rewrite(prepare) }

func (p *directWriter) idle() bool { return p.writing == 0 && len(p.unsynced) == 0 }

// leastUsedQueue returns the index, below sched.DirectQueues, of the I/O queue with the fewest
// writers.
func (dw *directWrites) leastUsedQueue() sched.Queue {
	var users [sched.DirectQueues]int
	for _, p := range dw.writers {
		users[p.queue]++
	}
	return sched.Queue(slices.Index(users[:], slices.Min(users[:])))
}

// wantsDirectWrite reports whether the body of a prepare is worth a direct write and its sync.
func (p *directWriter) wantsDirectWrite(prepare *vsr.Prepare) bool {
	return appendsBody(prepare.Operation) && p.g.machine.Store().WantsDirectWrite(len(prepare.Body)) && (!p.idle() || len(p.dw.writers) < directWritersMax)
}

// beginDirectWrite returns the job that writes a prepare's batch to its segment, or nil if the
// batch goes through the WAL.
func (p *directWriter) beginDirectWrite(prepare *vsr.Prepare) *segment.DirectWriteJob {
	g := p.g
	if g.install.ownsFiles() {
		return nil
	}
	if !g.replica.Verdict().Sound() { // a wrong state may give a wrong position in the segment
		return nil
	}
	ahead, found, ended := uint64(0), false, false
	g.replica.Core().Uncommitted(func(h *vsr.Header, _ *vsr.Prepare) {
		if ahead == 0 && h.Op <= prepare.Op && isSend(h.Operation) && h.Offset > g.machine.NextOffset() {
			ended = true // The next batch leaves a gap, which seals the active segment.
		}
		switch {
		case h.Op >= prepare.Op:
			found = found || h.Identity == prepare.Identity
		case appendsBody(h.Operation):
			ahead += uint64(h.Size)
		case h.Operation == partition.OpSends:
			ahead += uint64(h.Size) - h.Request*partition.SenderSize
		case mayEndSegment(h.Operation):
			ended = true // the batch belongs in a segment that does not exist yet
		}
	})
	if !found || ended {
		return nil
	}
	return g.machine.Store().BeginDirectWrite(prepare.Body, ahead)
}

// mayEndSegment reports whether the batch after an operation may start a segment although the active one is not full.
func mayEndSegment(operation uint8) bool {
	switch operation {
	case partition.OpPurge, partition.OpPurgeMessages, partition.OpSeal, partition.OpImported, partition.OpHistory, partition.OpAdopt:
		return true
	}
	return false
}

// appendsBody reports whether the body of an operation goes to the end of the active segment.
func appendsBody(operation uint8) bool {
	return operation == partition.OpSend || operation == partition.OpImport
}

// written handles the result of a direct write. After a failure the batch goes through the WAL,
// which may still have disk space. If the fault lasts, the next regular write of the segment
// reports it.
func (p *directWriter) written(j *pendingRecord, err error) {
	p.writing--
	p.g.machine.Store().DirectWriteDone(j.write)
	if p.g.gone {
		p.g.removeFiles(p.dw.env)
	}
	if err == nil {
		j.rec.Kind, j.rec.Body = wal.KindDirect, nil
		j.ref = wal.BodyRef{Generation: j.write.Generation, Base: j.write.Base, Position: j.write.Pos, Synced: j.sync}
		j.rec.BodyRef = &j.ref
		p.unsynced = append(p.unsynced, j)
		if !j.sync {
			p.dw.backlog.bytes += int64(j.write.Size)
		}
	}
	j.waits = err == nil && j.sync
	p.advance()
}

// advance passes the records that are ready to the WAL, and starts a sync if one is due.
func (p *directWriter) advance() {
	n := 0
	for ; n < len(p.pending) && !p.pending[n].waits && (!p.pending[n].barrier || p.idle()); n++ {
		j := p.pending[n]
		p.dw.writer.Append(j.rec, j.sync, j.done)
		j.logRecord = logRecord{} // otherwise the batch would stay in memory until its sync
	}
	p.pending = slices.Delete(p.pending, 0, n)
	if p.idle() {
		p.ticks = 0
		p.dw.writers = slices.DeleteFunc(p.dw.writers, func(q *directWriter) bool { return q == p })
	}
	p.maybeSync()
}

// late reports whether a memory-durability topic must wait for the disk, because its direct writes
// would not be synced in time.
func (p *directWriter) late() bool {
	return !p.g.sync && len(p.unsynced) > 0 && (p.dw.backlog.full() || p.ticks > replica.SyncAfterTicks)
}

func (p *directWriter) tick() {
	p.ticks++
	if p.g.sync && p.ticks >= sched.SlowWriteTicks {
		p.dw.background.NoteSlowWrite()
	}
	p.maybeSync()
}

// maybeSync starts a background sync of the batches written so far, if one is due.
func (p *directWriter) maybeSync() {
	awaited := p.g.sync || len(p.pending) > 0 && p.pending[0].barrier
	if p.syncing || len(p.unsynced) == 0 || !awaited && p.ticks < directSyncTicks && !p.dw.backlog.pressing() {
		return
	}
	jobs := jobsOf(p.unsynced)
	p.syncing, p.ticks = true, 0
	if !p.g.sync {
		p.dw.backlog.syncs++
	}
	p.dw.exec.Go(sched.QueueDirectSync+p.queue, func() error { return segment.SyncDirectWrites(jobs) }, func(err error) {
		if err != nil {
			p.dw.fail(err)
			return
		}
		p.synced(len(jobs))
	})
}

func jobsOf(records []*pendingRecord) []*segment.DirectWriteJob {
	jobs := make([]*segment.DirectWriteJob, len(records))
	for i, j := range records {
		jobs[i] = j.write
	}
	return jobs
}

// synced continues after the first n unsynced batches have become durable.
func (p *directWriter) synced(n int) {
	bytes := int64(0)
	for _, j := range p.unsynced[:n] {
		j.waits = false
		bytes += int64(j.write.Size)
	}
	if !p.g.sync {
		p.dw.backlog.synced(bytes)
	}
	if !p.g.sync && !p.g.gone {
		p.markSynced(p.unsynced[n-1].op)
	}
	p.syncing, p.unsynced = false, slices.Delete(p.unsynced, 0, n)
	p.advance()
}

// markSynced appends a record to the WAL which says that the direct writes up to and including op
// are durable.
func (p *directWriter) markSynced(op vsr.Op) {
	g := p.g.replica
	g.Append(syncedRecord(p.g.spec.ID, op), false, g.Touch)
}

func syncedRecord(id vsr.GroupID, op vsr.Op) wal.Record {
	return wal.Record{Kind: wal.KindDirectSynced, Group: id, Op: op}
}

// close syncs the direct writes when the node stops. It blocks.
func (p *directWriter) close() error {
	if err := segment.SyncDirectWrites(jobsOf(p.unsynced)); err != nil || len(p.unsynced) == 0 || p.g.sync || p.g.gone {
		return err
	}
	if err := p.dw.log.Write([]wal.Record{syncedRecord(p.g.spec.ID, p.unsynced[len(p.unsynced)-1].op)}, false); !wal.Full(err) {
		return err
	}
	return nil // the WAL is full, so the next start verifies the batches as after a crash
}
