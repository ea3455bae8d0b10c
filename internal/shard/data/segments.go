package data

import (
	"errors"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
)

// segmentRetryTicks is the pause of a group after a failed write of a segment. The log still
// has the batches.
const segmentRetryTicks = 50

// segmentWriter runs the jobs that write, sync and remove the segment files of the groups. A group whose job fails is
// paused and retried.
type segmentWriter struct {
	*env
	onIdle    func()           // a job has succeeded, so its group is free for a checkpoint's sync
	onMissing func(*dataGroup) // a segment file of the group has disappeared

	paused   []*dataGroup // groups whose last job failed
	unsynced int          // number of groups with segment writes since their last sync
	diskFull bool         // the last failure of a segment job or a checkpoint was a full disk
}

// failing reports whether a group is paused after a failed job.
func (sw *segmentWriter) failing() bool { return len(sw.paused) > 0 }

// noteFailure records whether a failed segment job or checkpoint ran out of disk space.
func (sw *segmentWriter) noteFailure(err error) { sw.diskFull = errors.Is(err, disk.ErrNoSpace) }

// startDue starts what is due on the files of a group: a removal, and a write. The removal
// comes first: it makes room, and a busy group has a write due at all times.
func (sw *segmentWriter) startDue(g *dataGroup, force bool) {
	if g.gone || g.pause > 0 || g.install.active {
		return
	}
	if j := g.machine.Store().NextRemove(); j != nil {
		sw.run(g, j.Run, func(err error) { g.machine.Store().RemoveDone(j, err) })
	}
	sw.write(g, force)
}

// write starts the next write of a group, if one is due or forced.
func (sw *segmentWriter) write(g *dataGroup, force bool) {
	if g.replica.Verdict().NeedsReplacement() { // it may be wrong about where batches belong
		return
	}
	j := g.machine.Store().NextWrite(force)
	if j == nil {
		return
	}
	sw.countUnsynced(g, true)
	sw.runAnchored(g, j.Run, func(err error) { g.machine.Store().WriteDone(j, err) })
}

// countUnsynced counts the groups whose segment files stay open until they are synced.
func (sw *segmentWriter) countUnsynced(g *dataGroup, unsynced bool) {
	switch {
	case unsynced && !g.unsynced:
		sw.unsynced++
	case !unsynced && g.unsynced:
		sw.unsynced--
	}
	g.unsynced = unsynced
}

// runAnchored runs a job that writes segments. Where a topic does not wait for syncs,
// segments may reach stable storage before the log does. The first op above the checkpoint is
// the exception: the log must have it on stable storage before any segment has it. A start
// needs that op to tell messages that a power loss took out of the log from a checkpoint that
// is not the newest. No other write of the group begins meanwhile, as the machine has one at
// a time.
func (sw *segmentWriter) runAnchored(g *dataGroup, job func() error, done func(error)) {
	if g.anchored {
		sw.run(g, job, done)
		return
	}
	g.anchored = g.head.Op > g.synced.head.Op // a job that only cuts a file may come before that op
	sw.writer.WhenSynced(func() { sw.run(g, job, done) })
}

// run runs a job on the files of a group, on their lane. done takes its outcome on
// the loop, before anything else of the group happens.
func (sw *segmentWriter) run(g *dataGroup, job func() error, done func(error)) {
	sw.exec.Go(sched.QueueSegments, job, func(err error) {
		done(err)
		sw.jobFailed(g, err)
		if g.gone {
			g.removeFiles(sw.env)
			return
		}
		if err == nil {
			sw.onIdle() // before the group's turn: a busy one starts its next write there, and a checkpoint would wait for ever
		}
		sw.groups.activate(g)
	})
}

func (sw *segmentWriter) jobFailed(g *dataGroup, err error) {
	switch {
	case err == nil:
		g.failures = 0
	case errors.Is(err, segment.ErrSync):
		sw.fail(err)
	default:
		if g.pause == 0 {
			sw.paused = append(sw.paused, g)
		}
		g.pause = segmentRetryTicks
		sw.noteFailure(err)
		if g.failures++; !sched.ShouldLog(g.failures) {
			return
		}
		if errors.Is(err, disk.ErrNotExist) {
			sw.onMissing(g)
		}
		sw.note("segment not written; the log keeps the messages and it will be tried again", "group", g.spec.ID, "full", sw.diskFull, "err", err)
	}
}

// tick counts down the pauses of groups whose segment writes failed, and has them try
// again.
func (sw *segmentWriter) tick() {
	kept := sw.paused[:0]
	for _, g := range sw.paused {
		if g.pause--; g.pause > 0 {
			kept = append(kept, g)
			continue
		}
		sw.groups.activate(g)
	}
	sw.paused = kept
}
