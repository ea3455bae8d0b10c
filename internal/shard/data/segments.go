package data

import (
	"errors"
	"sync/atomic"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
)

// segmentRetryTicks is the pause after a failed segment write. The WAL keeps the batches meanwhile.
const segmentRetryTicks = 50

// segmentWriter runs the jobs that write, sync and remove the segment files of the groups. A group whose job fails is
// paused and retried.
type segmentWriter struct {
	*env
	onIdle      func()           // a job has succeeded, so its group is free for a checkpoint's sync
	onMissing   func(*dataGroup) // a segment file of the group has disappeared
	unsyncedMax int              // see Config

	paused   []*dataGroup // groups whose last job failed
	unsynced atomic.Int64 // number of segments with writes since their last sync; written only by the event loop
	diskFull bool         // the last failure of a segment job or a checkpoint was a full disk
}

// failing reports whether a group is paused after a failed job.
func (sw *segmentWriter) failing() bool { return len(sw.paused) > 0 }

// noteFailure records whether a failed segment job or checkpoint ran out of disk space.
func (sw *segmentWriter) noteFailure(err error) { sw.diskFull = errors.Is(err, disk.ErrNoSpace) }

// startDue starts the removal and the write that are due for a group. The removal comes first,
// because it frees disk space and a busy group always has a write due.
func (sw *segmentWriter) startDue(g *dataGroup, force bool) {
	if g.gone || g.pause > 0 || g.install.ownsFiles() {
		return
	}
	if j := g.machine.Store().NextRemove(); j != nil {
		sw.run(g, j.Run, func(err error) { g.machine.Store().RemoveDone(j, err) })
	}
	sw.write(g, force)
}

// unsyncedFactor limits the segments with unsynced writes to a multiple of Config.UnsyncedMax.
const unsyncedFactor = 2

// write starts the next segment write of a group if one is due or forced.
func (sw *segmentWriter) write(g *dataGroup, force bool) {
	if g.install.emptying > 0 {
		return
	}
	if g.replica.Verdict().NeedsReplacement() || !g.machine.Store().WriteDue(force) { // a wrong state may give wrong positions in the segment
		return
	}
	job, done := sw.beginWrite(g, force)
	sw.runAnchored(g, job, done)
}

// beginWrite returns the job of a write that is due, and the function that takes its result.
//
// A checkpoint syncs few groups at a time, so thousands of busy partitions can open files faster than it closes them.
// At the limit, each write therefore syncs and closes the files of its group. That slows down the groups that need
// files, and the node does not run out of them.
func (sw *segmentWriter) beginWrite(g *dataGroup, force bool) (job func() error, done func(error)) {
	store, syncs := g.machine.Store(), sw.atFileLimit()
	store.Tier().Enabled = g.spec.Tiered
	sw.countUnsynced(g, max(g.unsynced, 1))
	if syncs {
		j := store.BeginSync()
		return j.Run, func(err error) {
			if store.SyncDone(j, err); err == nil {
				sw.countUnsynced(g, 0)
			}
		}
	}
	j := store.NextWrite(force)
	return j.Run, func(err error) {
		if store.WriteDone(j, err); !g.gone {
			sw.countUnsynced(g, max(g.unsynced, store.Usage().Unsynced()))
		}
	}
}

// atFileLimit reports whether the segments with unsynced writes keep as many files open as they may.
func (sw *segmentWriter) atFileLimit() bool {
	return sw.unsyncedMax > 0 && int(sw.unsynced.Load()) >= unsyncedFactor*sw.unsyncedMax
}

// wantsCheckpoint reports whether a checkpoint is due, to close files.
func (sw *segmentWriter) wantsCheckpoint() bool {
	return sw.unsyncedMax > 0 && int(sw.unsynced.Load()) > sw.unsyncedMax
}

// countUnsynced records how many segments of a group have unsynced writes, which keep their files open.
func (sw *segmentWriter) countUnsynced(g *dataGroup, segments int) {
	if segments != g.unsynced {
		sw.unsynced.Add(int64(segments - g.unsynced))
		g.unsynced = segments
	}
}

// runAnchored runs a job that writes segments, if necessary after a sync of the WAL.
//
// In a memory-durability topic, segments may become durable before the WAL does. After a power loss
// they then hold messages that the WAL has lost. They look the same if recovery has been given an
// outdated checkpoint. To distinguish the two cases, recovery needs the first op after the
// checkpoint, so that op must be durable in the WAL before any segment contains it.
//
// No other write of the group starts during the wait, because a partition has one write at a time.
func (sw *segmentWriter) runAnchored(g *dataGroup, job func() error, done func(error)) {
	if g.anchored {
		sw.run(g, job, done)
		return
	}
	g.anchored = g.head.Op > g.synced.head.Op // a job that only truncates a file may precede that op
	sw.writer.WhenSynced(func() { sw.run(g, job, done) })
}

// run runs a job on the segment files of a group. done gets its result on the event loop, before
// the group's next turn.
func (sw *segmentWriter) run(g *dataGroup, job func() error, done func(error)) {
	sw.exec.Go(g.segmentQueue(), job, func(err error) {
		done(err)
		sw.jobFailed(g, err)
		if g.gone {
			g.removeFiles(sw.env)
			return
		}
		if err == nil {
			sw.onIdle() // before the group's turn, in which a busy group would start its next write and starve the checkpoint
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
		g.failures++
		if !sched.ShouldLog(g.failures) {
			return
		}
		if errors.Is(err, disk.ErrNotExist) {
			sw.onMissing(g)
		}
		sw.note("cannot write a segment; the messages are safe in the write-ahead log, and the node retries: check the disk and its free space", "group", g.spec.ID, "full", sw.diskFull, "err", err)
	}
}

// tick counts down the pauses after failed segment jobs, and activates the groups whose pause has
// ended.
func (sw *segmentWriter) tick() {
	kept := sw.paused[:0]
	for _, g := range sw.paused {
		g.pause--
		if g.pause > 0 {
			kept = append(kept, g)
			continue
		}
		sw.groups.activate(g)
	}
	sw.paused = kept
}
