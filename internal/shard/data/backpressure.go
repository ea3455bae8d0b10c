package data

import "galgo"

// unwrittenMax limits the bytes of a group's batches that are not in a segment yet. They accumulate
// while the disk is slow or failing, and above the limit the group accepts no requests. All groups
// together may exceed tailCache.limit by the same amount. A higher limit costs memory and does
// not speed up producers.
const unwrittenMax = 8 << 20

// logLimitFactor limits the WAL to a multiple of Config.WALLimit, so that slow or failing
// checkpoints cannot let it fill the disk.
const logLimitFactor = 4

// throttle holds requests back while the disk is behind, so that clients slow down to the pace of
// the disk. It refuses the requests if the disk is failing. It also paces the sends that wake groups.
type throttle struct {
	*env
	segments *segmentWriter
	memory   *tailCache
	ckpt     *checkpointer
	window   *writeWindow

	blocked []*dataGroup // groups whose queued requests are held back
	wakes   wakeQueue
}

// tooFarBehind reports whether the group's segments, or the shard's segments or checkpoints, lag
// too far behind the WAL. An importRequest stops sooner than producers, so that it does not make them wait.
func (t *throttle) tooFarBehind(g *dataGroup) bool {
	f := g.machine.Frontier()
	yields := f.Importing() && (!f.Copying() || g.importsNext())
	if yields && (t.ckpt.bytes > logLimitFactor/2*t.ckpt.walLimit || t.memory.all.bytes > t.memory.limit()) {
		return true
	}
	return t.ckpt.overdue() || g.machine.Store().Unwritten() > unwrittenMax || t.memory.all.bytes > t.memory.limit()+unwrittenMax
}

// failing reports whether segment writes or checkpoints are failing, which may last indefinitely.
func (t *throttle) failing() bool { return t.segments.failing() || t.ckpt.failing() }

// blocks reports whether the group's queued requests must wait before they are proposed.
func (t *throttle) blocks(g *dataGroup) bool {
	return t.awaitsDisk(g) || !t.wakes.admits(g, t.groups.now())
}

func (t *throttle) awaitsDisk(g *dataGroup) bool {
	if t.window.delaysImports() && g.importsNext() {
		return true
	}
	return t.writer.Full() || t.tooFarBehind(g) || g.directWriter.late() || !g.sync && t.writer.SyncOverdue()
}

// diskFull reports whether a group refuses writes because segments or checkpoints have run out of disk space.
func (t *throttle) diskFull(g *dataGroup) bool {
	return t.segments.diskFull && t.failing() && t.tooFarBehind(g)
}

// watch remembers a group whose queued requests are held back, so that unblock resumes it.
func (t *throttle) watch(g *dataGroup) {
	if len(g.queue) > 0 && !g.inBlocked && t.awaitsDisk(g) {
		g.inBlocked = true
		t.blocked = append(t.blocked, g)
	}
}

// unblock resumes the blocked groups that may continue. It runs in every turn, because no other
// event may wake them. It refuses requests that wait for failing writes, so that clients can try
// another node.
func (t *throttle) unblock() {
	t.wakes.turn(t.groups)
	kept := t.blocked[:0]
	for _, g := range t.blocked {
		switch {
		case g.gone || !t.awaitsDisk(g):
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
