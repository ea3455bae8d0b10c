package shard

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// Retain is one pass of retention. All partitions note how far they have come. Those that this
// node leads apply their rule, except where a truncation is still under way.
func (d *Data) Retain(rule func(vsr.GroupID) partition.Retention) {
	for _, id := range d.Groups() {
		g, r := d.groups[id], rule(id)
		g.machine.Observe(r.Uptime)
		if !d.ckpt.running && g.machine.DroppedShort() {
			d.ckpt.wanted = true // the one that noteDropped asked for has failed
		}
		if d.mayRetain(g) {
			d.dispose(g, r)
			d.sealEarly(g, r)
		}
	}
}

func (d *Data) mayRetain(g *dataGroup) bool {
	return g.truncated == 0 && !g.gone && g.group.core().Serving() && !d.writer.full()
}

// dispose queues the removal of the sealed segments that the rule lets go.
func (d *Data) dispose(g *dataGroup, r partition.Retention) {
	if below := g.machine.Disposable(r); below > 0 {
		g.takeOver()
		d.queueTruncation(g, g.machine.Generation(), below, r.Hold)
		d.activate(g)
	}
}

// sealEarly queues the end of the open segment, if it is due. A seal deletes nothing, so it does no
// harm behind a send or a purge. Whether the segment can go is decided when the seal is applied.
func (d *Data) sealEarly(g *dataGroup, r partition.Retention) {
	base, due := g.machine.Sealable(r)
	if !due {
		return
	}
	g.takeOver()
	d.enqueue(g, dataCall{
		admit: func(ts uint64) (vsr.Request, bool) {
			return vsr.Request{Operation: partition.OpSeal, Timestamp: ts, Body: partition.AppendSeal(nil, base)}, true
		},
		done: func(*vsr.Prepare, partition.Result) {
			if d.mayRetain(g) {
				d.dispose(g, r)
			}
		},
		refuse: func(galgo.Code) {}, // the next pass tries again
	})
}

// noteDropped makes a checkpoint due if the op that was just applied has dropped a segment that was
// sealed early.
func (d *Data) noteDropped(g *dataGroup, p *vsr.Prepare) {
	if p.Operation == partition.OpTruncate && g.machine.DroppedShort() {
		d.ckpt.wanted = true
	}
}
