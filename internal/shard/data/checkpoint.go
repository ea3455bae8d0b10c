package data

import (
	"errors"
	"fmt"

	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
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

// dataCheckpoint is the checkpoint of all groups of a shard together. Its phases have one
// order:
//
//  1. the segments of all groups are synced
//  2. the table of all groups is written and synced
//  3. the log names the table, in a synced record: from here on the table counts
//  4. the log below it is released, and files that the table no longer names are removed
//
// Until phase 3 is done the old table counts, and the log still reaches back to it.
type dataCheckpoint struct {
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
func (k *dataCheckpoint) tick() {
	k.backoff.Tick()
	if k.dueIn > 0 && !k.running {
		k.dueIn--
		k.wanted = k.wanted || k.dueIn == 0
	}
}

// groupCheckpoint is what a table says of a group.
type groupCheckpoint struct {
	head vsr.Header // of the op it covers; zero op: none
	blob []byte     // partition.Checkpoint, encoded
}

// maybeCheckpoint starts a checkpoint when the log has grown enough, and drives
// the one under way.
func (d *Shard) maybeCheckpoint() {
	due := d.ckpt.wanted || d.ckpt.bytes > d.cfg.WALLimit || d.writer.LacksSpare() && d.ckpt.bytes > d.cfg.WALFileSize || d.writer.Full() && d.ckpt.bytes > 0 ||
		d.cfg.UnsyncedMax > 0 && d.unsynced > d.cfg.UnsyncedMax
	if due && !d.ckpt.running && !d.ckpt.backoff.Waiting() {
		d.Checkpoint(func(error) {})
	}
	d.syncNext()
}

// Checkpoint takes one now; if one is under way, done is called when that ends.
func (d *Shard) Checkpoint(done func(error)) {
	if d.unrecovered != nil { // the table would have no groups
		done(nil)
		return
	}
	k := &d.ckpt
	k.done = append(k.done, done)
	if k.running {
		return
	}
	k.running, k.err, k.began, k.wanted, k.dueIn = true, nil, k.bytes, false, 0
	for _, g := range d.sorted {
		if (g.synced.head.Op < g.head.Op || g.unsynced) && !g.install.active { // a rest writes without an op
			if d.mayCheckpoint(g) {
				k.todo = append(k.todo, g)
			} else {
				g.pinned += k.began
			}
		}
	}
	if len(k.todo) == 0 && k.bytes == 0 && !d.unsaved() {
		d.checkpointDone(nil)
		return
	}
	// Also with no group to sync: removed groups may have left records in the log.
	d.syncNext()
}

// Checkpointed reports whether the table that a start would open covers every op of every group.
func (d *Shard) Checkpointed() bool {
	for _, g := range d.sorted {
		if g.install.active || g.group.Core().Head() > g.saved.head.Op {
			return false
		}
	}
	return d.unrecovered == nil
}

// syncNext starts the sync of further groups: phase 1. A group that has a job under way comes
// later.
func (d *Shard) syncNext() {
	k := &d.ckpt
	if !k.running {
		return
	}
	waiting := k.todo[:0]
	for i, g := range k.todo {
		if k.syncing >= syncsAtOnce || k.err != nil {
			waiting = append(waiting, k.todo[i:]...)
			break
		}
		if !g.gone && d.mayCheckpoint(g) && !d.syncGroup(g) {
			waiting = append(waiting, g)
		}
	}
	k.todo = waiting
	if k.syncing > 0 || k.writing {
		return
	}
	if k.err != nil {
		k.todo = nil
		d.checkpointDone(k.err)
	} else if len(k.todo) == 0 {
		d.writeTable()
	}
}

// unsaved reports whether a group has a checkpoint that no table names yet.
func (d *Shard) unsaved() bool {
	for _, g := range d.groups {
		if g.synced.head.Op > g.saved.head.Op {
			return true
		}
	}
	return false
}

func (d *Shard) syncGroup(g *dataGroup) bool {
	j := g.machine.BeginCheckpoint()
	if j == nil {
		return false
	}
	head := g.head
	g.group.CompareSoon()
	d.ckpt.syncing++
	d.runAnchored(g, j.Run, func(err error) {
		d.ckpt.syncing--
		g.machine.SyncDone(j, err)
		if err != nil {
			d.ckpt.err = fmt.Errorf("group %d: %w", g.spec.ID, err)
			return
		}
		d.countUnsynced(g, false)
		if d.mayCheckpoint(g) { // the comparison may have shown a difference meanwhile
			g.synced = groupCheckpoint{head: head, blob: j.Checkpoint().Append(nil)}
			g.pinned = 0
		}
	})
	g.anchored = g.spec.Sync // what comes now is above this checkpoint
	return true
}

// writeTable is phase 2.
func (d *Shard) writeTable() {
	k := &d.ckpt
	k.writing = true
	number := k.number + 1
	rows := make([]tableRow, 0, len(d.groups))
	for _, g := range d.sorted {
		if g.synced.head.Op == 0 {
			continue
		}
		rows = append(rows, tableRow{id: g.spec.ID, incarnation: g.spec.Incarnation, groupCheckpoint: g.synced})
	}
	var sum snapshot.Sum
	d.cfg.Executor.Go(sched.QueueCheckpoint, func() (err error) {
		sum, err = writeTable(d.cfg, number, rows)
		return err
	}, func(err error) {
		if err != nil {
			d.checkpointDone(fmt.Errorf("checkpoint %d of the partitions: %w", number, err))
			return
		}
		d.pair(number, sum, rows)
	})
}

// pair is phase 3.
func (d *Shard) pair(number uint64, sum snapshot.Sum, rows []tableRow) {
	record := wal.Record{Kind: wal.KindState, Group: pairingGroup, State: pairing{number, sum}.append(nil)}
	d.writer.AppendUrgent(record, func() { d.releaseCovered(number, rows) })
}

// releaseCovered is phase 4: what the table covers goes from the log, and older tables go.
func (d *Shard) releaseCovered(number uint64, rows []tableRow) {
	k := &d.ckpt
	k.number = number
	k.bytes -= k.began
	for _, row := range rows {
		d.log.Release(row.id, row.head.Op)
		d.log.KeepFloor(row.head)
		if g := d.groups[row.id]; g != nil && g.saved.head.Op < row.head.Op {
			g.saved = row.groupCheckpoint
			g.machine.CheckpointDurable(uint64(row.head.Op))
			g.group.Core().CheckpointDone(row.head.Op, row.head.Identity)
			d.discardSavedStaging(g)
			d.activate(g)
		}
	}
	d.writer.Reclaim(func(err error) {
		if err != nil {
			d.checkpointDone(fmt.Errorf("checkpoint %d of the partitions: log: %w", number, err))
			return
		}
		d.cfg.Executor.Go(sched.QueueCheckpoint, func() error { return tablesOf(d.cfg).Prune(tablesKept) }, d.checkpointDone)
	})
}

func (d *Shard) checkpointDone(err error) {
	k := &d.ckpt
	k.running, k.writing = false, false
	if err != nil {
		d.noRoom = errors.Is(err, disk.ErrNoSpace)
		wedged := k.backoff.Failed(err)
		if sched.ShouldLog(k.backoff.Failures()) {
			d.cfg.Note("checkpoint failed; the log grows until one succeeds", "shard", d.cfg.Shard, "attempt", k.backoff.Failures(), "err", err)
		}
		for _, g := range d.sorted {
			d.noteDropped(g)
		}
		if wedged {
			d.cfg.Fail(fmt.Errorf("%w: %w", shard.ErrCheckpointsFailing, err))
		}
	} else {
		k.backoff.Reset()
	}
	done := k.done
	k.done = nil
	for _, f := range done {
		f(err)
	}
	if d.cfg.Replicas > 1 {
		d.wakeInstalls()
	}
}

// wakeInstalls has the groups go on whose installation waited for the checkpoint to end.
func (d *Shard) wakeInstalls() {
	for _, g := range d.sorted {
		if g.install.ready {
			d.activate(g)
		}
	}
}

// mayCheckpoint reports whether a checkpoint may seal the state of a group. While it does not, a
// restart can rebuild a state that is in question. But the log of the whole shard stays for that,
// and a dispute may last.
func (d *Shard) mayCheckpoint(g *dataGroup) bool {
	v := g.group.Verdict()
	return v.Sound() && !g.group.Contested() || !v.NeedsReplacement() && g.pinned > logLimitFactor*d.cfg.WALLimit
}
