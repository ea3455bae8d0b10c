package data

import "galgo/internal/vsr"

// watch is a long poll that waits for new messages in a partition.
type watch struct {
	arrived uint64 // value of the partition's byte counter to wait for
	wake    func()
}

// Watch calls wake once, on the event loop, when the partition's counter of arrived bytes reaches
// arrived. It also does so if the group is removed or installs a checkpoint. A watch costs nothing
// while no messages arrive.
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

// endWatches wakes the watches whose bytes have arrived. With all, it wakes every watch.
func (g *dataGroup) endWatches(all bool) {
	if len(g.watches) == 0 {
		return
	}
	arrived := g.machine.Stats().Snapshot().Arrived
	for w := range g.watches { // order-free: each woken poll runs independently
		if all || w.arrived <= arrived {
			delete(g.watches, w)
			w.wake()
		}
	}
}
