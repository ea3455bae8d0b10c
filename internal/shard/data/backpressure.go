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

// tooFarBehind reports whether the segments of a group, or the checkpoints, are too far
// behind the log. Requests to the group then wait, so that clients go at the pace of the
// disk.
func (d *Shard) tooFarBehind(g *dataGroup) bool {
	return d.ckpt.bytes > logLimitFactor*d.cfg.WALLimit || g.machine.Unwritten() > unwrittenMax || d.memory.bytes > d.cfg.TailsBytes+unwrittenMax
}

// failing reports whether segments or checkpoints cannot be written now, for nobody knows how
// long.
func (d *Shard) failing() bool { return len(d.paused) > 0 || d.ckpt.backoff.Failures() > 0 }

// blocked reports whether requests to the group may not go into the log now.
func (d *Shard) blocked(g *dataGroup) bool {
	return d.writer.Full() || d.tooFarBehind(g) || g.placer.late() || !g.sync && d.writer.SyncOverdue()
}

// unblock looks at the blocked groups again, as no other event need ever come to them.
// Requests that wait for writes that fail are refused: another node may take them.
func (d *Shard) unblock() {
	kept := d.blockedGroups[:0]
	for _, g := range d.blockedGroups {
		switch {
		case g.gone || !d.blocked(g):
			g.inBlocked = false
			d.activate(g)
			continue
		case d.tooFarBehind(g) && d.failing():
			d.refuseQueue(g, galgo.CodeTransientNotAccepted)
		}
		kept = append(kept, g)
	}
	clear(d.blockedGroups[len(kept):])
	d.blockedGroups = kept
}
