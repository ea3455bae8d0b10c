package data

import "galgo/internal/vsr"

// watch is a poll that waits until more messages have arrived in a group.
type watch struct {
	arrived uint64 // see partition.Snapshot.Arrived
	wake    func()
}

// Watch calls wake on the loop, once: when as many bytes of messages have arrived in the group as arrived says, or
// when the group is gone or begins anew from a checkpoint. A watch costs nothing while nothing arrives.
func (d *Shard) Watch(id vsr.GroupID, arrived uint64, wake func()) (stop func()) {
	g := d.groups.byID[id]
	if g == nil || g.machine.Stats().Snapshot().Arrived >= arrived {
		wake()
		return func() {}
	}
	w := &watch{arrived, wake}
	if g.watches == nil {
		g.watches = map[*watch]struct{}{}
	}
	g.watches[w] = struct{}{}
	return func() { delete(g.watches, w) }
}

// endWatches wakes those who wait for what has arrived, or all of them.
func (g *dataGroup) endWatches(all bool) {
	if len(g.watches) == 0 {
		return
	}
	arrived := g.machine.Stats().Snapshot().Arrived
	for w := range g.watches { // order-free: who is woken polls on its own
		if all || w.arrived <= arrived {
			delete(g.watches, w)
			w.wake()
		}
	}
}
