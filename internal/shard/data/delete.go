package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// deleter carries out the deletions within a partition: purges, truncations, and the removal of the offsets of deleted
// consumer groups. The metadata decides them, and whichever node is the partition's primary proposes them.
type deleter struct {
	groupDeleted  func(partition vsr.GroupID, group uint32) bool // see Config
	metadataSound func() bool
}

// deletions is what a group has to delete, or is deleting.
type deletions struct {
	truncated       uint64 // the truncation under way drops what is below this offset; 0: there is none
	sweeping        bool   // there may be offsets or claims of deleted consumer groups
	offsetDeletions int    // deletions of such under way
}

// mayDelete reports whether this node may put into a group's log what its metadata has decided.
func (dl *deleter) mayDelete(g *dataGroup) bool {
	return g.replica.Core().Serving() && (dl.metadataSound == nil || dl.metadataSound())
}

// Truncate drops the segments of a partition that the bound names, except those that a
// consumer has still to read; done runs when that is applied here. The bound is of the
// generation, which counts the purges of the partition: after a later purge none of these
// segments is left.
func (d *Shard) Truncate(id vsr.GroupID, generation uint64, bound partition.Bound, done func()) {
	g := d.groups.byID[id]
	if g == nil || g.gone || generation < g.spec.PurgeGeneration {
		done()
		return
	}
	g.spec.Deleted = g.spec.Deleted.Max(bound)
	d.await(g, func() bool {
		if g.machine.Generation() != generation {
			return g.machine.Generation() > generation
		}
		// A single node never lags. What it lacks was lost with the power, and does not come.
		lags := d.cfg.Replicas > 1 && g.machine.Before(bound)
		return !lags && g.machine.Bounded(bound) == 0
	}, done)
}

// truncate queues the last truncation that the metadata has decided, if this node leads the
// group and there is something to drop. It is queued also where the queue is full.
func (dl *deleter) truncate(g *dataGroup) {
	if g.spec.Deleted == (partition.Bound{}) {
		return // the usual case, which has to be cheap
	}
	below, generation := g.machine.Bounded(g.spec.Deleted), g.spec.PurgeGeneration
	if below <= g.truncated || g.machine.Generation() != generation || !dl.mayDelete(g) {
		return
	}
	g.takeOver()
	g.queueTruncation(generation, below, 0, 0)
}

// queueTruncation queues the removal of the segments below an offset. From forced on, segments
// stay to which a consumer has gone back before the truncation gets its place in the log: see
// partition.Machine.Droppable.
func (g *dataGroup) queueTruncation(generation, below, forced, now uint64) {
	g.truncated = below
	over := func() { g.truncated = 0 }
	g.queue = append(g.queue, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			left := uint64(0)
			if g.machine.Frontier().Generation() == generation {
				left = g.machine.Droppable(below, forced, now)
			}
			if left == 0 {
				g.limits.recheckAt = max(g.limits.recheckAt, g.machine.Arrived()+1) // or this turn would queue it again
				over()
				return vsr.Request{}, false
			}
			return vsr.Request{Operation: partition.OpTruncate, Timestamp: ts, Body: partition.AppendTruncate(nil, left-1)}, true
		},
		done:   func(*vsr.Prepare, partition.Result) { over() },
		refuse: func(galgo.Code) { over() },
	})
}

// Oldest says which the n oldest segments of a partition are now, and in which generation.
// False if the group is not here or may not be read now.
func (d *Shard) Oldest(id vsr.GroupID, n int) (generation uint64, b partition.Bound, ok bool) {
	g := d.groups.byID[id]
	if g == nil || !g.readable() {
		return 0, partition.Bound{}, false
	}
	return g.machine.Generation(), g.machine.Oldest(n), true
}

// ForgetGroup removes the offsets of a consumer group that the metadata has deleted; done
// runs when that is applied here.
func (d *Shard) ForgetGroup(id vsr.GroupID, key uint32, done func()) {
	g := d.groups.byID[id]
	if g == nil || g.gone {
		done()
		return
	}
	g.sweeping = true
	d.await(g, func() bool { return !g.machine.KnowsGroup(key) }, done)
}

// Sweep has every group look for offsets of deleted consumer groups. It is for deletions that
// this node did not hear of one by one, as its metadata came whole from a peer.
func (d *Shard) Sweep() {
	for _, g := range d.groups.sorted {
		g.sweeping = true
		d.groups.activate(g)
	}
}

// sweepOffsets queues the deletion of all that deleted consumer groups have left in a group,
// if this node leads it. A crash, another primary, or a store that was under way during the
// deletion may have left something. Numbers of consumer groups are not used again.
func (dl *deleter) sweepOffsets(g *dataGroup) {
	if !g.sweeping || g.offsetDeletions > 0 || !dl.mayDelete(g) {
		return
	}
	g.sweeping = false
	for _, key := range g.machine.KnownGroups() {
		if dl.consumerGroupDeleted(g, key) {
			g.takeOver()
			g.queueOffsetDeletion(key)
		}
	}
}

func (dl *deleter) consumerGroupDeleted(g *dataGroup, key uint32) bool {
	return dl.groupDeleted != nil && dl.groupDeleted(g.spec.ID, key)
}

func (g *dataGroup) queueOffsetDeletion(key uint32) {
	g.offsetDeletions++
	over := func() {
		g.offsetDeletions = max(0, g.offsetDeletions-1)
		g.sweeping = true // what was refused is tried again
	}
	body := partition.DeleteOffset{Kind: galgo.ConsumerGroup, Key: key, OwnerEpoch: partition.GroupDeleted}.Append(nil)
	g.queue = append(g.queue, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			return vsr.Request{Operation: partition.OpDeleteOffset, Timestamp: ts, Body: body}, true
		},
		done:   func(*vsr.Prepare, partition.Result) { over() },
		refuse: func(galgo.Code) { over() },
	})
}

// noteWritten has the group swept if the op that was just applied may have left something of
// a consumer group that is deleted by now. An op that was refused may have: its claim stays.
func (dl *deleter) noteWritten(g *dataGroup, p *vsr.Prepare) {
	if key, ok := groupOf(p); ok && dl.consumerGroupDeleted(g, key) {
		g.sweeping = true
	}
}

// groupOf is the consumer group of which an op may leave an offset or a claim.
func groupOf(p *vsr.Prepare) (key uint32, ok bool) {
	switch p.Operation {
	case partition.OpStoreOffset:
		s, err := partition.DecodeStoreOffset(p.Body)
		return s.Key, err == nil && s.Kind == galgo.ConsumerGroup
	case partition.OpDeleteOffset:
		o, err := partition.DecodeDeleteOffset(p.Body)
		return o.Key, err == nil && o.Kind == galgo.ConsumerGroup
	case partition.OpFence:
		c, err := partition.DecodeFence(p.Body)
		return c.Key, err == nil
	}
	return 0, false
}

// Purge empties a partition; done runs when that is applied here, or at once if it was
// before.
func (d *Shard) Purge(id vsr.GroupID, generation uint64, done func()) {
	g := d.groups.byID[id]
	if g == nil || g.gone {
		done()
		return
	}
	if generation > g.spec.PurgeGeneration { // also if the log has brought the purge first: truncate goes by the spec
		g.spec.PurgeGeneration, g.spec.Deleted = generation, partition.Bound{}
	}
	d.await(g, func() bool { return g.machine.Generation() >= generation }, done)
	d.deleter.purge(g)
}

// purge queues the last purge that the metadata has decided, if this node leads the group. It
// goes behind the requests that came before it, and is queued also where the queue is full. A
// purge that a crash has kept out of the log is made up for here.
func (dl *deleter) purge(g *dataGroup) {
	generation := g.spec.PurgeGeneration
	if generation <= g.machine.Generation() || generation <= g.purged || !dl.mayDelete(g) {
		return
	}
	g.takeOver()
	if g.purged = generation; generation <= g.machine.Frontier().Generation() {
		return
	}
	undone := func(galgo.Code) { g.purged = 0 }
	g.queue = append(g.queue, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			g.machine.Frontier().NotePurge(generation)
			return vsr.Request{Operation: partition.OpPurge, Timestamp: ts, Body: partition.AppendPurge(nil, generation)}, true
		},
		refuse: undone,
	})
}

// waitingCall waits until something that the metadata has decided has happened here.
type waitingCall struct {
	happened func() bool
	done     func()
}

// await runs done when the condition holds.
func (d *Shard) await(g *dataGroup, happened func() bool, done func()) {
	if happened() {
		done()
		return
	}
	g.waiting = append(g.waiting, waitingCall{happened, done})
	d.groups.activate(g)
}

// runWaiting runs the calls whose condition holds, or all of them when the group is
// removed.
func (g *dataGroup) runWaiting(all bool) {
	if len(g.waiting) == 0 {
		return
	}
	var done []func()
	kept := g.waiting[:0]
	for _, w := range g.waiting {
		if all || w.happened() {
			done = append(done, w.done)
		} else {
			kept = append(kept, w)
		}
	}
	clear(g.waiting[len(kept):])
	g.waiting = kept
	for _, f := range done {
		f()
	}
}
