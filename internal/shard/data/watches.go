package data

import (
	"container/list"

	"galgo/internal/vsr"
)

// watch is a long poll that waits for new messages in a partition.
type watch struct {
	arrived uint64 // value of the partition's byte counter to wait for
	wake    func()
}

// Watch calls wake once, on the event loop, when the partition's counter of arrived bytes reaches
// arrived. It also does so if the group is removed or installs a checkpoint. A watch costs nothing
// while no messages arrive. wake must not stop another watch.
func (d *Shard) Watch(id vsr.GroupID, arrived uint64, wake func()) (stop func()) {
	g := d.groups.byID[id]
	if g == nil || g.machine.Stats().Snapshot().Arrived >= arrived {
		wake()
		return func() {}
	}
	if g.watches == nil {
		g.watches = list.New()
	}
	e := g.watches.PushBack(watch{arrived, wake})
	return func() { g.watches.Remove(e) }
}

// endWatches wakes the watches whose bytes have arrived. With all, it wakes every watch. The oldest comes first, because
// the order decides which poll reads first, and a simulation must repeat that.
func (g *dataGroup) endWatches(all bool) {
	if g.watches == nil || g.watches.Len() == 0 {
		return
	}
	arrived := g.machine.Stats().Snapshot().Arrived
	for e, next := g.watches.Front(), (*list.Element)(nil); e != nil; e = next {
		next = e.Next()
		if w := e.Value.(watch); all || w.arrived <= arrived {
			g.watches.Remove(e)
			w.wake()
		}
	}
}
