package data

import (
	"errors"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// placersMax bounds the groups of a shard that place batches at the same time. Each needs a sync
// of its own and an open file; the batches of further groups share the sync of the log.
const placersMax = 32

// placedSyncTicks is how long a placed batch of a memory topic waits for its sync to begin. It is
// less than the log waits, as the sync has more to write.
const placedSyncTicks = replica.SyncAfterTicks / 2

// directWrites coordinates the direct writes of all groups of a shard.
type directWrites struct {
	*env
	bodies *bodyStore

	placers []*placer    // writers with direct writes that are not synced yet
	placing []*dataGroup // groups that have made a direct write recently
	backlog backlog
}

// tick starts the syncs that are due. diskTrouble says that the disk may be full.
func (dw *directWrites) tick(diskTrouble bool) {
	for _, p := range dw.placers {
		p.tick()
	}
	dw.backlog.tick()
	dw.tickPlacing(diskTrouble)
}

func (dw *directWrites) ticking() bool { return len(dw.placers) > 0 || len(dw.placing) > 0 }

// close syncs all direct writes when the node stops.
func (dw *directWrites) close() (err error) {
	for _, p := range dw.placers {
		err = errors.Join(err, p.close())
	}
	return err
}

// placer stands between a partition group and the log, so that a large batch is written once:
// to its segment, while the log gets the header and the place. It keeps two rules.
//
//   - The records of the group reach the log in their order. A promise or a truncation waits for
//     the batches before it.
//   - Where an op counts as held only when it is synced, its record goes to the log after the sync
//     of its batch. So a start that finds the record and not the batch has found damage.
//
// In a memory topic the record follows the write. The sync comes later, and then a record that
// vouches for the batches: only those behind it may be cut at a start.
type placer struct {
	dw *directWrites
	g  *dataGroup

	line     []*linedJob // records that wait for their batch, or for one before them
	writing  int         // batches
	unsynced []*linedJob // written, oldest first
	syncing  bool
	lane     sched.Queue // stays while anything is under way, so that writes end in their order
	ticks    int         // since the last sync began, or the first write after a rest
	highest  vsr.Op      // no op above it was placed
}

// logRecord holds the arguments of a call of LogWriter.Append.
type logRecord struct {
	rec  wal.Record
	sync bool
	done func()
}

type linedJob struct {
	logRecord
	op    vsr.Op
	place *partition.DirectWriteJob
	waits bool // for the write or the sync of its batch
}

func (p *placer) Append(rec wal.Record, sync bool, done func()) {
	if len(p.line) == 0 {
		p.dw.writer.Append(rec, sync, done)
		return
	}
	p.line = append(p.line, &linedJob{logRecord: logRecord{rec, sync, done}})
}

func (p *placer) AppendPrepare(prepare *vsr.Prepare, sync bool, done func()) {
	place := p.placeFor(prepare)
	if place == nil {
		p.Append(replica.PrepareRecord(prepare), sync, done)
		return
	}
	if p.idle() {
		p.lane = p.dw.freeLane()
		p.dw.placers = append(p.dw.placers, p)
	}
	j := &linedJob{logRecord{replica.PrepareRecord(prepare), sync, done}, prepare.Op, place, true}
	p.line, p.highest = append(p.line, j), max(p.highest, prepare.Op)
	p.writing++
	p.dw.notePlacing(p.g)
	p.dw.exec.Go(sched.QueueDirectWrite+p.lane, func() error { return place.Run(sync) }, func(err error) { p.written(j, err) })
}

func (p *placer) Persist(s vsr.State, done func()) {
	p.Append(replica.Promise{State: s}.Record(p.g.spec.ID), true, done)
}

func (p *placer) Rewrite(prepare *vsr.Prepare) error { return p.dw.bodies.writeMended(prepare) }

func (p *placer) idle() bool { return p.writing == 0 && len(p.unsynced) == 0 }

// freeLane returns the lane, counted from the first of DirectQueues, that the fewest groups use.
func (dw *directWrites) freeLane() sched.Queue {
	var users [sched.DirectQueues]int
	for _, p := range dw.placers {
		users[p.lane]++
	}
	return sched.Queue(slices.Index(users[:], slices.Min(users[:])))
}

// placeFor returns the job that places the batch of a prepare; nil if it goes through the log.
func (p *placer) placeFor(prepare *vsr.Prepare) *partition.DirectWriteJob {
	g := p.g
	if prepare.Operation != partition.OpSend || !g.machine.WantsDirectWrite(len(prepare.Body)) || g.install.active || p.idle() && len(p.dw.placers) >= placersMax {
		return nil
	}
	if !g.group.Verdict().Sound() { // it may be wrong about where batches belong
		return nil
	}
	ahead, found, ended := uint64(0), false, false
	g.group.Core().Uncommitted(func(h *vsr.Header, _ *vsr.Prepare) {
		switch {
		case h.Op >= prepare.Op:
			found = found || h.Identity == prepare.Identity
		case h.Operation == partition.OpSend:
			ahead += uint64(h.Size)
		case h.Operation == partition.OpPurge, h.Operation == partition.OpSeal:
			ended = true // the batch belongs to a segment that has not begun
		}
	})
	if !found || ended {
		return nil
	}
	return g.machine.BeginDirectWrite(prepare.Body, ahead)
}

// written takes the outcome of the write of a batch. One that was not written goes through the
// log, which may still have room. If the fault lasts, the next write of the segment reports it.
func (p *placer) written(j *linedJob, err error) {
	p.writing--
	p.g.machine.DirectWriteDone(j.place)
	if p.g.gone {
		p.g.removeFiles(p.dw.env)
	}
	if err == nil {
		j.rec.Kind, j.rec.Body = wal.KindDirect, nil
		j.rec.BodyRef = &wal.BodyRef{Generation: j.place.Generation, Base: j.place.Base, Position: j.place.Pos, Synced: j.sync}
		p.unsynced = append(p.unsynced, j)
		if !j.sync {
			p.dw.backlog.bytes += int64(j.place.Size)
		}
	}
	j.waits = err == nil && j.sync
	p.advance()
}

// advance gives the log the records that wait for nothing, and starts a sync if one is due.
func (p *placer) advance() {
	n := 0
	for ; n < len(p.line) && !p.line[n].waits; n++ {
		j := p.line[n]
		p.dw.writer.Append(j.rec, j.sync, j.done)
		j.logRecord = logRecord{} // or the batch would stay in memory until its sync
	}
	p.line = slices.Delete(p.line, 0, n)
	if p.idle() {
		p.ticks = 0
		p.dw.placers = slices.DeleteFunc(p.dw.placers, func(q *placer) bool { return q == p })
	}
	p.maybeSync()
}

// late reports whether a memory topic has to wait for the disk, as its batches would not be
// synced in time any more.
func (p *placer) late() bool {
	return !p.g.sync && len(p.unsynced) > 0 && (p.dw.backlog.full() || p.ticks > replica.SyncAfterTicks)
}

func (p *placer) tick() {
	p.ticks++
	p.maybeSync()
}

// maybeSync syncs the batches that are written by now, beside the writes of the next.
func (p *placer) maybeSync() {
	if p.syncing || len(p.unsynced) == 0 || !p.g.sync && p.ticks < placedSyncTicks && !p.dw.backlog.pressing() {
		return
	}
	jobs := p.unsyncedJobs()
	p.syncing, p.ticks = true, 0
	if !p.g.sync {
		p.dw.backlog.syncs++
	}
	p.dw.exec.Go(sched.QueueDirectSync+p.lane, func() error { return partition.SyncDirectWrites(jobs) }, func(err error) {
		if err != nil {
			p.dw.fail(err)
			return
		}
		p.synced(len(jobs))
	})
}

func (p *placer) unsyncedJobs() []*partition.DirectWriteJob {
	jobs := make([]*partition.DirectWriteJob, len(p.unsynced))
	for i, j := range p.unsynced {
		jobs[i] = j.place
	}
	return jobs
}

// synced goes on when the first n unsynced batches are durable.
func (p *placer) synced(n int) {
	bytes := int64(0)
	for _, j := range p.unsynced[:n] {
		j.waits = false
		bytes += int64(j.place.Size)
	}
	if !p.g.sync {
		p.dw.backlog.synced(bytes)
	}
	if !p.g.sync && !p.g.gone {
		p.vouch(p.unsynced[n-1].op)
	}
	p.syncing, p.unsynced = false, slices.Delete(p.unsynced, 0, n)
	p.advance()
}

// vouch has the log say that the batches up to op are durable.
func (p *placer) vouch(op vsr.Op) {
	g := p.g.group
	g.Append(vouchRecord(p.g.spec.ID, op), false, g.Touch)
}

func vouchRecord(id vsr.GroupID, op vsr.Op) wal.Record {
	return wal.Record{Kind: wal.KindDirectSynced, Group: id, Op: op}
}

// close makes the written batches durable, off the loop, when the node stops.
func (p *placer) close() error {
	if err := partition.SyncDirectWrites(p.unsyncedJobs()); err != nil || len(p.unsynced) == 0 || p.g.sync || p.g.gone {
		return err
	}
	if err := p.dw.log.Write([]wal.Record{vouchRecord(p.g.spec.ID, p.unsynced[len(p.unsynced)-1].op)}, false); !wal.Full(err) {
		return err
	}
	return nil // the next start verifies the batches, as after a crash
}
