package data

import (
	"fmt"

	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// tablesKept is the number of checkpoint generations left on disk.
const tablesKept = 2

// syncsAtOnce bounds how many groups a checkpoint syncs at a time, so that writes of other
// groups get their turn in between.
const syncsAtOnce = 2

// pairingGroup is the group number of the state record by which the log names the table that
// counts. No partition has it.
const pairingGroup = ^vsr.GroupID(0)

// checkpointer is the checkpoint of all groups of a shard together. Its phases have one
// order:
//
//  1. the segments of all groups are synced
//  2. the table of all groups is written and synced
//  3. the log names the table, in a synced record: from here on the table counts
//  4. the log below it is released, and files that the table no longer names are removed
//
// Until phase 3 is done the old table counts, and the log still reaches back to it.
type checkpointer struct {
	*env
	segments              *segmentWriter
	tables                tableStore
	shard                 uint32
	replicated            bool
	walLimit, walFileSize int64 // see Config
	unsyncedMax           int

	number  uint64 // of the table that counts; 0 if none
	bytes   int64  // of log since then
	running bool
	wanted  bool         // one is due although the log has not grown
	dueIn   int          // ticks until one is wanted; 0: none is planned
	began   int64        // bytes when the running one began
	todo    []*dataGroup // whose segments are still to be synced
	syncing int
	writing bool // phase 1 is done
	err     error
	done    []func(error)

	backoff sched.Backoff
}

// tick passes time. The wait for a planned checkpoint does not count while another one runs.
func (k *checkpointer) tick() {
	k.backoff.Tick()
	if k.dueIn > 0 && !k.running {
		k.dueIn--
		k.wanted = k.wanted || k.dueIn == 0
	}
}

func (k *checkpointer) ticking() bool { return k.backoff.Waiting() || k.dueIn > 0 }

// failing reports whether the last checkpoint failed.
func (k *checkpointer) failing() bool { return k.backoff.Failures() > 0 }

// overdue reports whether the log has grown so far beyond its limit that writes must wait for a checkpoint.
func (k *checkpointer) overdue() bool { return k.bytes > logLimitFactor*k.walLimit }

// noteApplied counts the log bytes of an applied op.
func (k *checkpointer) noteApplied(p *vsr.Prepare) { k.bytes += int64(len(p.Body)) + vsr.HeaderSize }

// request makes a checkpoint due, even if the log is below its limit.
func (k *checkpointer) request() { k.wanted = true }

// force is like request, but has a new table written even if no group has changed.
func (k *checkpointer) force() { k.wanted, k.bytes = true, k.bytes+1 }

// requiredFiles returns the name of the current table, if there is one.
func (k *checkpointer) requiredFiles() []string {
	if k.number == 0 {
		return nil
	}
	return []string{k.tables.Name(k.number)}
}

// dropCheckpointTicks is how long the files of dropped segments wait for a checkpoint that comes anyway, two seconds.
// The wait also keeps a shard that drops segments all the time from taking one checkpoint after the other.
const dropCheckpointTicks = 200

// noteDropped has a checkpoint follow soon if the files of dropped segments wait for one.
func (k *checkpointer) noteDropped(g *dataGroup) {
	if k.dueIn == 0 && g.machine.Store().AwaitsCheckpoint() {
		k.dueIn = dropCheckpointTicks
	}
}

// requestIfObsolete has a checkpoint made if the last one may name segments that are dropped since. Nobody examines or mends
// those, so damage in them would spoil every offer.
func (k *checkpointer) requestIfObsolete(g *dataGroup) {
	k.wanted = k.wanted || g.machine.Store().Obsolete() > 0
}

// groupCheckpoint is what a table says of a group.
type groupCheckpoint struct {
	head vsr.Header // of the op it covers; zero op: none
	blob []byte     // partition.Checkpoint, encoded
}

// turn starts a checkpoint when the log has grown enough, and drives
// the one under way.
func (k *checkpointer) turn() {
	due := k.wanted || k.bytes > k.walLimit || k.writer.LacksSpare() && k.bytes > k.walFileSize || k.writer.Full() && k.bytes > 0 ||
		k.unsyncedMax > 0 && k.segments.unsynced > k.unsyncedMax
	if due && !k.running && !k.backoff.Waiting() {
		k.start(func(error) {})
	}
	k.syncNext()
}

// Checkpoint takes one now; if one is under way, done is called when that ends.
func (d *Shard) Checkpoint(done func(error)) { d.ckpt.start(done) }

func (k *checkpointer) start(done func(error)) {
	if k.groups.recovering { // the table would have no groups
		done(nil)
		return
	}
	k.done = append(k.done, done)
	if k.running {
		return
	}
	k.running, k.err, k.began, k.wanted, k.dueIn = true, nil, k.bytes, false, 0
	for _, g := range k.groups.sorted {
		if (g.synced.head.Op < g.head.Op || g.unsynced) && !g.install.active { // a rest writes without an op
			if k.mayInclude(g) {
				k.todo = append(k.todo, g)
			} else {
				g.pinned += k.began
			}
		}
	}
	if len(k.todo) == 0 && k.bytes == 0 && !k.unsaved() {
		k.finish(nil)
		return
	}
	// Also with no group to sync: removed groups may have left records in the log.
	k.syncNext()
}

// Checkpointed reports whether the table that a start would open covers every op of every group.
func (d *Shard) Checkpointed() bool {
	for _, g := range d.groups.sorted {
		if g.install.active || g.replica.Core().Head() > g.saved.head.Op {
			return false
		}
	}
	return !d.groups.recovering
}

// syncNext starts the sync of further groups: phase 1. A group that has a job under way comes
// later.
func (k *checkpointer) syncNext() {
	if !k.running {
		return
	}
	waiting := k.todo[:0]
	for i, g := range k.todo {
		if k.syncing >= syncsAtOnce || k.err != nil {
			waiting = append(waiting, k.todo[i:]...)
			break
		}
		if !g.gone && k.mayInclude(g) && !k.syncGroup(g) {
			waiting = append(waiting, g)
		}
	}
	k.todo = waiting
	if k.syncing > 0 || k.writing {
		return
	}
	if k.err != nil {
		k.todo = nil
		k.finish(k.err)
	} else if len(k.todo) == 0 {
		k.writeTable()
	}
}

// unsaved reports whether a group has a checkpoint that no table names yet.
func (k *checkpointer) unsaved() bool {
	for _, g := range k.groups.byID {
		if g.synced.head.Op > g.saved.head.Op {
			return true
		}
	}
	return false
}

func (k *checkpointer) syncGroup(g *dataGroup) bool {
	j := g.machine.BeginCheckpoint()
	if j == nil {
		return false
	}
	head := g.head
	g.replica.CompareSoon()
	k.syncing++
	k.segments.runAnchored(g, j.Run, func(err error) {
		k.syncing--
		g.machine.SyncDone(j, err)
		if err != nil {
			k.err = fmt.Errorf("group %d: %w", g.spec.ID, err)
			return
		}
		k.segments.countUnsynced(g, false)
		if k.mayInclude(g) { // the comparison may have shown a difference meanwhile
			g.synced = groupCheckpoint{head: head, blob: j.Checkpoint().Append(nil)}
			g.pinned = 0
		}
	})
	g.anchored = g.spec.Sync // what comes now is above this checkpoint
	return true
}

// writeTable is phase 2.
func (k *checkpointer) writeTable() {
	k.writing = true
	number := k.number + 1
	rows := make([]tableRow, 0, len(k.groups.byID))
	for _, g := range k.groups.sorted {
		if g.synced.head.Op == 0 {
			continue
		}
		rows = append(rows, tableRow{id: g.spec.ID, incarnation: g.spec.Incarnation, groupCheckpoint: g.synced})
	}
	var sum snapshot.Sum
	k.exec.Go(sched.QueueCheckpoint, func() (err error) {
		sum, err = k.tables.write(number, rows)
		return err
	}, func(err error) {
		if err != nil {
			k.finish(fmt.Errorf("checkpoint %d of the partitions: %w", number, err))
			return
		}
		k.pair(number, sum, rows)
	})
}

// pair is phase 3.
func (k *checkpointer) pair(number uint64, sum snapshot.Sum, rows []tableRow) {
	record := wal.Record{Kind: wal.KindState, Group: pairingGroup, State: pairing{number, sum}.append(nil)}
	k.writer.AppendUrgent(record, func() { k.releaseCovered(number, rows) })
}

// releaseCovered is phase 4: what the table covers goes from the log, and older tables go.
func (k *checkpointer) releaseCovered(number uint64, rows []tableRow) {
	k.number = number
	k.bytes -= k.began
	for _, row := range rows {
		k.log.Release(row.id, row.head.Op)
		k.log.KeepFloor(row.head)
		if g := k.groups.byID[row.id]; g != nil && g.saved.head.Op < row.head.Op {
			g.saved = row.groupCheckpoint
			g.machine.CheckpointDurable(uint64(row.head.Op))
			g.replica.Core().CheckpointDone(row.head.Op, row.head.Identity)
			g.discardSavedStaging(k.note)
			k.groups.activate(g)
		}
	}
	k.writer.Reclaim(func(err error) {
		if err != nil {
			k.finish(fmt.Errorf("checkpoint %d of the partitions: log: %w", number, err))
			return
		}
		k.exec.Go(sched.QueueCheckpoint, func() error { return k.tables.Prune(tablesKept) }, k.finish)
	})
}

func (k *checkpointer) finish(err error) {
	k.running, k.writing = false, false
	if err != nil {
		k.segments.noteFailure(err)
		giveUp := k.backoff.Failed(err)
		if sched.ShouldLog(k.backoff.Failures()) {
			k.note("checkpoint failed; the log grows until one succeeds", "shard", k.shard, "attempt", k.backoff.Failures(), "err", err)
		}
		for _, g := range k.groups.sorted {
			k.noteDropped(g)
		}
		if giveUp {
			k.fail(fmt.Errorf("%w: %w", shard.ErrCheckpointsFailing, err))
		}
	} else {
		k.backoff.Reset()
	}
	done := k.done
	k.done = nil
	for _, f := range done {
		f(err)
	}
	if k.replicated {
		k.wakeInstalls()
	}
}

// wakeInstalls has the groups go on whose installation waited for the checkpoint to end.
func (k *checkpointer) wakeInstalls() {
	for _, g := range k.groups.sorted {
		if g.install.ready {
			k.groups.activate(g)
		}
	}
}

// mayInclude reports whether a checkpoint may seal the state of a group. While it does not, a
// restart can rebuild a state that is in question. But the log of the whole shard stays for that,
// and a dispute may last.
func (k *checkpointer) mayInclude(g *dataGroup) bool {
	v := g.replica.Verdict()
	return v.Sound() && !g.replica.Contested() || !v.NeedsReplacement() && g.pinned > logLimitFactor*k.walLimit
}
