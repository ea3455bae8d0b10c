package data

import "galgo"

// unwrittenMax bounds, in bytes, the batches of a group that are in no segment yet. They pile
// up while the disk is slow or refuses; above the bound the group takes nothing new. All
// groups together may hold as much above Config.TailsBytes. A larger bound takes more
// memory and makes sends no faster.
const unwrittenMax = 8 << 20

// logLimitFactor bounds the log, as a multiple of the size at which a checkpoint is due: a
// checkpoint that is slow or fails must not let the log fill the disk.
const logLimitFactor = 4

// throttle holds requests back while the disk is behind, so that clients slow down to its pace. It refuses them if the
// disk is failing.
type throttle struct {
	*env
	segments *segmentWriter
	memory   *tailCache
	ckpt     *checkpointer

	blocked []*dataGroup // groups whose queued requests are held back
}

// tooFarBehind reports whether the segments of a group, or the checkpoints, are too far
// behind the log. Requests to the group then wait, so that clients go at the pace of the
// disk.
func (t *throttle) tooFarBehind(g *dataGroup) bool {
	return t.ckpt.overdue() || g.machine.Store().Unwritten() > unwrittenMax || t.memory.bytes > t.memory.limit+unwrittenMax
}

// failing reports whether segments or checkpoints cannot be written now, for nobody knows how
// long.
func (t *throttle) failing() bool { return t.segments.failing() || t.ckpt.failing() }

// blocks reports whether requests to the group may not go into the log now.
func (t *throttle) blocks(g *dataGroup) bool {
	return t.writer.Full() || t.tooFarBehind(g) || g.directWriter.late() || !g.sync && t.writer.SyncOverdue()
}

// diskFull reports whether a group refuses writes because segments or checkpoints have run out of disk space.
func (t *throttle) diskFull(g *dataGroup) bool {
	return t.segments.diskFull && t.failing() && t.tooFarBehind(g)
}

// watch remembers a group whose queued requests are held back, so that unblock resumes it.
func (t *throttle) watch(g *dataGroup) {
	if len(g.queue) > 0 && !g.inBlocked && t.blocks(g) {
		g.inBlocked = true
		t.blocked = append(t.blocked, g)
	}
}

// unblock looks at the blocked groups again, as no other event need ever come to them.
// Requests that wait for writes that fail are refused: another node may take them.
func (t *throttle) unblock() {
	kept := t.blocked[:0]
	for _, g := range t.blocked {
		switch {
		case g.gone || !t.blocks(g):
			g.inBlocked = false
			t.groups.activate(g)
			continue
		case t.tooFarBehind(g) && t.failing():
			g.refuseQueue(galgo.CodeTransientNotAccepted)
		}
		kept = append(kept, g)
	}
	clear(t.blocked[len(kept):])
	t.blocked = kept
}
