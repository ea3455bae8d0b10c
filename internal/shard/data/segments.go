package data

import (
	"errors"

	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk"
)

// segmentRetryTicks is the pause of a group after a failed write of a segment. The log still
// has the batches.
const segmentRetryTicks = 50

// startSegmentJob starts what is due on the files of a group: a removal, and a write. The removal
// comes first: it makes room, and a busy group has a write due at all times.
func (d *Shard) startSegmentJob(g *dataGroup) {
	if g.gone || g.pause > 0 || g.install.active {
		return
	}
	if j := g.machine.NextRemove(); j != nil {
		d.runSegmentJob(g, j.Run, func(err error) { g.machine.RemoveDone(j, err) })
	}
	d.writeSegments(g, d.tooFarBehind(g))
}

// writeSegments starts the next write of a group, if one is due or forced.
func (d *Shard) writeSegments(g *dataGroup, force bool) {
	if g.group.Verdict().NeedsReplacement() { // it may be wrong about where batches belong
		return
	}
	j := g.machine.NextWrite(force)
	if j == nil {
		return
	}
	d.countUnsynced(g, true)
	d.runAnchored(g, j.Run, func(err error) { g.machine.WriteDone(j, err) })
}

// countUnsynced counts the groups whose segment files stay open until they are synced.
func (d *Shard) countUnsynced(g *dataGroup, unsynced bool) {
	switch {
	case unsynced && !g.unsynced:
		d.unsynced++
	case !unsynced && g.unsynced:
		d.unsynced--
	}
	g.unsynced = unsynced
}

// runAnchored runs a job that writes segments. Where a topic does not wait for syncs,
// segments may reach stable storage before the log does. The first op above the checkpoint is
// the exception: the log must have it on stable storage before any segment has it. A start
// needs that op to tell messages that a power loss took out of the log from a checkpoint that
// is not the newest. No other write of the group begins meanwhile, as the machine has one at
// a time.
func (d *Shard) runAnchored(g *dataGroup, job func() error, done func(error)) {
	if g.anchored {
		d.runSegmentJob(g, job, done)
		return
	}
	g.anchored = g.head.Op > g.synced.head.Op // a job that only cuts a file may come before that op
	d.writer.WhenSynced(func() { d.runSegmentJob(g, job, done) })
}

// runSegmentJob runs a job on the files of a group, on their lane. done takes its outcome on
// the loop, before anything else of the group happens.
func (d *Shard) runSegmentJob(g *dataGroup, job func() error, done func(error)) {
	d.cfg.Executor.Go(sched.QueueSegments, job, func(err error) {
		done(err)
		d.jobFailed(g, err)
		if g.gone {
			d.removeFiles(g)
			return
		}
		if err == nil {
			d.syncNext() // before the group's turn: a busy one starts its next write there, and a checkpoint would wait for ever
		}
		d.activate(g)
	})
}

func (d *Shard) jobFailed(g *dataGroup, err error) {
	switch {
	case err == nil:
		g.failures = 0
	case errors.Is(err, partition.ErrSync):
		d.cfg.Fail(err)
	default:
		if g.pause == 0 {
			d.paused = append(d.paused, g)
		}
		g.pause, d.noRoom = segmentRetryTicks, errors.Is(err, disk.ErrNoSpace)
		if g.failures++; !sched.ShouldLog(g.failures) {
			return
		}
		if errors.Is(err, disk.ErrNotExist) {
			d.distrust(g)
		}
		d.cfg.Note("segment not written; the log keeps the messages and it will be tried again", "group", g.spec.ID, "full", d.noRoom, "err", err)
	}
}

// resumePaused counts down the pauses of groups whose segment writes failed, and has them try
// again.
func (d *Shard) resumePaused() {
	kept := d.paused[:0]
	for _, g := range d.paused {
		if g.pause--; g.pause > 0 {
			kept = append(kept, g)
			continue
		}
		d.activate(g)
	}
	d.paused = kept
}
